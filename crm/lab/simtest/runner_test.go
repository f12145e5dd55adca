package simtest

import (
	"strings"
	"testing"
	"time"
)

// A runner that hangs on the leader does not hold up the recovery of another node: no fencing and no start waits for it.
func TestSilentRunner_OtherNodeIsLost(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 5, kind: fencePlain, script: func(w *world) {
			hung := w.leader()
			var lost *machine
			var resource string
			for _, name := range []string{"solo", "vm"} { // nothing is ordered before these
				if m := w.machineByName(w.ledger.holders(name)[0]); m != hung {
					lost, resource = m, name
				}
			}
			hung.frozen = true
			w.dark(lost)
			w.run(w.now + 9*time.Second)
			w.want(len(w.ledger.holders(resource)) == 1, "%s of %s does not run again", resource, lost.name)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// The node is fenced well before the timeouts of its operations would have it fenced.
func TestSilentRunner_IsFenced(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 2 + int(seed%2), kind: fencePlain, script: func(w *world) {
			m := w.machineByName(w.ledger.holders("solo")[0])
			m.frozen = true
			w.run(w.now + 9*time.Second)
			w.want(len(w.power.log) == 0, "fenced too early: %v", w.power.log)
			w.run(w.now + 9*time.Second)
			w.want(len(w.power.log) == 1 && !m.frozen, "fencings: %v, want one of %s", w.power.log, m.name)
			if records := w.newestState().Fencing; len(w.machines) == 2 {
				w.want(len(records) == 1 && strings.Contains(records[0].Reason, "its runner does not answer"), "the record is %+v", records)
			}
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}
