package simtest

import (
	"testing"
	"time"
)

// TestDiskHangs: a machine whose saves do not return any more is fenced, and what it ran goes on elsewhere, though the machine lives.
func TestDiskHangs(t *testing.T) {
	for seed := uint64(1); seed <= 6; seed++ {
		cfg := Config{Seed: seed, Nodes: 3, script: func(w *world) {
			m := w.leader()
			if w.cfg.Seed%2 == 0 {
				m = w.machineByName(w.ledger.holders("db1")[0])
			}
			m.hangs = true
			w.run(w.now + 4*time.Second)
			w.want(w.leader() != nil && w.leader() != m, "%v leads 4 s after the disk of %s began to hang", w.leader(), m.name)
			seen := map[string]bool{}
			for end := w.now + 21*time.Second; w.now < end && (len(w.power.log) == 0 || !w.elsewhere(m, seen)); { // the power cut ends the hang, and some services go back then
				w.run(w.now + 100*time.Millisecond)
			}
			w.want(len(w.power.log) > 0 && w.power.log[0].target == m.name, "%s is not fenced", m.name)
			w.want(w.elsewhere(m, seen), "not everything runs elsewhere, and the disk of %s hangs", m.name)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// TestSlowLeader: leadership goes away from a machine that is slow in everything, and stays with the healthy ones.
func TestSlowLeader(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 3, script: func(w *world) {
			m := w.leader()
			m.fsync = 1500 * time.Millisecond
			for range 400 { // a tenth of the time is its own
				if m.proc != nil {
					m.proc.pause(270 * time.Millisecond)
				}
				w.run(w.now + 300*time.Millisecond)
				if w.leader() != m && w.leader() != nil {
					break
				}
			}
			w.want(w.leader() != nil && w.leader() != m, "the slow %s still leads", m.name)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// TestTwoNodes_DiskHangs: two nodes are cut from each other, neither can be fenced, and their disks hang while each is about to fence the
// other. They wait for their disks without waking for the fencing.
func TestTwoNodes_DiskHangs(t *testing.T) {
	scripted(t, func(w *world) {
		a, b := w.pair()
		w.power.refuse = true
		w.cutFor(20*time.Second, both(a, b))
		w.run(w.now + w.between(0, 3*time.Second))
		a.hangs, b.hangs = true, true
		w.run(w.now + 20*time.Second)
	})
}

// TestTwoNodes_HealthyOneWins: two nodes are cut from each other while the disk of the leader hangs. The leader could not go on alone, so
// it leaves the race to the other one.
func TestTwoNodes_HealthyOneWins(t *testing.T) {
	scripted(t, func(w *world) {
		sick, well := w.pair()
		w.shortenTurns()
		sick.hangs = true
		w.run(w.now + time.Second)
		w.cutFor(shortTurn+20*time.Second, both(sick, well))
		w.run(w.now + shortTurn + 15*time.Second)
		w.want(len(w.power.log) == 1 && w.power.log[0].target == sick.name, "fencings: %v, want one of %s", w.power.log, sick.name)
		w.want(w.runsOn(well), "%s does not run everything", well.name)
	})
}
