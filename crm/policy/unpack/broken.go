package unpack

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
)

// brokenEverywhere reports whether a stop has failed of what was neither started nor seen active on its node, with an agent that has given no good
// answer on any node. A fencing would bring the service up nowhere, and end one node after the other (docs/operating/services.md).
func (x *entries) brokenEverywhere(e *cib.HistoryOp) bool {
	if e.Operation != cib.OpStop || !strings.HasPrefix(e.ExitReason, agents.NeverStarted) {
		return false
	}
	works := func(op cib.HistoryOp) bool {
		switch rc := agents.ExitCode(op.RC); {
		case op.Status != statusDone || op.Operation == cib.OpNotify:
			return false
		case op.Operation == cib.OpMonitor:
			return slices.Contains([]agents.ExitCode{agents.RCOK, agents.RCNotRunning, agents.RCRunningPromoted, agents.RCDegraded, agents.RCDegradedPromoted}, rc)
		default:
			return rc == agents.RCOK
		}
	}
	return !slices.ContainsFunc(x.u.c.Doc.Status.Nodes, func(st cib.NodeState) bool {
		h := st.Resource(x.h.ID)
		return h != nil && slices.ContainsFunc(h.Operations, works)
	})
}
