package membership

import (
	"slices"

	"github.com/quorate/quorate/membership/quorum"
)

// Matrix returns what is known about who hears whom.
func (c *Core) Matrix() Matrix {
	m := Matrix{c.own}
	for _, p := range c.peers {
		if p.flags&flagGoodbye != 0 {
			continue
		}
		if s := p.row; s != nil && c.counts(p, s) {
			m = append(m, s.row)
		}
	}
	slices.SortFunc(m, func(a, b Row) int { return int(a.Node) - int(b.Node) })
	return m
}

// decide finds the set that goes on, when the matrix has changed, and tells when the view changed.
func (c *Core) decide() {
	for _, p := range c.peers {
		if c.worker(p) {
			continue
		}
		if s := p.row; s != nil && s.counted != c.counts(p, s) {
			s.counted = !s.counted
			c.dirty = true
		}
	}
	if c.dirty && !c.now.Before(c.weighAt) {
		// Not for each heartbeat while many come to be heard: what follows from it waits for longer anyway.
		c.dirty, c.weighAt = false, c.now.Add(c.pace/2)
		voters := 0
		for _, m := range c.cfg.Members {
			if m.Voter {
				voters++
			}
		}
		var best []NodeID
		if voters > 0 {
			if c.cfg.Star {
				best = c.Matrix().BestStar(c.cfg.Members, quorum.Needed(voters), c.local.Leader)
			} else {
				best = c.Matrix().Best(c.cfg.Members, quorum.Needed(voters), c.local.Leader)
			}
		}
		if !slices.Equal(best, c.best) {
			c.best, c.bestSince = best, c.now
		}
	}
	isolate, outside := c.isolate()
	if slices.Equal(c.best, c.shown[0]) && slices.Equal(isolate, c.shown[1]) && outside == c.shownOut {
		return
	}
	c.shown, c.shownOut = [2][]NodeID{c.best, isolate}, outside
	c.number++
	c.emit(ViewChanged{Number: c.number})
}

func (c *Core) isolate() ([]NodeID, bool) {
	if len(c.best) == 0 || c.now.Sub(c.bestSince) < c.settle() {
		return nil, false
	}
	if _, together := slices.BinarySearch(c.best, c.cfg.Self); !together {
		return nil, true // it is not for this node to decide about others
	}
	var ids []NodeID
	for _, p := range c.peers {
		if !c.outside(p) {
			p.apart = false
			continue
		}
		if !p.apart {
			p.apart, p.apartAt = true, c.now
		}
		if c.now.Sub(p.apartAt) >= max(c.joinTime(p), 3*p.cfg.Dead) {
			ids = append(ids, p.id)
		}
	}
	return ids, false
}

// outside reports whether a peer that lives cannot work with those who should go on together.
func (c *Core) outside(p *peer) bool {
	switch p.state {
	case Unknown, Lost, Left:
		return false
	case Suspect:
		if p.cause == Silence || p.cause == Reset {
			return false // wait for what it turns to
		}
	case Reachable:
		if !p.twoWay {
			return false
		}
	}
	_, together := slices.BinarySearch(c.best, p.id)
	return !together
}
