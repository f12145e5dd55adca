package simtest

import (
	"time"

	"github.com/quorate/quorate/membership"
)

// tcpTimeout is how long TCP keeps a connection whose packets are lost, as in transport/stream.
const tcpTimeout = 10 * time.Second

// passesTCP reports whether the packets of streams pass from one node to another on a link.
func (n *network) passesTCP(from, to membership.NodeID, l membership.LinkID) bool {
	p := n.path(from, to, l)
	return p.cut+p.noTCP+p.rejects == 0
}

// carries reports whether the packets of streams pass in both directions.
func (n *network) carries(a, b membership.NodeID, l membership.LinkID) bool {
	return n.passesTCP(a, b, l) && n.passesTCP(b, a, l)
}

// streamEnds says after how long a stream that does not work any more is closed, and whether by a reset.
func (n *network) streamEnds(a, b membership.NodeID, l membership.LinkID) (after time.Duration, reset bool) {
	there, back := n.path(a, b, l), n.path(b, a, l)
	switch {
	case !n.twoWay(a, b, l):
	case there.rejects+back.rejects > 0:
		return n.delay, true
	case there.noTCP+back.noTCP > 0:
		return tcpTimeout, false
	}
	return streamSilent, false
}

// probe answers a probe after a round trip, if the stream works and both processes run. The node asks again otherwise.
func (n *network) probe(from *process, k membership.Probe) {
	w := n.w
	w.after(2*n.delay, func() {
		s := n.pair(from.m.id, k.Node, k.Link)
		if s.a != from && s.b != from || w.now < max(s.a.pausedUntil, s.b.pausedUntil) || !n.streams(s.a.m, s.b.m, k.Link) {
			return
		}
		from.n.StreamAnswered(from.now(), k.Node, k.Link)
	})
}

// loseTCP keeps the streams of paths from passing for a while, and lets their datagrams pass. A firewall that drops, and an MTU that is
// too small for the handshake, look the same to a node.
func (w *world) loseTCP(d time.Duration, paths []pathKey, reject bool) {
	change := func(by int) {
		for _, k := range paths {
			count := &w.net.path(k.from, k.to, k.link).noTCP
			if reject {
				count = &w.net.path(k.from, k.to, k.link).rejects
			}
			*count = max(*count+by, 0) // heal may have ended it
			w.net.watch(k.from, k.to, k.link)
		}
		w.checks.liveness()
		w.topology()
	}
	change(1)
	w.after(d, func() { change(-1) })
}

// restoreTCP ends the faults of the streams on a path.
func (n *network) restoreTCP(k pathKey) {
	if p := n.path(k.from, k.to, k.link); p.noTCP+p.rejects > 0 {
		p.noTCP, p.rejects = 0, 0
		n.watch(k.from, k.to, k.link)
	}
}

// streamsLost takes TCP from one link of a machine, or seldom from all, in one direction or both.
func (w *world) streamsLost() {
	m, link, all := w.any(), membership.LinkID(w.rng.IntN(links)), w.chance(20)
	inboundOnly, reject := w.chance(50), w.chance(30)
	var paths []pathKey
	for _, k := range w.allPaths() {
		if (all || k.link == link) && (k.to == m.id || k.from == m.id && !inboundOnly) {
			paths = append(paths, k)
		}
	}
	d := w.between(time.Second, 25*time.Second)
	w.tell("TCP of %s is lost on %d paths for %v, rejected %v", m.name, len(paths), d, reject)
	w.loseTCP(d, paths, reject)
}

// bootLate boots a machine anew, and gives it each link only after a time. To the node an address that comes late, a tentative one and a
// late carrier are the same, since the daemon opens its sockets when the kernel announces the address.
func (w *world) bootLate(m *machine, late [links]time.Duration) {
	m.powerOff("it boots with late links")
	w.tell("the links of %s come after %v", m.name, late)
	for l, d := range late {
		w.cutFor(d, w.linkOf(m, membership.LinkID(l)))
	}
	m.powerOn()
	w.topology()
}

// lateLinks boots a machine whose links come after its daemon has started.
func (w *world) lateLinks() {
	var late [links]time.Duration
	for l := range late {
		late[l] = w.between(2*time.Second, 15*time.Second)
	}
	if m := w.any(); m.on {
		w.bootLate(m, late)
	}
}
