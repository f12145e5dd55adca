package unpack

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/values"
)

// silentRunners keeps new resources from nodes that cannot run agents (docs/policy/state.md 3.1). What is active there
// stays, because a stop could not run either.
func (u *unpacker) silentRunners() {
	for _, n := range u.c.Nodes {
		if !values.True(n.Attributes[cib.RunnerSilentAttribute]) {
			continue
		}
		for _, r := range u.c.Resources {
			if !anyActiveOn(r, n) {
				u.addLocation(&model.Location{ID: cib.RunnerSilentAttribute, Resource: r, Text: "the runner of " + n.Name + " does not answer",
					Nodes: []model.LocationNode{{Node: n, Score: model.MinInfinity}}})
			}
		}
	}
}

// anyActiveOn reports whether a resource, or one in it, is active on a node.
func anyActiveOn(r *model.Resource, n *model.Node) bool {
	return r.ActiveOn(n) || slices.ContainsFunc(r.Children, func(child *model.Resource) bool { return anyActiveOn(child, n) })
}
