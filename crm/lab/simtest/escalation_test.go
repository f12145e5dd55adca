package simtest

import (
	"testing"
	"time"
)

// TestShutdownEscalation: a node whose stops take longer than shutdown-escalation is fenced then and not before; one that is in time never is.
func TestShutdownEscalation(t *testing.T) {
	for _, c := range []struct {
		limit, stops time.Duration
		want         bool
	}{{2 * time.Second, time.Hour, true}, {10 * time.Second, 0, false}} {
		scriptedOf(t, 3, func(w *world) {
			m := w.busiest()
			if w.power.kind == fenceWatchdog || m.witness {
				return // its cycle takes longer than the run
			}
			w.property("shutdown-escalation", c.limit.String())
			p, fences := m.proc, len(w.power.log)
			w.slowest, p.leaving = c.stops, true
			p.input(func() { p.n.Leave(p.now(), p.wall()) })
			w.run(w.now + c.limit)
			w.want(len(w.power.log) == fences, "%s was fenced before its time", m.name)
			w.slowest, w.slowUntil = 0, w.now
			w.run(w.now + 5*time.Second)
			w.want(len(w.power.log) > fences == c.want, "stops of up to %v: %d fencings of %s", c.stops, len(w.power.log)-fences, m.name)
		})
	}
}
