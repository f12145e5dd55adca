package controller

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// A node that has found a leader again may still be stopping what it began to stop without quorum. The leader knows nothing of that until
// the result is in the log. Actions for resources that are related to such an operation are held until then, and are then answered as
// cancelled, so that they are decided again. Answered at once they would be dispatched again at once. Other actions run as usual.

// ownOperations are those that this node has decided on by itself, and that the log does not have yet. Fencings are not among them.
func (m *Member) ownOperations() (list []*command.Pending) {
	for _, p := range m.soloRuns {
		list = append(list, &p)
	}
	for i := range m.outbox {
		if p := m.outbox[i].Local; p != nil && p.Task != cib.OpFence {
			list = append(list, p)
		}
	}
	return list
}

// conflicts returns the test whether an action may have been decided otherwise if the leader had known of this node's own operations.
func (m *Member) conflicts() func(p *command.Pending) bool {
	own := m.ownOperations()
	if len(own) == 0 {
		return func(*command.Pending) bool { return false }
	}
	related := relate(&m.state.Document.Config)
	families := map[string]bool{}
	type agent struct{ class, provider, kind string }
	sought := map[agent]bool{}
	for _, p := range own {
		families[related.family(p.Resource)] = true
		if p.Task == cib.OpMonitor {
			// What a probe finds may be the same service under a former name.
			sought[agent{p.Class, p.Provider, p.Type}] = true
		}
	}
	return func(p *command.Pending) bool {
		return p.Task != cib.OpFence && (families[related.family(p.Resource)] || sought[agent{p.Class, p.Provider, p.Type}])
	}
}

// releaseHeld answers the held actions that have nothing to wait for any more. A node without quorum waits for nothing.
func (m *Member) releaseHeld() {
	if len(m.heldActions) == 0 {
		return
	}
	if !m.alone && len(m.ownOperations()) == m.heldFor {
		return
	}
	conflicts := m.conflicts()
	m.heldActions = slices.DeleteFunc(m.heldActions, func(p command.Pending) bool {
		if !m.alone && conflicts(&p) {
			return false
		}
		m.Finished(p.ID, command.Result{Status: command.StatusCancelled})
		return true
	})
	m.heldFor = len(m.ownOperations())
}
