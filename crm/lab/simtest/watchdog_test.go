package simtest

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/membership"
)

// watched runs a cluster of three whose machines have watchdogs and no power switch through a script, for some seeds.
func watched(t *testing.T, script func(w *world, victim *machine)) {
	t.Helper()
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 3, kind: fenceWatchdog, script: func(w *world) {
			for _, m := range w.machines {
				if !m.witness && m != w.leader() {
					script(w, m)
					return
				}
			}
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// elsewhere notes what runs on another machine than this one, and reports whether everything has.
func (w *world) elsewhere(m *machine, seen map[string]bool) bool {
	for _, name := range exclusives {
		h := w.ledger.holders(name)
		seen[name] = seen[name] || len(h) == 1 && h[0] != m.name
	}
	return len(seen) == len(exclusives) && !slices.Contains(slices.Collect(maps.Values(seen)), false)
}

// TestWatchdog: a node that the cluster lost, hangs or cannot write resets itself, and its services start elsewhere, never before (I1, I2).
func TestWatchdog(t *testing.T) {
	for name, fault := range map[string]func(w *world, m *machine){
		"cut off": func(w *world, m *machine) {
			var cut []pathKey
			for _, o := range w.machines {
				if o != m {
					cut = append(cut, both(m, o)...)
				}
			}
			w.cutFor(40*time.Second, cut)
		},
		"is heard, and does not hear": func(w *world, m *machine) {
			for _, o := range w.machines {
				if o != m {
					for l := range linkNames {
						w.cutFor(40*time.Second, []pathKey{{o.id, m.id, membership.LinkID(l)}})
					}
				}
			}
		},
		"process stands still": func(_ *world, m *machine) { m.proc.pause(40 * time.Second) },
		"disk hangs": func(w *world, m *machine) {
			m.hangs = true
			w.operator.standby(m.name, true) // something to write
		},
	} {
		t.Run(name, func(t *testing.T) {
			watched(t, func(w *world, m *machine) {
				fault(w, m)
				end := w.now + 39*time.Second
				seen := map[string]bool{} // since the reset: some go back with the node before others have started
				for w.now < end && !(w.hits["reset by watchdog"] > 0 && w.elsewhere(m, seen)) {
					w.run(w.now + 100*time.Millisecond)
				}
				w.want(w.now < end, "%s was not reset (%d), or not everything has run elsewhere", m.name, w.hits["reset by watchdog"])
			})
		})
	}
}

// One of two is not reset by its watchdog while it fences the other, however long the device takes.
func TestWatchdog_TwoWithDevice(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 2, kind: fenceStatus, watchdogs: true, script: func(w *world) {
			dies, stays := w.pair()
			w.power.slow = 2 * watchdogTime
			w.dark(dies)
			w.run(w.now + 30*time.Second)
			w.want(w.hits["reset by watchdog"] == 0 && w.runsOn(stays), "%s was reset, or does not run everything", stays.name)
			w.lit(dies)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A node that is lost in the very moment in which it has joined is recovered from like any other: it reports its watchdog first. That holds
// also where an answer takes longer than the pause between two questions for a lease.
func TestWatchdog_LostAsItJoins(t *testing.T) {
	for _, delay := range []time.Duration{usualDelay, 70 * time.Millisecond} {
		watched(t, func(w *world, m *machine) {
			online := func() bool { l := w.leader(); return l != nil && l.proc.n.State().Member(m.name).Online }
			w.dark(m)
			w.run(w.now + 20*time.Second)
			w.net.delay = delay
			w.lit(m)
			for end := w.now + 20*time.Second; !online() && w.now < end && w.run(w.now+100*time.Microsecond); {
			}
			w.want(online(), "%s has not joined", m.name)
			w.dark(m)
			w.run(w.now + 20*time.Second)
			w.want(w.leader().proc.n.State().Member(m.name).Incarnation == 0, "%s does not count as off", m.name)
			w.lit(m)
		})
	}
}
