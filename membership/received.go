package membership

import (
	"fmt"
	"slices"
	"time"
)

// Goodbye announces that this node stops now; nothing may run on it any more. Output.Gone tells when that was
// said often enough. After that no heartbeats are sent.
func (c *Core) Goodbye(now Instant) {
	c.advance(now)
	c.leaving = true
	if c.goodbyes < 0 {
		c.goodbyes = goodbyeBeats
		c.nextBeat = c.now
	}
	c.finish()
}

// StreamUp tells that a stream to the peer is open on the link.
func (c *Core) StreamUp(id NodeID, l LinkID, now Instant) {
	c.advance(now)
	c.open[id] = c.open[id].With(l)
	if p := c.peer(id); p != nil {
		p.back = p.back || p.streams == 0 && p.flags&flagGoodbye != 0
		p.streams = p.streams.With(l)
		p.noStream, p.reset = false, false
		if p.use.Has(l) {
			p.links[l].stream.works(c.now)
		}
	}
	c.finish()
}

// StreamDown tells that the stream to the peer on the link is closed. With reset, it was closed by the
// peer's machine and not by this node nor by a timeout: when that was the last stream, its process has
// probably ended, and the peer is suspect at once. It stays so until heartbeats come again.
func (c *Core) StreamDown(id NodeID, l LinkID, reset bool, now Instant) {
	c.advance(now)
	if c.open[id] = c.open[id].Without(l); c.open[id] == 0 {
		delete(c.open, id)
	}
	if p := c.peer(id); p != nil && p.streams.Has(l) {
		p.streams = p.streams.Without(l)
		if p.streams == 0 {
			p.noStreamAt = c.now
			if reset && p.flags&flagGoodbye == 0 {
				p.reset, p.resetSent = true, p.sent
			}
		}
	}
	c.finish()
}

// ReceiveHeartbeat takes the payload of an authenticated datagram from a peer. It returns an error that wraps
// ErrHeartbeat when the payload has no meaning here; nothing has changed then but the time.
func (c *Core) ReceiveHeartbeat(from NodeID, l LinkID, payload []byte, now Instant) error {
	c.advance(now)
	p := c.peer(from)
	defer c.received(p)
	if p == nil && c.cfg.Star {
		return nil // a member without a vote that does not know yet that this one has none
	}
	if p == nil {
		return fmt.Errorf("%w: node %d is no member, or this node itself", ErrHeartbeat, from)
	}
	if !p.use.Has(l) {
		return fmt.Errorf("%w: from node %d on link %d, which is not used between it and this node", ErrHeartbeat, from, l)
	}
	h := &p.arrived
	if err := h.decode(payload); err != nil {
		return fmt.Errorf("node %d on link %d: %w", from, l, err)
	}
	if h.rows[0].row.Node != from {
		return fmt.Errorf("%w: from node %d on link %d, but its first row is of node %d", ErrHeartbeat, from, l, h.rows[0].row.Node)
	}
	if h.incarnation == p.incarnation {
		p.other = 0
	} else {
		if !c.believes(p, h) {
			return fmt.Errorf("%w: from node %d on link %d, of another process of that node than the one that is heard", ErrHeartbeat, from, l)
		}
		c.restarted(p, h.incarnation)
	}
	ls := &p.links[l]
	wasAlive := ls.link.State().Alive()
	p.promised = h.interval
	c.retime(p, h.interval)
	if !ls.link.Receive(h.seq, c.now) {
		return nil
	}
	p.lastHeard, p.unbroken = c.now, true
	c.join()
	// The first heartbeat on a link that was called dead does not make the link alive again. A peer that was never
	// heard stays unknown until one is: that it begins to be heard must not make it lost.
	p.everHeard = p.everHeard || ls.link.State().Alive()
	ls.echo, ls.echoAt, ls.echoOK = h.sent, c.now, true
	if h.flags&flagEcho != 0 {
		if back := micros(c.now, c.start); back >= h.echo && back-h.echo >= h.held {
			ls.link.RTT(time.Duration(min(back-h.echo-h.held, uint64(time.Hour/time.Microsecond))) * time.Microsecond)
		}
	}
	if h.sent >= p.sent {
		if h.flags&^flagEcho != p.flags&^flagEcho || h.boot != p.boot {
			c.changes++
		}
		p.sent, p.flags, p.leader, p.applied, p.boot, p.back = h.sent, h.flags, h.leader, h.applied, h.boot, false
		c.store(p, h.rows[0].whole(p.row), c.now)
	}
	for i := 1; i < len(h.rows); i++ {
		w := &h.rows[i]
		id := w.row.Node
		q := c.peer(id)
		if q == nil || id == from || c.heard(q) != 0 {
			continue // what a node says itself is better than what others say that it said
		}
		// Ages are cut to milliseconds on the way.
		said := c.now.Add(-w.age - time.Millisecond)
		if s := q.row; s == nil || said.After(s.said) {
			c.store(q, w.row, said)
		}
	}
	if !wasAlive {
		c.hurry() // let it know soon that it is heard
	}
	return nil
}

// believes reports whether a heartbeat of another process than the one heard last shows that the peer
// runs as that process now. A datagram that was long on its way must not do it, since nothing orders
// incarnations: while the process heard last may still live, one from a new process is not enough, and many
// are needed from one that was replaced before. No process is refused for ever.
func (c *Core) believes(p *peer, h *heartbeat) bool {
	need := 2
	switch {
	case p.incarnation == 0:
		return true
	case slices.Contains(p.old, h.incarnation):
		need = oldNeeds
	case p.reset, c.now.Sub(p.lastHeard) > 3*p.cfg.Interval/2:
		need = 1
	}
	switch {
	case p.other != h.incarnation:
		p.other, p.otherSent, p.otherCount = h.incarnation, h.sent, 1
	case h.sent > p.otherSent:
		p.otherSent = h.sent
		p.otherCount++
	}
	return p.otherCount >= need
}

func (c *Core) restarted(p *peer, inc Incarnation) {
	if p.incarnation != 0 {
		c.emit(NodeRestarted{Node: p.id, Old: p.incarnation, New: inc})
		p.old = append(p.old, p.incarnation)
		if len(p.old) > oldIncarnations {
			p.old = slices.Delete(p.old, 0, 1)
		}
		for _, l := range p.used {
			p.links[l].link.Restart(c.now)
			p.links[l].echoOK = false
		}
	}
	p.incarnation, p.other, p.firstHeard = inc, 0, c.now
	p.sent, p.flags, p.leader, p.applied, p.boot, p.back = 0, 0, 0, 0, "", false
	p.twoWay, p.oneWay, p.reset, p.noStream, p.noPart = false, false, false, false, false
	p.noStreamAt = c.now
	p.row = nil
	c.dirty = true
	c.hurry()
}

// store keeps a copy of a peer's row. Peers that are no members are left out of it when the matrix is read.
func (c *Core) store(p *peer, r Row, said Instant) {
	s := p.row
	if s == nil || !slices.Equal(s.row.Heard, r.Heard) || !slices.Equal(s.row.NoStream, r.NoStream) {
		r.Heard, r.NoStream = append([]Heard(nil), r.Heard...), append([]NodeID(nil), r.NoStream...)
		p.row = &storedRow{row: r, us: r.HearsOn(c.cfg.Self), counted: s != nil && s.counted}
		// What a worker says matters for the connection with it alone, and that is in the rows of the voters.
		c.dirty = c.dirty || !c.worker(p)
	}
	p.row.said = said
}

// heard returns the links on which the peer is heard.
func (c *Core) heard(p *peer) LinkSet {
	var s LinkSet
	for _, l := range p.used {
		if p.links[l].link.State().Alive() {
			s = s.With(l)
		}
	}
	return s
}

// hearsUs returns the links on which the peer said that it hears this node.
func (c *Core) hearsUs(p *peer) LinkSet {
	s := p.row
	if s == nil || !c.counts(p, s) {
		return 0
	}
	return s.us
}

// received is the last step after a heartbeat. That of a worker changes nothing but what is known of it, nor does that of another peer while all
// are well and it says the same as before. So what a heartbeat costs does not depend on the number of members.
func (c *Core) received(p *peer) {
	if p == nil || !c.steady && !c.worker(p) || c.dirty || !c.now.Before(c.nextBeat) || !c.now.Before(c.wake) {
		c.finish()
		return
	}
	state := p.state
	c.watch(p)
	if c.tells(p) != c.own.HearsOn(p.id) {
		c.refreshRow()
	}
	c.conclude(p)
	if c.dirty || p.state != state || !c.now.Before(c.nextBeat) {
		c.finish()
		return
	}
	c.wake = min(c.wake, c.nextBeat, c.deadline(p))
	c.expect()
}
