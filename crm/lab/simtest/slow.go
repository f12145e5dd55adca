package simtest

import (
	"time"
)

// Slow is not dead: with disks, links and fence devices that are slow for good, no machine is fenced, no service is
// stopped, and after the loss of a machine the others bring its services back (I19).

// The slowest world in which that holds.
const (
	slowestSave  = 9 * time.Second // a longer one is taken for a disk that hangs
	slowestTrip  = 2 * time.Second
	slowestFence = 60 * time.Second
)

// saveTime draws how long the next save of the machine takes.
func (m *machine) saveTime() time.Duration {
	if m.steady && m.fsync > usualFsync {
		return m.w.between(m.fsync*3/4, m.fsync)
	}
	return m.w.between(200*time.Microsecond, max(m.fsync, time.Millisecond))
}

// slowDisks makes each save of the machines take nearly so long, until all faults end.
func (w *world) slowDisks(save time.Duration, list ...*machine) {
	for _, m := range list {
		m.fsync, m.steady = save, true
		w.tell("each save of %s takes up to %v", m.name, save)
	}
}

// slowLinks makes round trips take so long, until all faults end. They get there in steps: a sudden delay of more than
// the dead time is silence.
func (w *world) slowLinks(trip time.Duration) {
	w.tell("round trips grow to %v", trip)
	for w.err == nil && w.net.delay < trip/2 {
		w.net.delay = min(w.net.delay+100*time.Millisecond, trip/2)
		w.run(w.now + 200*time.Millisecond)
	}
}
