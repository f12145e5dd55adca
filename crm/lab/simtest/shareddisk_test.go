package simtest

import (
	"slices"
	"testing"
	"time"
)

// A node is cut off or hangs, and may lose the shared disk at any moment around that. Its services start elsewhere, never before its end (I1, I2).
func TestSharedDisk(t *testing.T) {
	for seed := range max(12, *manyFlag) {
		cfg := Config{Seed: *fromFlag + seed, Nodes: 2 + int(seed%2), kind: fenceDisk, script: func(w *world) {
			const lasts = 40 * time.Second
			m := w.any()
			if w.chance(60) {
				w.after(w.between(0, 6*time.Second), func() { m.slot.lost = true })
			}
			w.run(w.now + 2*time.Second)
			if w.chance(50) {
				m.proc.pause(lasts)
			}
			for _, o := range w.machines {
				if o != m {
					w.cutFor(lasts, both(m, o))
				}
			}
			w.run(w.now + lasts - time.Second)
			// Of two, one that has left its message and then loses the disk ends, too.
			nobody := len(w.machines) == 2 && m.slot.lost && w.hits["reset by watchdog"] == 2
			w.want(nobody || !slices.ContainsFunc(exclusives, func(name string) bool { return len(w.ledger.holders(name)) == 0 }), "not everything runs")
			m.slot.lost = false
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A node that has booted without the disk has no armed watchdog, and reads no message. When it hangs, nothing of it starts elsewhere (I1).
func TestSharedDisk_NotArmed(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, kind: fenceDisk, script: func(w *world) {
		m := w.machines[1]
		m.slot.lost = true
		w.dark(m)
		w.lit(m)
		w.run(w.now + 30*time.Second)
		m.proc.pause(20 * time.Second)
		w.run(w.now + 19*time.Second)
		w.want(slices.Equal(w.ledger.holders("db3"), []string{m.name}), "db3 is not on %s alone", m.name)
		m.slot.lost = false
	}}
	fail(t, simulate(t, cfg), cfg)
}

// The shared disk of two nodes fails while their link is good: nothing stops. When the link fails too, nobody can fence, and both end (I1).
func TestSharedDisk_FailsWhileTheLinkIsGood(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 2, kind: fenceDisk, script: func(w *world) {
		a, b := w.machines[0], w.machines[1]
		a.slot.lost, b.slot.lost = true, true
		w.run(w.now + 30*time.Second)
		w.want(w.hits["reset by watchdog"] == 0, "a node was reset")
		w.want(!slices.ContainsFunc(exclusives, func(name string) bool { return len(w.ledger.holders(name)) == 0 }), "not everything runs")
		w.cutFor(20*time.Second, both(a, b))
		w.run(w.now + 12*time.Second)
		w.want(w.hits["reset by watchdog"] == 2, "%d nodes were reset, want both", w.hits["reset by watchdog"])
		a.slot.lost, b.slot.lost = false, false
	}}
	fail(t, simulate(t, cfg), cfg)
}

// One of two nodes cannot read the disk, and the link returns for a moment while the other one fences it. The lease that it gets then outlasts
// the agent's wait, and its services must not start elsewhere before it has run out (I1).
func TestSharedDisk_LinkReturnsForAMoment(t *testing.T) {
	for seed := range max(12, *manyFlag) {
		cfg := Config{Seed: *fromFlag + seed, Nodes: 2, kind: fenceDisk, script: func(w *world) {
			m, o := w.machines[seed%2], w.machines[1-seed%2]
			m.slot.lost = true
			w.run(w.now + 2*time.Second)
			if seed%4 < 2 {
				w.cutFor(w.between(3*time.Second, 5*time.Second), both(m, o))
				w.run(w.now + w.between(6*time.Second, 8*time.Second))
			} else { // the agent's wait is nearly over when the link fails for good
				w.cutFor(w.between(2*time.Second, 4*time.Second), both(m, o))
				w.run(w.now + w.between(7*time.Second, 9*time.Second))
			}
			w.cutFor(40*time.Second, both(m, o))
			w.run(w.now + 39*time.Second)
			w.want(!slices.ContainsFunc(exclusives, func(name string) bool { return len(w.ledger.holders(name)) == 0 }), "not everything runs")
			m.slot.lost = false
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}
