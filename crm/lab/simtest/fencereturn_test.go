package simtest

import (
	"fmt"
	"testing"
	"time"
)

// backDuringFencing runs a script in clusters of two and three whose device takes 20 s, after the leader or another
// node has lost its power. The script begins when that machine is back, 2 s after the device was asked.
func backDuringFencing(t *testing.T, script func(w *world, m *machine, joined func() bool)) {
	t.Helper()
	for _, nodes := range []int{2, 3} {
		for i, kind := range []fenceKind{fencePlain, fenceStatus, fenceStatus, fencePlain} {
			cfg := Config{Seed: uint64(i + 1), Nodes: nodes, kind: kind, script: func(w *world) {
				m := w.leader()
				if i%2 == 1 {
					_, m = w.pair()
				}
				w.power.slow, w.power.boots = 20*time.Second, 2*time.Second
				w.dark(m)
				for end := w.now + turn; w.hits["switch asked"] == 0 && w.now < end && w.run(w.now+10*time.Millisecond); {
				}
				w.run(w.now + 2*time.Second)
				w.lit(m)
				m.start()
				script(w, m, func() bool { return m.proc != nil && m.proc.joined })
				w.power.slow, w.power.refuse = 0, false
			}}
			t.Run(fmt.Sprintf("%d nodes, seed %d", nodes, cfg.Seed), func(t *testing.T) { fail(t, simulate(t, cfg), cfg) })
		}
	}
}

// A machine that is back before a slow device has switched it off joins only afterwards, and is switched off once.
func TestFencing_BackBeforeTheDevice(t *testing.T) {
	backDuringFencing(t, func(w *world, m *machine, joined func() bool) {
		w.run(w.now + 15*time.Second)
		w.want(m.proc != nil && !joined(), "%s does not run, or has joined during its fencing", m.name)
		w.run(w.now + 45*time.Second)
		w.want(len(w.power.log) == 1 && w.hits["switch asked"] == 1, "fencings %v of %d asked for, want one", w.power.log, w.hits["switch asked"])
		w.want(joined(), "%s has not joined after its fencing", m.name)
	})
}

// A device that refuses keeps the machine out for one fencing only.
func TestFencing_BackAndTheDeviceRefuses(t *testing.T) {
	backDuringFencing(t, func(w *world, m *machine, joined func() bool) {
		w.power.refuse = true
		w.run(w.now + 45*time.Second) // a fencing makes two attempts
		w.want(joined() && len(w.power.log) == 0, "%s has not joined, or was fenced: %v", m.name, w.power.log)
	})
}

// A process that stood still goes on before a slow device has switched its machine off. One of two voters is taken back then. The
// late answer of the device proves that this very process is off, so there is no second fencing.
func TestFencing_SameBootBeforeTheDevice(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		cfg := Config{Seed: 1, Nodes: nodes, kind: fenceStatus, script: func(w *world) {
			_, m := w.pair()
			w.power.slow, w.power.boots = 20*time.Second, 2*time.Second
			m.proc.pause(6 * time.Second)
			w.run(w.now + 75*time.Second)
			w.want(w.hits["switch asked"] == 1, "%d fencings, want one", w.hits["switch asked"])
			w.want(m.proc != nil && m.proc.joined, "%s has not joined after its fencing", m.name)
			w.power.slow = 0
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}
