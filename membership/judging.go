package membership

import (
	"time"

	"github.com/quorate/quorate/membership/link"
)

// deadline is when silence of a peer matters next.
func (c *Core) deadline(p *peer) Instant {
	at := Instant(1<<63 - 1)
	for _, l := range p.used {
		if d, ok := p.links[l].link.Deadline(c.now); ok {
			at = min(at, d)
		}
	}
	return at
}

func (c *Core) expect() {
	if at, ok := c.NextTick(); ok {
		c.pause.Expect(at)
	} else {
		c.pause.Clear()
	}
}

// watch keeps the conditions of a peer that must last for a while, and tells alarms.
func (c *Core) watch(p *peer) {
	heard, back := c.heard(p), c.hearsUs(p)
	both := heard & back
	switch {
	case both != 0:
		p.twoWay, p.oneWay = true, false
	case heard == 0:
		p.oneWay = false
	case !p.oneWay:
		p.oneWay, p.oneWayAt = true, c.now
	}
	c.listen(p, both != 0)
	if elsewhere := heard == 0 && c.heardElsewhere(p); elsewhere != p.elsewhere {
		p.elsewhere, p.elsewhereAt = elsewhere, c.now
	}
	switch {
	case c.cfg.IgnoreStreams || p.streams != 0:
		p.noStream = false
	case both == 0:
		// A stream can't come where heartbeats do not go both ways.
		p.noStreamAt = c.now
	case c.now.Sub(p.noStreamAt) >= c.streamDead():
		p.noStream = true
	}
	// What was on its way when the streams were reset shows nothing; two beats later the process runs.
	if p.reset && p.sent > p.resetSent && p.sent-p.resetSent >= uint64(3*p.promised/2/time.Microsecond) {
		p.reset = false
	}
	if p.flags&flagGoodbye == 0 && !c.gone {
		for _, l := range p.used {
			if c.arrives(p) && !heard.Has(l) {
				continue
			}
			if a, ok := p.links[l].link.Alarm(c.now); ok {
				c.emit(LinkChanged{Node: p.id, Link: l, Alarm: a})
			}
		}
	}
	c.watchStreams(p, both)
	c.reroute(p, p.usable(back))
}

// listen tells when heartbeats do not go both ways although a stream is open.
func (c *Core) listen(p *peer, both bool) {
	switch {
	case both || p.streams == 0 || p.flags&flagGoodbye != 0 && !p.back || c.gone:
		p.deafPause = 0
	case p.deafPause == 0:
		p.deafPause, p.deafAt = deafAfter, c.now.Add(deafAfter)
	case !c.now.Before(p.deafAt):
		p.deafPause = min(2*p.deafPause, deafMost)
		p.deafAt = c.now.Add(p.deafPause)
		c.emit(Deaf{Node: p.id})
	}
}

// reroute chooses the link to a peer among the usable ones.
func (c *Core) reroute(p *peer, usable LinkSet) {
	var cands [MaxLinks]link.Candidate
	n := 0
	for _, l := range p.used {
		if usable.Has(l) {
			lk := &p.links[l].link
			avoided := lk.Avoided(c.now) || c.now.Before(p.links[l].stream.avoidUntil)
			cands[n] = link.Candidate{ID: l, State: lk.State(), Quality: lk.Quality(), Avoided: avoided, Rank: c.cfg.Ranks[l]}
			n++
		}
	}
	route, ok := link.Best(cands[:n], p.route, p.hasRoute)
	if route != p.route || ok != p.hasRoute {
		p.route, p.hasRoute = route, ok
		c.emit(RouteChanged{Node: p.id, Link: route, OK: ok})
	}
}

// refreshRow brings the own row up to date.
func (c *Core) refreshRow() {
	same, n, m := true, 0, 0
	for _, p := range c.peers {
		if s := c.tells(p); s != 0 {
			same = same && n < len(c.own.Heard) && c.own.Heard[n] == Heard{p.id, s}
			n++
		}
		if p.noStream || p.noPart {
			same = same && m < len(c.own.NoStream) && c.own.NoStream[m] == p.id
			m++
		}
	}
	if same && n == len(c.own.Heard) && m == len(c.own.NoStream) {
		return
	}
	r := Row{Node: c.cfg.Self}
	for _, p := range c.peers {
		if s := c.tells(p); s != 0 {
			r.Heard = append(r.Heard, Heard{p.id, s})
		}
		if p.noStream || p.noPart {
			r.NoStream = append(r.NoStream, p.id)
		}
	}
	c.own = r
	c.dirty = true
	c.hurry()
}

// conclude gives a peer its state.
func (c *Core) conclude(p *peer) {
	s, cause := c.judge(p)
	if s == p.state && cause == p.cause {
		return
	}
	c.emit(NodeChanged{Node: p.id, From: p.state, To: s, Cause: cause, Incarnation: p.incarnation})
	if s != p.state {
		p.since = c.now
		if s == Lost {
			p.losses++
			p.twoWay, p.unbroken = false, false
		}
		c.dirty = true
	}
	p.state, p.cause = s, cause
}

func (c *Core) judge(p *peer) (State, Cause) {
	// A peer that was not there before may be heard by some earlier than by others.
	elsewhere := c.settle()
	if p.state == Lost || p.state == Unknown {
		elsewhere = c.joinTime(p)
	}
	switch {
	case !p.everHeard:
		if p.elsewhere && c.now.Sub(p.elsewhereAt) >= elsewhere || p.state == Cut && p.elsewhere {
			return Cut, HeardElsewhere
		}
		return Unknown, NeverHeard
	case p.flags&flagGoodbye != 0, p.state == Left && c.heard(p) == 0 && c.arrives(p):
		return Left, Goodbye
	}
	if c.heard(p) != 0 && p.flags&flagStalled != 0 {
		return Cut, Stalled
	}
	if c.heard(p) != 0 {
		limit := c.settle()
		if !p.twoWay {
			limit = p.cfg.Dead // it may not have heard us yet
		}
		switch {
		case p.reset:
			return Suspect, Reset
		case p.oneWay && c.now.Sub(p.oneWayAt) >= limit && !c.now.Before(c.graceUntil):
			return Cut, OneWay
		case p.noStream:
			return Cut, NoStream
		case p.noPart:
			return Cut, NoPart
		case c.overdue(p):
			return Suspect, Silence
		case !p.twoWay && p.state != Reachable:
			// Half of a connection is not enough to call a peer reachable that was not.
			return p.state, p.cause
		}
		return Reachable, Heartbeat
	}
	// Silent here. Whoever is heard here and heard it lately keeps it from being lost.
	if p.elsewhere {
		if c.now.Sub(p.elsewhereAt) >= elsewhere || p.state == Cut {
			return Cut, HeardElsewhere
		}
		if p.state == Lost {
			return Lost, Silence
		}
		return Suspect, Silence
	}
	return Lost, Silence
}

// arrives reports whether the process of a peer is new. Its first heartbeat does not make a silent link alive, so after a goodbye it gets the
// dead time to be heard before it is called lost, or a link dead.
func (c *Core) arrives(p *peer) bool {
	return p.incarnation != 0 && c.now.Sub(p.firstHeard) < p.cfg.Dead
}

// overdue reports whether heartbeats of the peer are late on all links on which it is heard.
func (c *Core) overdue(p *peer) bool {
	for _, l := range p.used {
		if p.links[l].link.State().Alive() && !p.links[l].link.Overdue(c.now) {
			return false
		}
	}
	return true
}

func (c *Core) heardElsewhere(p *peer) bool {
	for _, q := range c.peers {
		if q == p || c.worker(q) || q.flags&flagGoodbye != 0 || c.heard(q) == 0 {
			continue
		}
		s := q.row
		if s != nil && c.now.Sub(s.said) <= witnessBeats*q.cfg.Interval && s.row.HearsOn(p.id) != 0 {
			return true
		}
	}
	return false
}
