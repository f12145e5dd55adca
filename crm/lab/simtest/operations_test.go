package simtest

import (
	"testing"
	"time"
)

// TestOperations moves services about while agents are slow in everything and attributes change all the time: nothing is decided by
// that but anew. Each operation waits for what it depends on, a live migration stays one, notifications come once, and what is unrelated
// does not wait.
func TestOperations(t *testing.T) {
	first, last := uint64(1), uint64(12)
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	for seed := first; seed <= last; seed++ {
		cfg := Config{Seed: seed, Nodes: 3, script: slowMoves, Verbose: *debugFlag}
		fail(t, simulate(t, cfg), cfg)
	}
}

func slowMoves(w *world) {
	w.slowest = maxSlow / 2
	busy := true
	var change func()
	change = func() {
		if busy {
			w.operator.attribute(w.any().name)
			w.after(w.between(10*time.Millisecond, 700*time.Millisecond), change)
		}
	}
	change()
	for range 6 {
		vm, app := w.ledger.holders("vm"), w.ledger.holders("app")
		if len(vm) != 1 || len(app) != 1 {
			w.violate("I9", "vm runs on %v, app on %v", vm, app)
			return
		}
		w.operations.expect(true)
		switch w.rng.IntN(3) {
		case 0:
			w.operator.ban("vm", vm[0], true)
		case 1:
			w.operator.ban("app", app[0], true)
		case 2:
			w.operator.standby(vm[0], true)
		}
		if !w.run(w.now + w.between(time.Second, 3*time.Second)) {
			return
		}
		w.unrelated()
		w.finish()
		w.operations.rest()
		w.operations.expect(false)
		w.operator.standby(vm[0], false)
		w.operator.ban("vm", "", false)
		w.operator.ban("app", "", false)
		w.finish()
	}
	busy = false
}

// finish lets the cluster do what it has to.
func (w *world) finish() {
	w.run(w.now + 5*time.Second)
	for began := w.now; w.err == nil && w.underWay(); w.run(w.now + 500*time.Millisecond) {
		if w.now > began+90*time.Second {
			w.tellStatus()
			w.violate("I9", "90 s after a change something is still under way")
		}
	}
}

// underWay reports whether an operation has no recorded result, or the leader has more to do.
func (w *world) underWay() bool {
	m := w.leader()
	return m == nil || len(m.proc.n.State().Pending) > 0 || m.proc.n.Leader().Left() > 0
}

// unrelated has a service fail that nothing depends on, and demands that its recovery begins at once.
func (w *world) unrelated() {
	const limit = 2*time.Second + 3*maxThinking // the interval of its monitor, and decisions
	for _, m := range w.machines {
		if s := m.services["solo"]; s != nil && s.settled && m.proc != nil && !s.broken {
			stops := s.stops
			s.broken = true
			w.tell("solo on %s fails", m.name)
			w.run(w.now + limit)
			if s.stops == stops {
				w.violate("I19", "solo failed %v ago on %s and is not being stopped: it waits for what it does not depend on", limit, m.name)
			}
			return
		}
	}
}
