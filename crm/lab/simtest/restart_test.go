package simtest

import (
	"testing"
	"time"
)

// TestRestartedProcess ends the process of a node, whose services run on, and starts it again, or has all that is known of services forgotten,
// while attributes change. What is found one after the other is no reason to touch any service.
func TestRestartedProcess(t *testing.T) {
	first, last := uint64(1), uint64(20)
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	for seed := first; seed <= last; seed++ {
		cfg := Config{Seed: seed, Nodes: 3, script: restarts, kind: fencePlain, Verbose: *debugFlag}
		fail(t, simulate(t, cfg), cfg)
	}
}

func restarts(w *world) {
	busy := true
	var change func()
	change = func() {
		if busy {
			w.operator.attribute(w.any().name)
			w.after(w.between(10*time.Millisecond, 700*time.Millisecond), change)
		}
	}
	change()
	for range 10 {
		m := w.any()
		w.untouched = true
		if w.chance(30) {
			w.operator.refresh()
		} else {
			m.kill(true)
			m.restart(w.between(20*time.Millisecond, 500*time.Millisecond))
		}
		w.finish()
		w.untouched = false
	}
	busy = false
}
