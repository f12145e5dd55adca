package simtest

import (
	"encoding/binary"
	"time"

	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/datagram"
)

// keys are what a process has to seal and open datagrams with, as the hub of the daemon keeps them: each new stream brings
// both of its sides new ones.
type keys struct {
	sessions []*datagram.Session // by peer
	met      map[membership.NodeID]membership.Incarnation
	dials    uint64
}

// session returns the keys for a peer.
func (p *process) session(peer membership.NodeID) *datagram.Session {
	s := *slotOf(&p.keys.sessions, peer)
	if s == nil {
		var err error
		if s, err = datagram.NewSession(datagram.Config{Local: p.m.id, Peer: peer}); err != nil {
			p.m.w.violate("contract", "%s: keys for node %d: %v", p.m.name, peer, err)
			s = &datagram.Session{}
		}
		p.keys.sessions[peer] = s
	}
	return s
}

// install takes the keys of a new stream to another process.
func (p *process) install(peer *process, c datagram.Chain) {
	if n := p.m.w.net.forget; n > 0 {
		p.m.w.net.forget--
		p.m.w.tell("%s loses the keys of its new stream to %s", p.m.name, peer.m.name)
		return
	}
	c.Fresh = p.keys.met[peer.m.id] != peer.inc
	p.keys.met[peer.m.id] = peer.inc
	if err := p.session(peer.m.id).Install(c, p.now()); err != nil {
		p.m.w.violate("contract", "%s: install keys: %v", p.m.name, err)
	}
}

// chain draws the secret of a new stream; the process dials it.
func (p *process) chain() datagram.Chain {
	p.keys.dials++
	c := datagram.Chain{Seq: p.keys.dials}
	binary.BigEndian.PutUint64(c.Secret[:], p.m.w.rng.Uint64())
	return c
}

// renew makes new streams to a machine in place of those that are up, if the process is the one that dials.
func (n *network) renew(p *process, id membership.NodeID) {
	peer := n.w.machine(id)
	if peer == nil || id < p.m.id {
		return
	}
	for l := range membership.LinkID(links) {
		n.w.after(streamSetup, func() {
			s := n.pair(p.m.id, id, l)
			if s.a != p || s.b != peer.proc || !n.streams(p.m, peer, l) {
				return
			}
			n.w.hit("stream renewed")
			n.connect(s, l)
		})
	}
}

// keysLost takes the keys for a peer from a process while its streams stay.
func (w *world) keysLost() {
	a, b := w.any(), w.any()
	if a == b || a.proc == nil {
		return
	}
	w.tell("%s loses the keys for %s", a.name, b.name)
	a.proc.session(b.id).Clear()
}

// keysLostLater lets the keys of the next few streams be lost.
func (w *world) keysLostLater() {
	w.net.forget = 1 + w.rng.IntN(3)
	w.after(20*time.Second, func() { w.net.forget = 0 })
}
