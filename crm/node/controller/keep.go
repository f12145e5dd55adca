package controller

import (
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/transition"
)

// KeepFenced lets the resources that require fencing run on without quorum until then. The caller knows that nobody
// can start them elsewhere unless this machine is switched off first.
func (m *Member) KeepFenced(until time.Duration) { m.keepUntil = until }

// Keeps reports whether the resources that require fencing run on without quorum at now.
func (m *Member) Keeps(now time.Duration) bool { return now < m.keepUntil && !m.leaving }

// stopsForQuorum returns, by action number, what of a decision without quorum is still done while the member Keeps:
// the actions of the resources that require quorum and no fencing, and all that has to come before them.
func stopsForQuorum(a *Answer) map[int]bool {
	needQuorum := map[string]bool{}
	for _, r := range a.Decision.Cluster.All {
		// Requires cannot tell: the decision is made as if fencing were switched off.
		if strings.EqualFold(r.Meta["requires"], "quorum") {
			needQuorum[withoutInstance(r.ID)] = true
		}
	}
	synapses := a.Decision.Graph.Synapses
	var todo []int
	for i := range synapses {
		x := &synapses[i].Action
		if x.Kind == transition.ResourceOp && (x.Task == cib.OpStop || x.Task == cib.OpDemote) && needQuorum[withoutInstance(x.Resource.ID)] {
			todo = append(todo, i)
		}
	}
	wanted := map[int]bool{}
	for len(todo) > 0 {
		s := &synapses[todo[0]]
		todo = todo[1:]
		if wanted[s.Action.Number] {
			continue
		}
		wanted[s.Action.Number] = true
		for _, in := range s.Inputs {
			if in.Synapse >= 0 {
				todo = append(todo, in.Synapse)
			}
		}
	}
	return wanted
}
