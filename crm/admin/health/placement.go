package health

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
)

// Placement is what the policy says of the places of services, now and after the loss of each node. It costs several
// decisions, so it is kept apart from the rest of an outlook.
type Placement struct {
	// Served has the names of the services that have a place now.
	Served map[string]bool
	// Stranded lists, by node, the services that would have none without it.
	Stranded map[string][]string
	// Unwatched names the resources that run, and whose monitors the cluster has yet to start, as after a maintenance.
	Unwatched []string
	// Unchecked are the nodes for which the cluster is too large to find that out at once.
	Unchecked []string
	// Err is that of the policy. The other fields mean nothing then.
	Err error
}

// Bounds of the work, in pairs of a node and a resource, which is what the cost of a decision goes by.
const (
	// SmallCluster is the size up to which the loss of each node is played by itself.
	SmallCluster = 5000
	// lossBudget is shared by the decisions about losses: about half a second.
	lossBudget = 600_000
)

// Size is the number of nodes times that of resources.
func Size(doc *cib.Document) int {
	resources := 0
	cib.EachResource(&doc.Config, func(_, _ *cib.Resource) { resources++ })
	return resources * len(admin.NodeNames(doc))
}

// Place finds out which services have a place. Losses are played only while no node is waiting to be fenced.
func Place(v *admin.View, now time.Time) *Placement {
	in := v.Input(now)
	d, err := policy.Decide(in)
	if err != nil {
		return &Placement{Err: err}
	}
	size := Size(in.Document)
	l := &losses{in: in, now: d.Cluster, Placement: &Placement{Served: planned(d), Unwatched: unwatched(d), Stranded: map[string][]string{}}}
	l.left = max(4, lossBudget/max(1, size))
	var nodes []string
	members := 0
	for _, n := range d.Cluster.Nodes {
		if n.Unclean {
			return l.Placement
		}
		if n.Online && !n.IsRemoteKind() {
			members++
		}
		// A guest is started again, and so is lost for good only with its host.
		if n.Online && !n.IsGuestKind() && (!n.IsRemoteKind() || len(n.Running) > 0) {
			nodes = append(nodes, n.Name)
		}
	}
	switch {
	case !in.Quorate || members < 2: // what is wrong then is said without this
	case size <= SmallCluster:
		for _, name := range nodes {
			l.try([]string{name})
		}
	default:
		l.halve(nodes)
	}
	return l.Placement
}

// planned returns the names of the services that a decision starts or leaves running.
func planned(d *policy.Decision) map[string]bool {
	held := map[string]bool{}
	for _, ch := range d.Summary() {
		if ch.Verb == "Stop" || ch.Blocked && ch.Verb != "Reload" {
			held[ch.Resource] = true
		}
	}
	names := map[string]bool{}
	for _, s := range services(d.Cluster) {
		names[s.name] = slices.ContainsFunc(s.instances, func(r *model.Resource) bool {
			return r.Assigned != nil && r.Next != model.RoleStopped && !held[r.ID] && (!s.promoted || r.Next == model.RolePromoted)
		})
	}
	return names
}

// unwatched returns the resources for which a decision starts a recurring monitor where they are active already.
func unwatched(d *policy.Decision) (ids []string) {
	for _, a := range d.Cluster.Actions {
		if r := a.Resource; a.InGraph && a.Task == cib.OpMonitor && a.Interval > 0 && r != nil && !r.FenceDevice && slices.Contains(r.Active, a.Node) {
			ids = append(ids, r.ID)
		}
	}
	return slices.Compact(ids)
}

// losses plays the loss of nodes.
type losses struct {
	*Placement
	in  policy.Input
	now *model.Cluster
	// left is how many more decisions may be made.
	left int
}

// halve tries every other node, and then the rest. Services that survive the loss of many nodes at once survive that of
// each, so that two decisions are enough for most large clusters.
func (l *losses) halve(nodes []string) {
	var halves [2][]string
	for i, name := range nodes {
		halves[i%2] = append(halves[i%2], name)
	}
	l.try(halves[0])
	l.try(halves[1])
}

func (l *losses) try(nodes []string) {
	if l.left <= 0 {
		l.Unchecked = append(l.Unchecked, nodes...)
		return
	}
	l.left--
	in := l.in
	in.Document, _ = simulate.InjectLive(in.Document, l.now, simulate.Injection{Down: nodes}, in.Now) // the nodes are known
	d, err := policy.Decide(in)
	if err != nil {
		l.Err = err
		return
	}
	gone := l.without(planned(d))
	switch {
	case len(gone) == 0:
	case len(nodes) > 1:
		l.halve(nodes)
	default:
		// Some services get their place only in a later transition, such as those on a guest that starts first.
		if in, err = forecast.Settle(in); err == nil {
			d, err = policy.Decide(in)
		}
		if err == nil {
			gone = l.without(planned(d))
		}
		if len(gone) > 0 {
			l.Stranded[nodes[0]] = gone
		}
	}
}

// without lists the services that have a place now and none after a loss. Fence devices are judged by what they can fence.
func (l *losses) without(after map[string]bool) (names []string) {
	for _, s := range services(l.now) {
		if l.Served[s.name] && !after[s.name] && s.managed() && !s.instances[0].FenceDevice {
			names = append(names, s.name)
		}
	}
	return names
}
