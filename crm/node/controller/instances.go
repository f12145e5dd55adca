package controller

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// roles are what a decision has found of the instances of clones that are active. Instances of an anonymous clone are there without their
// number, which each decision gives anew.
type roles map[command.Instance]role

type role struct{ active, promoted, managed bool }

func instanceRoles(d *policy.Decision) roles {
	found := roles{}
	for _, r := range d.Cluster.All {
		if r.Kind != cib.Primitive || r.Parent == nil {
			continue
		}
		id := r.ID
		if !r.Unique {
			id = familyName(id)
		}
		for _, n := range r.Active {
			found[command.Instance{ID: id, Node: n.Name}] = role{active: true, promoted: r.Role == model.RolePromoted, managed: r.Managed}
		}
	}
	return found
}

func (r roles) of(x command.Instance) role {
	if found, ok := r[x]; ok {
		return found
	}
	return r[command.Instance{ID: familyName(x.ID), Node: x.Node}]
}

// after reports whether an instance is as an operation leaves it.
func (r role) after(operation string) bool {
	switch operation {
	case cib.OpStart:
		return r.active
	case cib.OpStop:
		return !r.active
	case cib.OpPromote:
		return r.promoted
	}
	return !r.promoted
}

// firstProbes are the probes on online nodes that are under way, or that wait for nothing but other probes, by resource (without the number of
// an instance) and node. To wait for one of the others could mean to wait for what one holds back oneself.
func firstProbes(s *command.State, graph *transition.Graph) map[command.Instance][]command.Pending {
	found := map[command.Instance][]command.Pending{}
	add := func(resource, node string) {
		if m := s.Node(node); m != nil && m.Online {
			key := command.Instance{ID: familyName(resource), Node: node}
			found[key] = append(found[key], command.Pending{Task: cib.OpMonitor, Resource: resource, Node: node})
		}
	}
	for i := range s.Pending {
		if p := &s.Pending[i]; p.Task == cib.OpMonitor && p.IntervalMS == 0 {
			add(p.Resource, p.Node)
		}
	}
	known := map[int]bool{}
	var free func(synapse int) bool
	free = func(synapse int) bool {
		is, seen := known[synapse]
		if !seen {
			known[synapse] = false // of a cycle
			is = !slices.ContainsFunc(graph.Synapses[synapse].Inputs, func(in transition.Input) bool {
				if in.Synapse < 0 {
					return true
				}
				a := &graph.Synapses[in.Synapse].Action
				return a.Kind != transition.PseudoEvent && !probe(a) || !free(in.Synapse)
			})
			known[synapse] = is
		}
		return is
	}
	for i := range graph.Synapses {
		if a := &graph.Synapses[i].Action; a.Kind == transition.ResourceOp && probe(a) && free(i) {
			add(a.Resource.ID, a.Node)
		}
	}
	return found
}
