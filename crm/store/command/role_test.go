package command

import (
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// A promoted instance that was taken for unpromoted after its reload would have another one promoted beside it.
func TestCarryOn(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		last      cib.HistoryOp
		task      string
		operation string
		old       bool // the definition stays
	}{
		{cib.HistoryOp{Operation: "start"}, "promote", "promote", true},
		{cib.HistoryOp{Operation: "promote"}, "demote", "demote", true},
		{cib.HistoryOp{Operation: "promote"}, "reload-agent", "promote", false},
		{cib.HistoryOp{Operation: "monitor", RC: 8}, "reload-agent", "promote", false},
		{cib.HistoryOp{Operation: "demote"}, "reload-agent", "start", false},
		{cib.HistoryOp{Operation: "stop"}, "start", "start", false},
	} {
		p := &Pending{Resource: "db", Task: c.task}
		c.last.ID, c.last.OpDigest, c.last.RestartDigest = "db_last_0", "old", "old"
		op := entryOf(p, &Result{})
		carryOn(&op, p, []cib.HistoryOp{c.last})
		if op.Operation != c.operation || (op.OpDigest == "old") != c.old || (op.RestartDigest == "old") != c.old {
			t.Errorf("%s after %s = %+v, want %s, old definition: %v", c.task, c.last.Operation, op, c.operation, c.old)
		}
	}
}
