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

// TestRedefinedAfterFailure: a service has failed, and gets another definition. That clears the failure, once.
func TestRedefinedAfterFailure(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.machineByName(w.ledger.holders("db3")[0])
		m.service("db3").broken = true
		w.finish()
		w.relocate(heldBy{"db3", "db3"})
		w.finish()
		w.fixedPoint(m)
	})
}
