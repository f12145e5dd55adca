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
