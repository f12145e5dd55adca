package node

import "github.com/quorate/quorate/membership"

// regained remembers when this node had a majority again after a time without one.
//
// A network that was down for all does not return for all in the same instant. The first majority elects a leader within
// milliseconds, and would fence the members that are heard a moment later. So those get the time of a new peer.
type regained struct {
	lacking bool
	at      membership.Instant // 0 = never
}

// observe takes whether there is a majority now. One of two voters has its own rules for the other one.
func (r *regained) observe(now membership.Instant, majority bool, voters int) {
	if majority && r.lacking && voters > 2 {
		r.at = now
	}
	r.lacking = !majority
}

// awaits reports whether a member may be on its way back with the majority. One that was lost since then is not.
func (r *regained) awaits(p *membership.NodeView) bool {
	return r.at != 0 && (p.State != membership.Lost || p.Since <= r.at)
}
