package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/values"
	"github.com/quorate/quorate/crm/store/command"
)

// missing reports the nodes that have lost an agent or a secret of a resource which may run there.
func (o *Outlook) missing() (out []notice) {
	if o.State == nil {
		return nil
	}
	for _, n := range o.Cluster.Nodes {
		missing := command.MissingOn(o.State.Document, n.Name)
		if !n.Online || len(missing) == 0 {
			continue
		}
		users := o.usersOf(missing, n)
		for _, what := range slices.Sorted(maps.Keys(users)) {
			out = append(out, notice{Level: levelLook, Node: n.Name, Resource: users[what][0],
				What: fmt.Sprintf("%s cannot start %s any more: %s", n.Name, admin.Some(users[what]), missing[what]),
				Does: "It would try the start there all the same, which would fail.", Do: fmt.Sprintf("Restore %s on %s.", what, n.Name)})
		}
	}
	return out
}

// usersOf lists the resources that need each missing thing on a node. It leaves out those that are kept from the node, and those
// whose failure there is reported anyway.
func (o *Outlook) usersOf(missing command.Missing, n *model.Node) map[string][]string {
	failed := map[string]bool{}
	for _, f := range o.Cluster.FailedOps {
		if f.Node == n && f.Resource != nil {
			failed[cmp.Or(f.Resource.ConfigID, f.Resource.ID)] = true
		}
	}
	users := map[string][]string{}
	EachPrimitive(o.Cluster.Resources, func(r *model.Resource) {
		id := cmp.Or(r.ConfigID, r.ID)
		if r.Removed || failed[id] || !slices.Contains(r.Active, n) && keptFrom(o.Cluster, r, n) {
			return
		}
		agent := agents.Ref{Class: r.Class, Provider: r.Provider, Type: r.Type}
		for _, what := range slices.AppendSeq([]string{agent.String()}, maps.Values(values.Params(o.Cluster, r, n))) {
			if missing[what] != "" && !slices.Contains(users[what], id) {
				users[what] = append(users[what], id)
			}
		}
	})
	return users
}

// keptFrom reports whether the location constraints of a resource, and of what it is part of, rule a node out.
func keptFrom(c *model.Cluster, r *model.Resource, n *model.Node) bool {
	allowed := c.Options.Symmetric
	for ; r != nil; r = r.Parent {
		for _, l := range r.Locations {
			for _, at := range l.Nodes {
				if at.Node == n && at.Score <= model.MinInfinity && l.Role != model.RolePromoted {
					return true
				}
				allowed = allowed || at.Node == n && at.Score >= 0
			}
		}
	}
	return !allowed
}
