package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/store/command"
)

// A fencing stands for the demote and the stop of the promoted instance. The other instances are notified of both, in order and before
// the next promotion: also if the leader is lost with the fencing, and if one of two nodes decides on it without the log.
func TestNotificationsOfAFencing(t *testing.T) {
	for _, row := range []struct {
		name  string
		nodes int
		fault func(w *world, promoted *machine)
	}{
		{"one of two nodes is lost", 2, (*world).dark},
		{"one of three nodes is lost", 3, (*world).dark},
		{"the leader is lost during the fencing", 5, loseLeaderDuringFencing},
	} {
		t.Run(row.name, func(t *testing.T) {
			scriptedOf(t, row.nodes, func(w *world) {
				promoted := w.machineByName(w.ledger.holders(promotedRow)[0])
				j := w.watch(nil)
				row.fault(w, promoted)
				if w.reach(2*time.Minute, "another instance is promoted", func() bool { return len(j.of("promote", "cp", "")) > 0 }) {
					wantNotifiedOfFencing(w, *j, promoted.name)
				}
				w.scriptAgent = nil
				w.lit(promoted)
			})
		})
	}
}

// loseLeaderDuringFencing takes the power from a machine, and ends the leader's process as soon as the fencing has been dispatched.
func loseLeaderDuringFencing(w *world, m *machine) {
	w.dark(m)
	dispatched := func() bool {
		leader := w.leader()
		return leader != nil && slices.ContainsFunc(leader.proc.n.State().Pending, func(p command.Pending) bool { return p.Target == m.name })
	}
	if w.reach(time.Minute, "the fencing is dispatched", dispatched) {
		leader := w.leader()
		leader.kill(true)
		leader.restart(100 * time.Millisecond)
	}
}

// wantNotifiedOfFencing checks what the instance that is promoted next has been notified of until then. A notification may be repeated.
func wantNotifiedOfFencing(w *world, j journal, fenced string) {
	promote := j.of("promote", "cp", "")[0]
	var got []string
	for _, s := range j {
		if s.node == promote.node && s.at <= promote.at && s.req.Operation == agents.OpNotify && slices.Contains(notified(&s.req), fenced) {
			got = append(got, s.what())
		}
	}
	want := []string{"pre-demote", "post-demote", "pre-stop", "post-stop"}
	w.want(slices.Equal(slices.Compact(got), want), "before its promotion %s was notified of %s by %v, want %v", promote.node, fenced, got, want)
}
