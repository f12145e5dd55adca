package daemon

import (
	"time"

	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/datagram"
)

// holder keeps heartbeats until they are asked for; *datagram.Hub is one.
type holder interface {
	Hold(on bool)
	Collect() (list []datagram.Datagram, all bool)
}

// In heartbeat intervals: the silence after which a link is new again, and for how long the loop is woken by each heartbeat after that.
const restSilence, restStirred = 3, 10

// rest spares the loop of a node with many peers a wake-up for each heartbeat, which costs more than the heartbeat. While the same peers
// go on beating, theirs wait in the sockets. The loop takes them before anything else whenever it wakes, each with the time when it came: the
// node gets the same inputs in the same order, and silence is noticed as soon. It belongs to the loop's goroutine.
type rest struct {
	holder holder // nil = heartbeats never wait

	interval time.Duration
	longest  time.Duration // that a heartbeat waits; 0 = there are too few
	heard    map[[2]uint16]membership.Instant
	stirred  membership.Instant // until when none waits
	held     bool
	asleep   membership.Instant // the node was told no later time
	look     membership.Instant // when the loop wakes for them
}

// configure takes the size of the cluster. A member without a vote looks when it beats. What a voter hears decides about quorum and
// fencing, so it looks more often.
func (r *rest) configure(interval time.Duration, votes bool, voters, members int) {
	peers := voters
	if r.interval, r.longest = interval, interval; votes {
		peers, r.longest = members-1, interval/5
	}
	if time.Duration(peers)*r.longest < 4*interval { // too few would share a wake-up
		r.longest = 0
	}
}

// hears notes a heartbeat. A peer that begins to be heard waits for answers.
func (r *rest) hears(from membership.NodeID, link membership.LinkID, at membership.Instant) {
	if r.longest == 0 {
		return
	}
	if r.heard == nil {
		r.heard = map[[2]uint16]membership.Instant{}
	}
	if !r.usual(from, link, at) {
		r.stir(at)
	}
	r.heard[[2]uint16{uint16(from), uint16(link)}] = at
}

func (r *rest) usual(from membership.NodeID, link membership.LinkID, at membership.Instant) bool {
	last, known := r.heard[[2]uint16{uint16(from), uint16(link)}]
	return known && at.Sub(last) <= restSilence*r.interval
}

// stir has no heartbeat wait for a while.
func (r *rest) stir(now membership.Instant) { r.stirred = now.Add(restStirred * r.interval) }

// sleep returns when the loop is to wake, given when the node wants it.
func (r *rest) sleep(now, tick membership.Instant, quorate bool) membership.Instant {
	if r.holder == nil {
		return tick
	}
	r.asleep, r.held = now, r.longest > 0 && quorate && now >= r.stirred
	if r.holder.Hold(r.held); !r.held {
		return tick
	}
	if r.look <= now {
		r.look = now.Add(r.longest)
	}
	r.look = min(r.look, tick)
	return r.look
}

// wake gives the heartbeats that have waited to take.
func (r *rest) wake(now membership.Instant, wall time.Time, take func(d *datagram.Datagram, at membership.Instant)) {
	if !r.held {
		return
	}
	list, all := r.holder.Collect()
	if !all {
		r.stir(now)
	}
	for i := range list {
		at := max(now.Add(list[i].Came.Sub(wall)), r.asleep) // the wall clock may have been set
		if at >= min(r.look, now) || !r.usual(list[i].From, list[i].Link, at) {
			at, r.asleep = now, now // the node must see that the loop is late, and what it answers must have the true time
		}
		take(&list[i], at)
	}
}
