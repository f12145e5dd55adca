package membership

import (
	"slices"
	"time"
)

// View returns what this node sees now. The value shares nothing with the Core.
func (c *Core) View() View {
	v := View{Number: c.number, Together: slices.Clone(c.shown[0]), Isolate: slices.Clone(c.shown[1]), Outside: c.shownOut}
	v.Members = slices.Grow(v.Members, len(c.peers))
	links := make([]LinkView, 0, 2*len(c.peers))
	for _, p := range c.peers {
		from := len(links)
		n := NodeView{
			Node: p.id, State: p.state, Cause: p.cause, Since: p.since,
			Incarnation: p.incarnation, Boot: p.boot,
			Leaving: p.flags&flagLeaving != 0, Quorate: p.flags&flagQuorate != 0, Leader: p.leader, Applied: p.applied,
			Losses: p.losses, Unbroken: p.unbroken, Stream: p.streams != 0, Closed: p.reset, HearsUs: c.hearsUs(p), Route: p.route, HasRoute: p.hasRoute,
		}
		for _, l := range p.used {
			links = append(links, LinkView{Link: l, State: p.links[l].link.State(), Quality: p.links[l].link.Quality(), Heard: p.links[l].link.Heard(), Fault: p.links[l].stream.fault})
		}
		n.Links = slices.Clip(links[from:])
		v.Members = append(v.Members, n)
	}
	return v
}

// Streams reports whether a stream is open to a member with which this node exchanges no heartbeats: that is all that it knows of it.
func (c *Core) Streams(id NodeID) bool { return c.peer(id) == nil && c.open[id] != 0 }

// State returns what is known of a peer; Unknown when it is no member.
func (c *Core) State(id NodeID) State {
	if p := c.peer(id); p != nil {
		return p.state
	}
	return Unknown
}

// Incarnation returns the process of a peer that was heard last; 0 = none.
func (c *Core) Incarnation(id NodeID) Incarnation {
	if p := c.peer(id); p != nil {
		return p.incarnation
	}
	return 0
}

// Any reports whether a peer is in the state.
func (c *Core) Any(s State) bool {
	return slices.ContainsFunc(c.peers, func(p *peer) bool { return p.state == s })
}

// Says returns whom the peer follows and whether it believes to have quorum, by its newest heartbeat; a leader
// names itself. Of a peer that was not heard it is 0 and false.
func (c *Core) Says(id NodeID) (leader NodeID, quorate bool) {
	if p := c.peer(id); p != nil {
		return p.leader, p.flags&flagQuorate != 0
	}
	return 0, false
}

// Applied returns the applied index that the peer has shown in its newest heartbeat.
func (c *Core) Applied(id NodeID) uint64 {
	if p := c.peer(id); p != nil {
		return p.applied
	}
	return 0
}

// Route returns the link to use to a peer, and false when none works in both directions.
func (c *Core) Route(id NodeID) (LinkID, bool) {
	if p := c.peer(id); p != nil {
		return p.route, p.hasRoute
	}
	return 0, false
}

// RoundTrip returns the smoothed round trip to a peer on the link in use; 0 when none was measured.
func (c *Core) RoundTrip(id NodeID) time.Duration {
	if p := c.peer(id); p != nil && p.hasRoute {
		return p.links[p.route].link.Quality().RTT
	}
	return 0
}

// LastHeard returns the boot mark in the newest heartbeat of a peer, and when that came; "" when none did.
func (c *Core) LastHeard(id NodeID) (boot string, at Instant) {
	if p := c.peer(id); p != nil {
		return p.boot, p.lastHeard
	}
	return "", 0
}
