package daemon

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/membership"
)

// moveDelay is how long addresses and ports stay in use after the change that gives them up. The leader applies a change first. Were it to
// move at once, the others would never learn that the change is committed, and look for it where it was. After this time they know, have
// it on their disks, and move together.
const moveDelay = 1200 * time.Millisecond

// afterMove gives the layout that is to count now, and has the rest of it follow in time. It runs on the loop.
func (n *network) afterMove(l layout) layout {
	n.mu.Lock()
	staying, moves := l.placedAs(&n.layout)
	connected := len(n.up) > 0
	n.mu.Unlock()
	loop := n.d.loop
	if !moves || !n.moving && !(connected && loop.n.Fresh()) { // one that catches up is late already
		return l
	}
	if !n.moving {
		n.moving = true
		time.AfterFunc(moveDelay, func() {
			loop.post(func() {
				n.moving = false
				n.take(layoutOf(loop.n.State()), loop.n.State())
			})
		})
	}
	return staying
}

// placedAs is the layout with the ports of an older one, and its addresses for the members that give one up. moves says that this is another.
func (l layout) placedAs(old *layout) (_ layout, moves bool) {
	moves = l.stream != old.stream || l.dgram != old.dgram
	l.stream, l.dgram, l.members = old.stream, old.dgram, slices.Clone(l.members)
	was := make(map[membership.RaftID]*node.Known, len(old.members))
	for i := range old.members {
		was[old.members[i].Raft] = &old.members[i]
	}
	for i := range l.members {
		m := &l.members[i]
		gone := func(link cib.NodeLink) bool {
			return !slices.ContainsFunc(m.Links, func(o cib.NodeLink) bool { return o.Link == link.Link && o.Address == link.Address })
		}
		if o := was[m.Raft]; o != nil && slices.ContainsFunc(o.Links, gone) {
			m.Links, moves = o.Links, true
		}
	}
	return l, moves
}
