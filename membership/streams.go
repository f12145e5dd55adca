package membership

import (
	"fmt"
	"time"
)

// Heartbeats do not show that a link carries streams: a firewall rule or a wrong MTU may drop TCP alone, and TCP itself gives up only
// after the limits of raft have passed. So the streams to a peer with several links are probed. A stream is judged only against the
// others to the same peer, because a peer that answers on none is slow or gone, which says nothing about a link.

const (
	// probeInterval is the time between two probes of a stream.
	probeInterval = 500 * time.Millisecond
	// probeTimeout is how much later than another stream, beside some round trips, a stream may answer before messages leave it.
	// TCP has sent a lost packet again twice by then.
	probeTimeout = 750 * time.Millisecond
	// streamProbation is how long a link is second choice after its stream has recovered.
	streamProbation = 10 * time.Second
)

// StreamFault says why a link that passes heartbeats carries no messages. The list is append-only: members report it to each other.
type StreamFault uint8

const (
	// StreamOK means that no fault is known.
	StreamOK StreamFault = iota
	// StreamSilent means that the stream is open and does not answer.
	StreamSilent
	// StreamMissing means that no stream can be opened.
	StreamMissing
)

// String returns a phrase for people.
func (f StreamFault) String() string {
	switch f {
	case StreamOK:
		return "its connection works"
	case StreamSilent:
		return "its connection does not answer"
	case StreamMissing:
		return "no connection can be made"
	}
	return fmt.Sprintf("fault %d", uint8(f))
}

// Probe asks the owner to send a request on the stream to a peer on one link. The answer goes to [Core.StreamAnswered].
type Probe struct {
	Node NodeID
	Link LinkID
}

// streamHealth is what the probes have shown of the stream on one link.
type streamHealth struct {
	asked bool // a probe has not been answered yet
	// behind says that another stream has answered while this one was asked or missing, and that this one has not answered since.
	behind   bool
	behindAt Instant
	// unusable says that it has been behind for too long, so that messages take another link.
	unusable bool
	// avoidUntil is the end of its probation.
	avoidUntil Instant
	// noHeartbeatsAt is the last instant at which heartbeats did not go both ways on the link.
	noHeartbeatsAt Instant
	fault          StreamFault
}

// works notes that the stream has answered, or was opened.
func (s *streamHealth) works(now Instant) {
	if s.unusable {
		s.avoidUntil = now.Add(streamProbation)
	}
	s.asked, s.behind, s.unusable = false, false, false
}

// probe asks for the probes that are due. They go with heartbeats, so that they wake nobody.
func (c *Core) probe() {
	if c.now.Before(c.nextProbe) {
		return
	}
	c.nextProbe = c.now.Add(probeInterval - c.pace/2)
	c.probes = nil // what was not taken is overtaken
	for _, p := range c.peers {
		for _, l := range p.used {
			if len(p.used) > 1 && p.streams.Has(l) {
				p.links[l].stream.asked = true
				c.probes = append(c.probes, Probe{p.id, l})
			}
		}
	}
}

// StreamAnswered takes the answer to a [Probe]. It gives no output: the conclusions are drawn with the next heartbeat.
func (c *Core) StreamAnswered(id NodeID, l LinkID, now Instant) {
	p := c.peer(id)
	if p == nil || !p.use.Has(l) {
		return
	}
	p.links[l].stream.works(now)
	for _, other := range p.used {
		if s := &p.links[other].stream; !s.behind && (s.asked || !p.streams.Has(other)) {
			s.behind, s.behindAt = true, now
		}
	}
}

// watchStreams judges the streams to a peer. Heartbeats go both ways on the links in both. Messages leave a stream early, since that
// costs nothing. A fault is reported only when it has outlasted the death of a link, and the reconnection after its return.
func (c *Core) watchStreams(p *peer, both LinkSet) {
	for _, l := range p.used {
		s, health := &p.links[l].stream, &p.links[l].link
		if s.behind && c.now.Sub(s.behindAt) >= probeTimeout+4*health.Quality().RTT {
			s.unusable = true
		}
		if !both.Has(l) {
			s.noHeartbeatsAt = c.now
		}
		lasts := s.fault != StreamOK || c.now.Sub(max(s.behindAt, s.noHeartbeatsAt)) >= c.streamDead() && !health.Avoided(c.now)
		fault := StreamOK
		switch {
		case !s.unusable || !lasts || !both.Has(l) || p.streams == 0:
		case p.streams.Has(l):
			fault = StreamSilent
		default:
			fault = StreamMissing
		}
		if fault != s.fault {
			s.fault = fault
			c.emit(StreamChanged{Node: p.id, Link: l, Fault: fault})
		}
	}
}

// usable returns those of the links whose streams work, or all of them if none does.
func (p *peer) usable(links LinkSet) LinkSet {
	good := links
	for _, l := range p.used {
		if p.links[l].stream.unusable {
			good = good.Without(l)
		}
	}
	if good == 0 {
		return links
	}
	return good
}
