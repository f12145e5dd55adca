package simtest

import (
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/datagram"
)

// packet is a sealed datagram on its way. Most events of a run are these, so they are used again.
type packet struct {
	from membership.NodeID
	to   *machine
	link membership.LinkID
	data []byte

	arrive, read func() // its methods
}

// datagram sends a heartbeat.
func (n *network) datagram(from *process, h node.Heartbeat) {
	w := n.w
	p := n.path(from.m.id, h.To, h.Link)
	to := w.machine(h.To)
	if to == nil || p.cut > 0 || p.mute > 0 || w.chance(n.loss+p.loss) {
		return
	}
	s, now := from.session(h.To), from.now()
	data, err := s.Seal(n.sealed[:0], h.Link, h.Payload, now)
	if err != nil {
		return // no stream has brought keys yet
	}
	n.carry(from, to, h.Link, data)
	if data, ok := s.Confirm(n.sealed[:0], h.Link, now); ok {
		n.carry(from, to, h.Link, data)
	}
}

// carry puts a copy of a sealed datagram on its way, or two.
func (n *network) carry(from *process, to *machine, link membership.LinkID, data []byte) {
	w := n.w
	copies := 1
	if w.chance(n.dup) {
		copies = 2
	}
	for range copies {
		d := n.delay + w.between(0, n.jitter)
		if w.chance(n.late) {
			d += w.between(0, n.lateBy)
		}
		var k *packet
		if last := len(n.spare) - 1; last >= 0 {
			k, n.spare = n.spare[last], n.spare[:last]
		} else {
			k = &packet{}
			k.arrive, k.read = k.arrives, k.isRead
		}
		k.from, k.to, k.link, k.data = from.m.id, to, link, append(k.data[:0], data...)
		w.after(d, k.arrive)
	}
}

func (k *packet) arrives() {
	if p := k.to.proc; p != nil && k.to.w.net.open(k.from, k.to.id, k.link) {
		p.input(k.read)
	}
}

func (k *packet) isRead() {
	p, n := k.to.proc, &k.to.w.net
	now := p.now()
	if payload, r := p.session(k.from).Open(k.data, k.link, now); r == datagram.Accepted {
		_ = p.n.HeartbeatReceived(now, p.wall(), k.from, k.link, payload)
	}
	n.spare = append(n.spare, k)
}
