package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
)

// service is what users reach: a primitive, of an anonymous clone any instance, or the promoted role of a clone.
type service struct {
	// name is for people, and id is the resource that explains it.
	name, id string
	promoted bool
	// instances can each provide it.
	instances []*model.Resource
}

// services lists those that the cluster is meant to keep running.
func services(c *model.Cluster) (list []*service) {
	if c.Options.StopAll {
		return nil
	}
	byName := map[string]*service{}
	add := func(name, id string, promoted bool, r *model.Resource) {
		if byName[name] == nil {
			byName[name] = &service{name: name, id: id, promoted: promoted}
			list = append(list, byName[name])
		}
		byName[name].instances = append(byName[name].instances, r)
	}
	EachPrimitive(c.Resources, func(r *model.Resource) {
		if r.Connection || !wanted(r) {
			return
		}
		name, id := cmp.Or(r.ConfigID, r.ID), cmp.Or(r.ConfigID, r.ID)
		clone := r.InClone()
		switch {
		case r.Replica != nil && clone == nil: // the container or the address of a replica
			id = r.Top(true).ID
			if r.Replica.Address == "" { // else no other replica answers at its address
				name = fmt.Sprintf("%s (%s)", id, r.Type)
			}
		case r.Unique && clone != nil:
			name = r.ID
		}
		add(name, id, false, r)
		if promotable(clone) && cib.RoleOf(r.TargetRole) != model.RoleUnpromoted && !lacksTicket(r, model.RolePromoted) {
			add(clone.ID+" (promoted)", id, true, r)
		}
	})
	return list
}

func promotable(clone *model.Resource) bool {
	return clone != nil && clone.Clone != nil && clone.Clone.Promotable && clone.Clone.PromotedMax > 0
}

// stoppedOnPurpose reports whether a primitive is stopped by its target-role, or by that of a member before it in its group.
func stoppedOnPurpose(r *model.Resource) bool {
	members := []*model.Resource{r}
	if g := r.Parent; g != nil && g.Kind == cib.Group && !g.GroupUnordered {
		members = g.Children[:slices.Index(g.Children, r)+1]
	}
	return slices.ContainsFunc(members, func(m *model.Resource) bool { return cib.RoleOf(m.TargetRole) == model.RoleStopped })
}

// lacksTicket reports whether a role of a resource is for the site that has a ticket, and this one has not.
func lacksTicket(r *model.Resource, role model.Role) bool {
	return slices.ContainsFunc(r.TicketsFor(role), func(k *model.TicketConstraint) bool { return !k.Ticket.Granted || k.Ticket.Standby })
}

// provides reports whether an instance provides the service for certain.
func (s *service) provides(r *model.Resource) bool {
	return len(sure(r)) > 0 && (!r.Failed || r.FailureIgnored) && (!s.promoted || r.Role == model.RolePromoted)
}

func (s *service) managed() bool {
	return slices.ContainsFunc(s.instances, func(r *model.Resource) bool { return r.Managed })
}

// monitored reports whether a recurring monitor would notice that the service fails. One without a role does not run
// on a promoted instance.
func (s *service) monitored() bool {
	return slices.ContainsFunc(s.instances[0].Ops, func(op *model.Op) bool {
		forRole := op.Role != model.RoleStopped && (!s.promoted || op.Role == model.RolePromoted)
		return op.Name == cib.OpMonitor && op.IntervalMS > 0 && op.Enabled && forRole
	})
}

// downServices lists the services that should run and do not. What the cluster is to leave alone is not among them.
func (o *Outlook) downServices() []*service {
	failing := failingIgnored(o.Cluster)
	return slices.DeleteFunc(services(o.Cluster), func(s *service) bool {
		up := slices.ContainsFunc(s.instances, func(r *model.Resource) bool { return s.provides(r) && !failing[r] })
		return up || !s.managed() || s.leftRunning()
	})
}

// Homeless tells of services that should run and do not, where no failure says why.
func (o *Outlook) Homeless() (out []notice) {
	if !o.Quorate || o.State == nil {
		return nil
	}
	busy := len(o.State.Pending) > 0 || slices.ContainsFunc(o.Cluster.Nodes, func(n *model.Node) bool { return n.Unclean })
	failed := map[string]bool{}
	for _, f := range o.Cluster.FailedOps {
		if f.Resource != nil {
			failed[f.Resource.ConfigID] = true
		}
	}
	var stuck, coming []string
	first := ""
	for _, s := range o.downServices() {
		planned := busy
		if o.Placement != nil && o.Placement.Err == nil {
			// An instance gets its promotion score when it has started.
			starts := s.promoted && o.Placement.Served[s.id] && !slices.ContainsFunc(s.instances, func(r *model.Resource) bool { return len(sure(r)) > 0 })
			planned = o.Placement.Served[s.name] || starts
		}
		switch {
		case failed[s.name]:
		case !planned:
			stuck, first = append(stuck, s.name), cmp.Or(first, s.id)
		case !busy:
			coming = append(coming, s.name)
		}
	}
	if len(stuck) > 0 {
		out = append(out, notice{Level: levelAct, What: admin.Some(stuck) + " should run, but cannot start anywhere", Resource: first,
			Does: "It waits for a node that is allowed and has room, and for what has to run first.", Do: "See what stands in the way: crm explain " + first})
	}
	if len(coming) > 0 {
		out = append(out, notice{Level: levelWait, What: admin.Some(coming) + " should run, and has not been started yet", Does: "It has a place for it."})
	}
	return out
}

// lateness is how long after its timeout the result of an operation may still be on its way.
const lateness = 10 * time.Second

// stalls tells of what keeps the cluster from getting on: operations without a result, runners that hang, and a policy that fails.
func (o *Outlook) stalls() (out []notice) {
	if o.State == nil {
		return nil
	}
	late := map[string][]string{}
	for i := range o.State.Pending {
		p := &o.State.Pending[i]
		due := time.Unix(p.Since, 0).Add(time.Duration(p.TimeoutMS)*time.Millisecond + lateness)
		if p.Resource != "" && p.TimeoutMS > 0 && o.Cluster.Now.After(due) {
			late[p.Node] = append(late[p.Node], p.Task+" "+p.Resource)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(late)) {
		out = append(out, notice{Level: levelAct, Node: node, What: fmt.Sprintf("%s has given no result within the timeout: %s", node, admin.Some(late[node])),
			Does: "What depends on it waits.", Do: fmt.Sprintf("Look at the log of %s. If the node hangs: crm node fence %[1]s", node)})
	}
	for _, n := range o.Cluster.Nodes {
		if n.Online && cib.IsTrue(n.Attributes[cib.RunnerSilentAttribute]) {
			out = append(out, notice{Level: levelAct, Node: n.Name, What: "The runner of " + n.Name + " does not answer: its resources are not monitored",
				Does: "It starts nothing there, and fences the node if the quorum allows.", Do: "Look at the process quorated on " + n.Name + "."})
		}
	}
	if o.Local == nil {
		return out
	}
	if o.Local.Decision != "" {
		first, _, _ := strings.Cut(o.Local.Decision, "\n")
		out = append(out, notice{Level: levelAct, What: "The last decision failed: " + first, Does: "It starts, stops and recovers nothing.",
			Do: "Take back the last change of the configuration, and report the fault: crm report"})
	}
	for _, p := range o.Local.Peers {
		n := o.Cluster.NodeByName(p.Node)
		if (p.State == "suspect" || p.State == "lost" || p.State == "cut") && n != nil && n.Online && !n.Unclean {
			out = append(out, notice{Level: levelWait, Node: p.Node, What: fmt.Sprintf("%s does not hear %s", o.Local.Node, p.Node)})
		}
	}
	return out
}
