package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// The monitor of the promoted role is cancelled when its instance gives the role up. Its failure must outlast that, or the
// status shows a failover without its cause.
func TestFailureOfAPrimaryOutlastsItsMonitor(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		failed := w.ledger.holders(promotedRow)[0]
		w.machineByName(failed).services["cp"].broken = true
		j := w.watch(nil)
		w.reach(time.Minute, "an instance is promoted again", func() bool { return len(j.of("post-promote", "cp", "")) > 0 })
		w.scriptAgent = nil
		w.operator.standby(failed, true)
		w.run(w.now + 20*time.Second)
		kept := false
		for _, n := range w.leader().proc.n.State().Document.Status.Nodes {
			if h := n.Resource("cp"); n.Name == failed && h != nil {
				kept = slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool { return op.ID == "cp_last_failure_0" })
			}
		}
		w.want(kept, "the history of %s has no failure of cp", failed)
		w.operator.standby(failed, false)
	})
}
