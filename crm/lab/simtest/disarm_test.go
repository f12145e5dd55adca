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
		{name: "stop fails", before: func(w *world) { w.machineOf("solo").service("solo").noStop = true }},
		{name: "unmanaged", before: func(w *world) { w.setMeta("solo", "is-managed", "false") },
			restore: func(w *world) { w.setMeta("solo", "is-managed", "true") }},
		{name: "unmanaged, new process", restarts: true, before: func(w *world) { w.setMeta("solo", "is-managed", "false") },
			restore: func(w *world) { w.setMeta("solo", "is-managed", "true") }},
		{name: "maintenance", before: func(w *world) { w.setProperty("maintenance-mode", "true") },
			restore: func(w *world) { w.setProperty("maintenance-mode", "false") }},
		{name: "migration may arrive", before: func(w *world) {
			w.operator.ban("vm", w.machineOf("solo").name, true)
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
				m := w.machineOf("solo")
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
