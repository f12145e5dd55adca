package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/agentstate"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// Weakening says, in a sentence each, which protection the services of a cluster have before a change and lack after it.
// Their places are compared in a small cluster only: in a large one that would hold up each command.
func Weakening(before, after *admin.View, now time.Time) (texts []string) {
	texts = append(fencedAfter(before, after, now), ticketsAfter(before, after, now)...)
	if before.State != nil {
		if name := before.State.Readdressed(after.Document); name != "" {
			texts = append(texts, "after this change: "+name+" is fenced if it does not answer at its new address")
		}
	}
	for _, d := range agentstate.Differences(&before.Document.Config, &after.Document.Config) {
		texts = append(texts, fmt.Sprintf("after this change: %s is not as the agent has recorded it, so that stale data of %s may be promoted", d, d.Resource))
	}
	fresh, _ := exposuresOf(after, now)
	if len(fresh) == 0 {
		return texts
	}
	standing, wanted := exposuresOf(before, now)
	if len(wanted) == 0 {
		return texts
	}
	known := map[exposure]bool{}
	for _, e := range standing {
		known[e] = true
		if e.kind == stranded || e.kind == placeless {
			known[exposure{kind: stranded, service: e.service}] = true // on whichever node
		}
	}
	fresh = slices.DeleteFunc(fresh, func(e exposure) bool {
		if e.kind == stranded {
			e.node = ""
		}
		return known[e] || e.service != "" && !wanted[e.service]
	})
	for _, n := range describe(fresh) {
		texts = append(texts, "after this change: "+n.What)
	}
	return texts
}

// fencedAfter tells of the nodes that have stopped in order and that a change gets fenced, such as the end of their maintenance.
func fencedAfter(before, after *admin.View, now time.Time) (texts []string) {
	disconnected := func(r *command.RemoteNode) bool { return !r.Vacant() && !r.Node.Online }
	if before.State == nil || len(before.State.UnsettledClaims()) == 0 && !slices.ContainsFunc(before.State.Remotes, disconnected) {
		return nil
	}
	was, err := policy.State(before.Input(now))
	will, laterErr := policy.State(after.Input(now))
	if err != nil || laterErr != nil {
		return nil // the change itself is refused for it
	}
	for _, n := range will.Nodes {
		if old := was.NodeByName(n.Name); n.Unclean && old != nil && !old.Unclean && !old.Online {
			texts = append(texts, "after this change: "+n.Name+" is fenced, since it is offline and may still run what is managed then")
		}
	}
	return texts
}

// exposuresOf returns the exposures of a view, and the names of the services that should run in it.
func exposuresOf(v *admin.View, now time.Time) ([]exposure, map[string]bool) {
	o, err := Read(v, now)
	if err != nil {
		return nil, nil // the change itself is refused for it
	}
	if Size(v.Document) <= SmallCluster {
		o.Placement = Place(v, now)
	}
	wanted := map[string]bool{}
	for _, s := range services(o.Cluster) {
		wanted[s.name] = true
	}
	return o.exposures(), wanted
}
