package simtest

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/datagram"
)

// links is how many links a pair of nodes has.
const links = 2

// Times of the streams, as crm/daemon and transport/stream have them in kind.
const (
	streamSetup  = 20 * time.Millisecond  // TCP and TLS handshakes
	streamRetry  = 500 * time.Millisecond // between two tries
	streamSilent = 3 * time.Second        // after which a connection without an answer is given up
)

// What a good network takes for a packet.
const (
	usualDelay  = 300 * time.Microsecond
	usualJitter = 700 * time.Microsecond
)

// network carries datagrams and streams between machines. Faults are kept by direction and link.
type network struct {
	w      *world
	paths  [][]*[links]path         // by sender and receiver
	spare  []*packet                // that have arrived
	sealed [datagram.MaxPacket]byte // the datagram that is being sent
	pairs  map[pairKey]*pair
	// Of the whole network.
	delay, jitter   time.Duration
	loss, dup, late int // percent of datagrams; late ones take up to lateBy more
	lateBy          time.Duration
	forget          int // of how many streams the keys are still to be lost
}

type pathKey struct {
	from, to membership.NodeID
	link     membership.LinkID
}

// path is one direction of one link of a pair.
type path struct {
	cut  int // number of faults that cut it
	mute int // number of faults that drop its datagrams alone
	// noTCP and rejects are the numbers of faults that keep its streams alone from passing: in silence, or with a reset.
	noTCP, rejects int
	loss           int // percent, on top of the network's
}

type pairKey struct {
	low, high membership.NodeID
	link      membership.LinkID
}

// pair is the stream between two nodes on a link. It exists between two processes.
type pair struct {
	a, b *process // of the lower and of the higher node id; nil = no stream
	busy bool     // a connection attempt or a time-out is planned
	// sent is when the newest message of a side arrives: a stream keeps its order.
	sent map[membership.NodeID]time.Duration
}

func (n *network) path(from, to membership.NodeID, l membership.LinkID) *path {
	p := slotOf(slotOf(&n.paths, from), to)
	if *p == nil {
		*p = new([links]path)
	}
	return &(*p)[l]
}

// slotOf is the place of a node in a list, which grows as needed. Maps would take a tenth of a run's time.
func slotOf[T any](list *[]T, id membership.NodeID) *T {
	for len(*list) <= int(id) {
		*list = append(*list, *new(T))
	}
	return &(*list)[id]
}

func (n *network) pair(a, b membership.NodeID, l membership.LinkID) *pair {
	k := pairKey{min(a, b), max(a, b), l}
	p := n.pairs[k]
	if p == nil {
		p = &pair{sent: map[membership.NodeID]time.Duration{}}
		n.pairs[k] = p
	}
	return p
}

// open reports whether packets pass from one node to another on a link.
func (n *network) open(from, to membership.NodeID, l membership.LinkID) bool {
	return n.path(from, to, l).cut == 0
}

// twoWay reports whether packets pass in both directions.
func (n *network) twoWay(a, b membership.NodeID, l membership.LinkID) bool {
	return n.open(a, b, l) && n.open(b, a, l)
}

// streams reports whether a stream can be between two machines on a link.
func (n *network) streams(a, b *machine, l membership.LinkID) bool {
	return !a.refused && !b.refused && n.carries(a.id, b.id, l)
}

// together reports whether two machines can both take part in the log.
func (n *network) together(a, b *machine) bool {
	return a == b || !a.refused && !b.refused && !a.mute && !b.mute && n.connected(a.id, b.id)
}

// connected reports whether any link carries streams.
func (n *network) connected(a, b membership.NodeID) bool {
	for l := range membership.LinkID(links) {
		if n.carries(a, b, l) {
			return true
		}
	}
	return false
}

// block adds (1) or takes away (-1) a cut of one direction; streams see it.
func (n *network) block(from, to membership.NodeID, l membership.LinkID, by int) {
	n.path(from, to, l).cut += by
	n.w.checks.liveness()
	n.watch(from, to, l)
}

// raft sends a message on a stream; false when there is none.
func (n *network) raft(from *process, m *raftpb.Message) bool {
	w := n.w
	to := w.machineByRaft(membership.RaftID(m.GetTo()))
	if to == nil {
		return false
	}
	if from.m.mute || to.mute || from.m.refused || to.refused {
		return true
	}
	for i := range membership.LinkID(links) {
		l := (*slotOf(&from.routes, to.id) + i) % links // the best link, or else the next one with a stream
		p := n.pair(from.m.id, to.id, l)
		if p.a == nil {
			continue
		}
		peer := p.a
		if peer == from {
			peer = p.b
		}
		if from != p.a && from != p.b {
			continue
		}
		// A stream keeps its order, so a late packet holds up those behind it.
		at := w.now + n.delay + w.between(0, n.jitter+time.Microsecond)
		if w.chance(n.loss + n.path(from.m.id, to.id, l).loss) {
			at += w.between(5*time.Millisecond, 200*time.Millisecond) // sent again
		}
		at = max(at, p.sent[from.m.id])
		p.sent[from.m.id] = at
		src, m := from.m.id, clone(m)
		w.at(at, func() {
			if peer.dead || p.a == nil || !n.passesTCP(src, peer.m.id, l) {
				return // lost with the connection, which is given up in time
			}
			peer.input(func() { peer.raft(m) })
		})
		return true
	}
	return false
}

// snapshot sends a snapshot on a connection of its own.
func (n *network) snapshot(from *process, s replica.SnapshotMessage) {
	w := n.w
	to := w.machineByRaft(s.To)
	snap, err := from.log.ReadSnapshot()
	if err != nil {
		w.violate("contract", "%s: read snapshot: %v", from.m.name, err)
		return
	}
	m := clone(s.With(snap))
	took := w.between(5*time.Millisecond, 50*time.Millisecond)
	w.after(took, func() {
		ok := to != nil && to.proc != nil && n.together(from.m, to)
		if ok {
			pr := to.proc
			w.tell("%s snapshot of %d for %s", from.m.name, snap.GetMetadata().GetIndex(), to.name)
			w.hit("snapshot sent")
			pr.input(func() { pr.raft(m) })
		}
		if !from.dead {
			from.input(func() { from.n.SnapshotSent(from.now(), s.To, ok) })
		}
	})
}

// started makes the streams of a new process.
func (n *network) started(p *process) {
	for _, m := range n.w.machines {
		if m != p.m {
			for l := range membership.LinkID(links) {
				n.watch(p.m.id, m.id, l)
			}
		}
	}
}

// ended closes the streams of a process that is gone. killed says that its machine runs on and resets the
// connections; otherwise the peers learn of it by silence.
func (n *network) ended(p *process, killed bool) {
	for _, m := range n.w.machines {
		if m == p.m {
			continue
		}
		for l := range membership.LinkID(links) {
			s := n.pair(p.m.id, m.id, l)
			if s.a != p && s.b != p {
				continue
			}
			peer := s.a
			if peer == p {
				peer = s.b
			}
			reset := killed && n.passesTCP(p.m.id, m.id, l)
			d := n.delay
			if !reset {
				d = streamSilent
			}
			s.a, s.b = nil, nil
			n.lose(peer, p.m, l, d, reset)
			n.watch(p.m.id, m.id, l)
		}
	}
}

// lose tells a process after a while that its stream to a machine is gone.
func (n *network) lose(p *process, peer *machine, l membership.LinkID, d time.Duration, reset bool) {
	n.w.after(d, func() {
		if p.dead || n.pair(p.m.id, peer.id, l).a != nil {
			return
		}
		p.input(func() {
			p.n.StreamDown(p.now(), peer.id, l, reset)
			for other := range membership.LinkID(links) {
				if n.pair(p.m.id, peer.id, other).a != nil {
					return
				}
			}
			if peer.raft != 0 {
				p.n.Unreachable(p.now(), peer.raft)
			}
		})
	})
}

// watch plans what becomes of the stream between two nodes on a link: one that does not work any more is given
// up, one that could work is made.
func (n *network) watch(x, y membership.NodeID, l membership.LinkID) {
	w := n.w
	p := n.pair(x, y, l)
	if p.busy {
		return
	}
	a, b := w.machine(min(x, y)), w.machine(max(x, y))
	if a == nil || b == nil {
		return
	}
	works := n.streams(a, b, l)
	switch {
	case p.a != nil && !works:
		p.busy = true
		pa, pb := p.a, p.b
		lasts, reset := n.streamEnds(x, y, l)
		w.after(lasts, func() {
			p.busy = false
			if p.a == pa && p.b == pb && !n.streams(a, b, l) {
				p.a, p.b = nil, nil
				n.lose(pa, b, l, 0, reset)
				n.lose(pb, a, l, w.between(0, streamRetry), reset)
			}
			n.watch(x, y, l)
		})
	case p.a == nil && works && a.proc != nil && b.proc != nil:
		p.busy = true
		w.after(streamSetup+w.between(0, streamRetry/10), func() {
			p.busy = false
			pa, pb := a.proc, b.proc
			if p.a != nil || pa == nil || pb == nil || !n.streams(a, b, l) {
				n.watch(x, y, l)
				return
			}
			if !pa.knows(b) || !pb.knows(a) || !pa.believes(b) || !pb.believes(a) {
				// Not configured as a peer yet, or booted just now: its connection is refused, and it tries again.
				p.busy = true
				w.after(streamRetry, func() { p.busy = false; n.watch(x, y, l) })
				return
			}
			p.a, p.b = pa, pb
			n.connect(p, l)
		})
	}
}

// connect tells both sides of a new stream.
func (n *network) connect(p *pair, l membership.LinkID) {
	pa, pb := p.a, p.b
	c := pa.chain()
	pa.input(func() { pa.install(pb, c); pa.streamUp(pb.m, l, pb.hello) })
	pb.input(func() { pb.install(pa, c); pb.streamUp(pa.m, l, pa.hello) })
}
