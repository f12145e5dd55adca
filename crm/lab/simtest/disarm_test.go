package simtest

import (
	"testing"
	"time"
)

// A node that is cut off and told to stop disarms its watchdog only when nothing can be active on it: the others wait
// for that watchdog, and then take the machine for reset.
func TestWatchdog_ToldToStop(t *testing.T) {
	withoutMigration := func(w *world) { w.setMeta("vm", "target-role", "Stopped") }
	for _, tc := range []struct {
		name            string
		before, restore func(w *world)
		restarts        bool // its process, after the cut
		leaves          bool
	}{
		{name: "all stops", leaves: true},
		{name: "freeze", leaves: true, before: func(w *world) { w.setProperty("no-quorum-policy", "freeze") }},
		{name: "ignore", leaves: true, before: func(w *world) { w.setProperty("no-quorum-policy", "ignore") }},
		{name: "stop fails", before: func(w *world) { w.holder("solo").service("solo").noStop = true }},
		{name: "unmanaged", before: func(w *world) { w.setMeta("solo", "is-managed", "false") },
			restore: func(w *world) { w.setMeta("solo", "is-managed", "true") }},
		{name: "unmanaged, new process", restarts: true, before: func(w *world) { w.setMeta("solo", "is-managed", "false") },
			restore: func(w *world) { w.setMeta("solo", "is-managed", "true") }},
		{name: "maintenance", before: func(w *world) { w.setProperty("maintenance-mode", "true") },
			restore: func(w *world) { w.setProperty("maintenance-mode", "false") }},
		{name: "migration may arrive", before: func(w *world) {
			w.operator.ban("vm", w.holder("solo").name, true)
			w.run(w.now + 3*time.Second)
			w.setMeta("vm", "target-role", "Started")
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			// The shared disk keeps the watchdog fed until the message comes, which the others cannot leave at first.
			cfg := Config{Seed: 1, Nodes: 3, kind: fenceDisk, script: func(w *world) {
				withoutMigration(w)
				w.run(w.now + 5*time.Second)
				if tc.before != nil {
					tc.before(w)
				}
				m := w.holder("solo")
				w.power.refuse = true
				w.cutFor(40*time.Second, m.paths(true, true))
				if tc.restarts {
					m.kill(true)
					m.start()
				}
				m.askToLeave()
				for end := w.now + stopLimit - time.Second; w.now < end && w.hits["node left"] == 0 && w.run(w.now+100*time.Millisecond); {
				}
				left := w.hits["node left"] > 0
				w.want(left == tc.leaves && left == (m.fed == 0), "%s: left %v, armed %v", m.name, left, m.fed != 0)
				w.power.refuse = false
				w.dark(m)
				if tc.restore != nil {
					tc.restore(w)
				}
				w.setMeta("vm", "target-role", "Started")
			}}
			fail(t, simulate(t, cfg), cfg)
		})
	}
}

// Nodes that are all told to stop at the same moment are not reset, also when their services are to run on.
func TestWatchdog_AllStopAtOnce(t *testing.T) {
	for _, seed := range []uint64{1, 2, 8, 24, 38} {
		cfg := Config{Seed: seed, Nodes: 3 + 2*int(seed/2%2), kind: fenceWatchdog, script: func(w *world) {
			if seed%2 == 0 {
				w.setProperty("maintenance-mode", "true")
			}
			for _, m := range w.machines {
				m.noProcess = true
				m.askToLeave()
				w.run(w.now + w.between(0, 20*time.Millisecond))
			}
			w.run(w.now + 25*time.Second)
			w.want(w.hits["node left"] == len(w.machines) && w.hits["reset by watchdog"] == 0,
				"%d nodes have left, %d were reset", w.hits["node left"], w.hits["reset by watchdog"])
			for _, m := range w.machines {
				m.noProcess = false
				m.start()
			}
			w.run(w.now + 10*time.Second)
			w.setProperty("maintenance-mode", "false")
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A node that has left with its services running looks at no slot any more, so a message there confirms nothing (I1).
func TestSharedDisk_NodeHasLeft(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, kind: fenceDisk, script: func(w *world) {
		m := w.holder("solo")
		w.operator.maintainNode(m.name, true)
		w.run(w.now + 2*time.Second)
		m.leavesForGood()
		w.run(w.now + 10*time.Second)
		w.want(m.proc == nil && m.fed == 0, "%s has not stopped", m.name)
		w.operator.maintainNode(m.name, false)
		w.run(w.now + 30*time.Second)
		w.want(w.holder("solo") == m && w.hits["message left"] == 0, "%s was fenced by the disk", m.name)
	}}
	fail(t, simulate(t, cfg), cfg)
}
