package command

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// claimSuccessors keeps a service from starting under a new name while it may run under its old one on a node that has stopped and
// left it running, and the old name has left the configuration or means another service by now. Only a probe can tell whether a new
// resource is that service, because its parameters may have changed as well. So each new primitive with the same agent gets the claim of
// a probe that could not be made there.
//
// was and now are the primitives that differ before and after a change of the configuration.
func (n claimPart) claimSuccessors(was, now map[string]*cib.Resource, out *Outcome) {
	configured := ConfiguredIn(&n.Document.Config)
	// Where removed resources are left running on purpose, those of earlier changes are not the cluster's any more.
	givenUp := !cib.IsTrue(n.Property("stop-removed-resources"))
	for _, old := range slices.Clone(n.Claims) { // setClaim adds to the list
		m := n.Member(old.Node)
		before, after := was[cib.WithoutInstance(old.Resource)], now[cib.WithoutInstance(old.Resource)]
		switch {
		case m == nil || m.Incarnation != 0, !old.Holds() || old.State == ClaimUnprobed:
			continue
		case before != nil && after != nil && !sameDefinition(before, after):
			c := *old
			c.Outdated = true
			n.setClaim(c, out)
		case configured(old.Resource) && !old.Outdated, !configured(old.Resource) && givenUp && before == nil:
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(now)) {
			if was[id] != nil || !n.usesAgentOf(now[id], old) || n.Claim(id, old.Node) != nil {
				continue
			}
			n.setClaim(Claim{Resource: id, Node: old.Node, State: ClaimUnprobed, Promoted: true,
				Class: old.Class, Provider: old.Provider, Type: old.Type,
				Reason: "it has stopped and left " + old.Resource + " running, which may be the same service"}, out)
		}
	}
}

// usesAgentOf reports whether r is a primitive with the agent of a claim.
func (s claimPart) usesAgentOf(r *cib.Resource, c *Claim) bool {
	if r.Kind != cib.Primitive {
		return false
	}
	if all := s.Document.Config.Resources; r.Template != "" {
		if at := slices.IndexFunc(all, func(t *cib.Resource) bool { return t.ID == r.Template }); at >= 0 {
			r = all[at]
		}
	}
	return r.Class == c.Class && r.Provider == c.Provider && r.Type == c.Type
}
