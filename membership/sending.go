package membership

import (
	"time"
)

// connectTime is how long the connections between two nodes may take to come about after one of them got
// power: the pause between dials, a dial whose first packets went to a machine that did not listen yet, and the
// handshake under load. A fast failure detector makes none of these faster.
const connectTime = 5 * time.Second

// Patience is how long a peer that lives may be unable to work with the others before it is to be isolated: it can
// still be asked, so nothing hurries.
const Patience = connectTime

// joinTime is how long a peer that was not there before may be heard by some and not by others.
func (c *Core) joinTime(p *peer) time.Duration { return max(connectTime, p.cfg.Dead+c.settle()) }

// beat makes the heartbeats for all peers and links.
func (c *Core) beat() {
	if c.pace != c.cfg.Timing.Interval && !c.now.Before(c.paceUntil) {
		c.pace = c.cfg.Timing.Interval
	}
	h := heartbeat{
		incarnation: c.cfg.Incarnation,
		sent:        micros(c.now, c.start),
		interval:    (c.cfg.Timing.Interval + time.Millisecond - 1).Truncate(time.Millisecond),
		leader:      c.local.Leader,
		applied:     c.local.Applied,
		boot:        c.cfg.Boot,
	}
	if c.leaving {
		h.flags |= flagLeaving
	}
	if c.goodbyes >= 0 {
		h.flags |= flagGoodbye
	}
	if c.local.Quorate {
		h.flags |= flagQuorate
	}
	if c.local.Stalled {
		h.flags |= flagStalled
	}
	c.seq++
	h.seq = c.seq
	var rows []byte
	var few []Heard
	if c.cfg.Star && c.votes {
		few, rows = c.few(make([]Heard, 0, maxStarVoters)), c.appendRuns()
	} else {
		rows = c.appendRows()
	}
	count := 0
	for _, p := range c.peers {
		count += len(p.used)
	}
	c.heartbeats = make([]OutHeartbeat, 0, count)                            // what was not taken is overtaken
	all := make([]byte, 0, count*(usualHead+len(h.boot)+min(len(rows), 64))) // one allocation for most payloads
	for _, p := range c.peers {
		rows, version := rows, heartbeatVersion
		switch {
		case c.worker(p):
			rows = c.rowFor(few, p)
		case c.cfg.Star && c.votes:
			version = heartbeatRuns
		}
		for _, l := range p.used {
			ls := &p.links[l]
			flags := h.flags
			if ls.echoOK {
				h.flags |= flagEcho
				h.echo, h.held = ls.echo, uint64(c.now.Sub(ls.echoAt)/time.Microsecond)
			}
			from := len(all)
			all = append(h.appendHead(all), rows...)
			b := all[from:len(all):len(all)]
			b[0] = version
			h.flags = flags
			c.heartbeats = append(c.heartbeats, OutHeartbeat{To: p.id, Link: l, Payload: b})
		}
	}
	c.lastBeat, c.beaten = c.now, true
	gap := c.pace
	if c.goodbyes > 0 {
		c.goodbyes--
		c.gone = c.goodbyes == 0
		gap = c.pace / 4
	}
	// Keep the rhythm when on time; begin a new one after a pause.
	if next := c.nextBeat.Add(gap); next.After(c.now) {
		c.nextBeat = next
	} else {
		c.nextBeat = c.now.Add(gap)
	}
}

// appendRows encodes the number of rows, the own row, and as many others as have room. They take turns.
func (c *Core) appendRows() []byte {
	b := append(c.rowsScratch[:0], 1)
	b = appendRow(b, &c.own, 0)
	n := 1
	for i := range c.peers {
		p := c.peers[(c.rotate+i)%len(c.peers)]
		s := p.row
		if s == nil || p.flags&flagGoodbye != 0 || c.heard(p) == 0 {
			continue // only what was heard from the node itself: otherwise rows would go round for ever
		}
		before := len(b)
		b = appendRow(b, &s.row, c.now.Sub(s.said))
		if len(b) > MaxHeartbeat-maxHead {
			b = b[:before]
			c.rotate = (c.rotate + i) % len(c.peers)
			break
		}
		n++
	}
	b[0] = byte(n)
	c.rowsScratch = b
	return b
}

// micros is the sender's clock on the wire.
func micros(now, start Instant) uint64 { return uint64(max(now.Sub(start), 0) / time.Microsecond) }
