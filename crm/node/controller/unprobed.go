package controller

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// unprobedSecrets finds, by their numbers, the probes that would give a remote node the stored secrets of a resource that is neither
// placed there nor may be active there.
func unprobedSecrets(s *command.State, d *policy.Decision) (numbers map[int]bool) {
	if len(s.Remotes) == 0 || len(s.Secrets) == 0 {
		return nil
	}
	placed := map[command.Instance]bool{}
	for _, r := range d.Cluster.All {
		if r.Assigned != nil && r.Assigned.Kind != model.ClusterNode {
			placed[command.Instance{ID: familyName(r.ID), Node: r.Assigned.Name}] = true
		}
	}
	stored := func(x transition.Attr) bool { return strings.HasPrefix(x.Value, "ref:store:") }
	for i := range d.Graph.Synapses {
		a := &d.Graph.Synapses[i].Action
		switch {
		case a.Kind != transition.ResourceOp || !probe(a) || s.Member(a.Node) != nil:
		case !slices.ContainsFunc(a.Attributes, stored) && !slices.ContainsFunc(a.Parameters, stored):
		case placed[command.Instance{ID: familyName(a.Resource.ID), Node: a.Node}] || s.Claim(a.Resource.ID, a.Node).Holds():
		default:
			if numbers == nil {
				numbers = map[int]bool{}
			}
			numbers[a.Number] = true
		}
	}
	return numbers
}

// assumeStopped takes the place of such a probe.
func (p *pass) assumeStopped(a *transition.Action) *verdict {
	if !p.transitions.facts.unprobed[a.Number] {
		return nil
	}
	r := a.Resource
	p.dispatch.Internal = append(p.dispatch.Internal, command.InternalAction{Task: command.TaskAssumeStopped, Resource: r.ID, Node: a.Node,
		Class: r.Class, Provider: r.Provider, Type: r.Type})
	return done
}
