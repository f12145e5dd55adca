package simtest

import (
	"math/rand/v2"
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

// pace is how long a save and a round trip take together where they are slowest; 0 = nothing is slow.
func (w *world) pace() (d time.Duration) {
	for _, m := range w.machines {
		if m.fsync > usualFsync {
			d = max(d, m.fsync)
		}
	}
	if w.net.delay != usualDelay {
		d += 2 * (w.net.delay + w.net.jitter)
	}
	return d
}

// How many times its pace a slow world gets beyond the limits of a fast one.
const (
	// paceOfWrite: the request travels to the leader, and its entry waits for a save and takes one, on a majority and on the
	// node that was asked.
	paceOfWrite = 5
	// paceOfElection: two rounds of votes, and the first entry.
	paceOfElection = 10
	// paceOfRecovery: an election, and a dispatch and a result for each step of the longest chain, a promotion with its notifications.
	paceOfRecovery = paceOfElection + 60
)

// recentPace is the slowest pace whose effects may still last.
type recentPace struct {
	pace, until time.Duration
}

// recentPace returns the slowest pace of the last time, as long as an election takes at it.
func (w *world) recentPace() time.Duration {
	r := &w.recent
	if pace := w.pace(); pace >= r.pace || w.now >= r.until {
		*r = recentPace{pace, w.now + paceOfElection*pace}
	}
	return r.pace
}

// slowWorld makes disks, links and the fence device slow for good. Nothing may happen for that. Then a machine, its node
// process or a service fails.
func (w *world) slowWorld() {
	w.rng = rand.New(rand.NewPCG(w.cfg.Seed, 0x5f))
	var slow []*machine
	for _, i := range w.rng.Perm(len(w.machines))[:w.rng.IntN(len(w.machines)+1)] {
		slow = append(slow, w.machines[i])
	}
	w.slowDisks(w.between(100*time.Millisecond, [...]time.Duration{time.Second, slowestSave}[w.rng.IntN(2)]), slow...)
	w.power.slow = w.between(time.Second, slowestFence-time.Second) // the default timeout is 60 s
	w.tell("the fence device takes %v", w.power.slow)
	w.untouched = true
	if w.chance(50) {
		w.slowLinks(w.between(50*time.Millisecond, slowestTrip))
	}
	if !w.run(w.now + lastingLeast) {
		return
	}
	w.untouched, w.checks.calm = false, false
	m := w.any()
	if w.chance(50) && w.leader() != nil {
		m = w.leader()
	}
	switch w.rng.IntN(4) {
	case 0:
		w.crashOf(m)
	case 1:
		w.machineByName(w.ledger.holders("solo")[0]).service("solo").broken = true
		w.tell("solo fails")
	default:
		m.powerOff("it loses power for good")
		m.noPower = true
	}
	w.topology()
	w.recovers(m)
}

// recovers wants all services to run in time, and no other machine than the one that was struck to be fenced.
func (w *world) recovers(struck *machine) {
	limit := lastingLimit + paceOfRecovery*w.pace() + 2*w.power.slow
	end := w.now + limit
	for w.run(w.now + lastingLeast); w.err == nil && w.unserved() != ""; w.run(w.now + time.Second) {
		if w.now >= end {
			w.tellStatus()
			w.violate("I19", "%s, %v after the fault in a slow world", w.unserved(), limit)
		}
	}
	for _, f := range w.power.log {
		if f.target != struck.name {
			w.violate("I20", "%s was fenced by %s, and was only slow", f.target, f.by)
		}
	}
	w.hit("served in a slow world")
}
