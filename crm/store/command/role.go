package command

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// carryOn gives op, the entry of p, what still holds of the entry that it is about to replace. The history has one for both the role of an
// instance and the definition with which it runs; but a change of the role brings no new definition, and a reload no new role.
func carryOn(op *cib.HistoryOp, p *Pending, history []cib.HistoryOp) {
	role, reload := p.Task == cib.OpPromote || p.Task == cib.OpDemote, p.Task == cib.OpReload || p.Task == cib.OpReloadAgent
	if !role && !reload {
		return
	}
	id := entryID(p)
	at := slices.IndexFunc(history, func(o cib.HistoryOp) bool { return o.ID == id })
	if at < 0 {
		return
	}
	const runsPromoted, degradedPromoted = 8, 191
	switch last := &history[at]; {
	case role && last.Operation != cib.OpStop && last.OpDigest != "":
		op.OpDigest, op.ForceRestart, op.RestartDigest = last.OpDigest, last.ForceRestart, last.RestartDigest
	case reload && (last.Operation == cib.OpPromote || last.RC == runsPromoted || last.RC == degradedPromoted):
		op.Operation, op.Key = cib.OpPromote, p.Resource+"_promote_0"
	}
}
