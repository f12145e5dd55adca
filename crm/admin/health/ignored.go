package health

import (
	"slices"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
)

// failingIgnored finds the instances that the policy counts as running because of on-fail=ignore, and that have not
// worked since their failure.
func failingIgnored(c *model.Cluster) map[*model.Resource]bool {
	failing := map[*model.Resource]bool{}
	for i := range c.FailedOps {
		f := &c.FailedOps[i]
		if r := f.Resource; r != nil && r.FailureIgnored && slices.Contains(r.Active, f.Node) && interrupts(f) && !worksSince(f) {
			failing[r] = true
		}
	}
	return failing
}

// interrupts reports whether a failure means that the service is not provided. One that was found running where it
// should not be is provided.
func interrupts(f *model.FailedOp) bool {
	if runs(f.Op) && f.Resource.Role != model.RolePromoted {
		return false
	}
	return f.Op.Operation == cib.OpMonitor || f.Op.Operation == cib.OpStart || f.Op.Operation == cib.OpPromote
}

func runs(op *cib.HistoryOp) bool {
	rc := agents.ExitCode(op.RC)
	return agents.Status(op.Status) == agents.StatusDone && (rc == agents.RCOK || rc == agents.RCRunningPromoted)
}

// worksSince reports whether the history has a newer success. A recurring monitor is answered only by itself or by a
// new start, since another one may check less.
func worksSince(f *model.FailedOp) bool {
	if f.Node.State == nil {
		return false
	}
	for i := range f.Node.State.History {
		ops := f.Node.State.History[i].Operations
		if !slices.ContainsFunc(ops, func(op cib.HistoryOp) bool { return op.ID == f.Op.ID }) {
			continue
		}
		return slices.ContainsFunc(ops, func(op cib.HistoryOp) bool {
			answers := op.Key == f.Op.Key || op.Operation == cib.OpStart || op.Operation == cib.OpMonitor && f.Op.Interval == 0
			return answers && op.CallID > f.Op.CallID && runs(&op)
		})
	}
	return false
}
