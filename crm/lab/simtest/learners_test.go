package simtest

import (
	"slices"
	"testing"
	"time"
)

// A leader with many learners keeps their messages during a failover. The services recover, and every member gets the
// whole log afterwards.
func TestLearners_ManyDuringFailover(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 24, script: func(w *world) {
		w.until("most members are learners", func() bool {
			leader := w.leader()
			return leader != nil && len(leader.proc.n.Members().Learners) >= 16
		})
		holders := w.ledger.holders(exclusives[0])
		w.want(len(holders) == 1, "%s runs on %v", exclusives[0], holders)
		lost := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == holders[0] })]
		lost.powerOff("it loses power during the work of a large cluster")
		w.run(w.now + 15*time.Second)
		w.want(len(w.ledger.holders(exclusives[0])) == 1, "%s was not recovered", exclusives[0])
		w.want(w.leader() != nil, "nobody leads")
		index := w.leader().proc.n.State().Index
		w.run(w.now + time.Second)
		for _, m := range w.machines {
			w.want(m == lost || m.proc != nil && m.proc.n.State().Index >= index, "%s lacks entries up to %d", m.name, index)
		}
	}}
	fail(t, simulate(t, cfg), cfg)
}
