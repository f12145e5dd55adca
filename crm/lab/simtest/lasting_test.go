package simtest

import (
	"testing"
	"time"
)

// TestLasting: whatever stays wrong with one machine, the others bring the services back.
func TestLasting(t *testing.T) {
	served := 0
	for seed := uint64(1); seed <= 16; seed++ {
		cfg := brief(seed)
		r := simulate(t, cfg)
		fail(t, r, cfg)
		served += r.Hits["served without one"]
	}
	if served < 24 {
		t.Errorf("the services were seen to come back %d times in 16 seeds, which look twice each", served)
	}
}

// TestLasting_GoodbyeOfAStranger: a new process that the cluster never let join stops the services of the one before, and says goodbye.
func TestLasting_GoodbyeOfAStranger(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.busiest()
		m.kill(true)
		m.setApart(false, true)
		m.start()
		w.run(w.now + time.Second)
		m.leavesForGood()
		w.run(w.now + lastingLeast)
		w.serves(m, "after its goodbye")
	})
}

// TestLasting_BootedAndDeaf: a machine has booted, feeds its watchdog and cannot join. What it ran before the boot goes on elsewhere.
func TestLasting_BootedAndDeaf(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, kind: fenceWatchdog, script: func(w *world) {
		m := w.busiest()
		w.blackout()
		for _, k := range m.paths(true, false) {
			w.net.path(k.from, k.to, k.link).mute++
		}
		for _, o := range w.machines {
			o.powerOn()
			o.start()
		}
		w.run(w.now + lastingLeast)
		w.serves(m, "after its boot")
	}}
	fail(t, simulate(t, cfg), cfg)
}

// TestLasting_RunnerStandsStill: the node process is well, and no agent runs any more. The stop that cannot begin fails, and the node is fenced.
func TestLasting_RunnerStandsStill(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, kind: fenceStatus, script: func(w *world) {
		m := w.machineByName(w.ledger.holders("solo")[0])
		m.frozen, m.service("solo").broken = true, true
		w.serves(m, "after its runner began to stand still")
	}}
	fail(t, simulate(t, cfg), cfg)
}

// TestLasting_HeardByTheWitness: the leader hears a node only through the witness, and it boots at once when it is fenced. That is no device that lies.
func TestLasting_HeardByTheWitness(t *testing.T) {
	for _, kind := range []fenceKind{fenceStatus, fenceWatchdog} {
		cfg := Config{Seed: 1, Nodes: 3, kind: kind, script: func(w *world) {
			m := w.busiest()
			w.power.boots = 100 * time.Millisecond
			if kind == fenceWatchdog {
				w.power.boots = 2 * time.Second // a shorter silence is none
			}
			w.cutFor(forGood, both(w.leader(), m))
			w.run(w.now + 25*time.Second)
			w.want(w.unserved() == "" && len(w.power.log) <= 1, "%s; fencings: %v", w.unserved(), w.power.log)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// TestLasting_TwoWithoutLog: two nodes hear each other, and nothing of the log passes. One goes on.
func TestLasting_TwoWithoutLog(t *testing.T) {
	scripted(t, func(w *world) {
		m := w.any()
		m.setApart(false, true)
		w.run(w.now + lastingLeast)
		w.serves(m, "after the log fell silent")
	})
}
