package simtest

import "testing"

// TestRedefinedAfterDemotion: the instance that was promoted before a switchover takes a changed definition like the others.
func TestRedefinedAfterDemotion(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		was := w.ledger.holders(promotedRow)[0]
		w.operator.ban("app", was, true)
		w.finish()
		w.want(w.ledger.holders(promotedRow)[0] != was, "cp is still promoted on %s", was)
		w.relocate(heldBy{"cp", "p-clone"})
		w.finish()
		left := w.misplaced(w.leader().proc.n.State())
		w.want(left == "", "after the change, %s", left)
		w.operator.ban("app", "", false)
		w.finish()
	})
}
