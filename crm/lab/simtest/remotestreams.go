package simtest

import (
	"time"

	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/remote"
)

// retransmit is how often a stream tries again while its path is cut or its other end has no power.
const retransmit = 200 * time.Millisecond

// remoteStream is a TCP connection from a member to a remote node. It keeps what is sent until it can be delivered.
type remoteStream struct {
	w      *world
	relay  *process
	id     remote.Stream // at the relay
	to     *machine
	node   *remoteProcess // nil until it is accepted
	nodeID remote.Stream
	closed bool // by the relay, or it was told of the end

	down, up pipe
}

// pipe is one direction of a stream.
type pipe struct {
	queue []func()
	busy  bool
}

// reaches reports whether packets pass between a member and a remote machine.
func (w *world) reaches(member, m *machine) bool {
	switch r := m.remote; {
	case r.launcher == containerLauncher:
		return r.host == member
	case r.launcher != "":
		return r.host == member || r.host != nil && w.net.connected(member.id, r.host.id)
	}
	return m.remote.cuts[member.name] == 0
}

// remoteOutput carries out what a member wants done for remote nodes.
func (p *process) remoteOutput(out *node.Output) {
	w := p.m.w
	for _, c := range out.Remote {
		w.mix(uint64(c.Stream))
		switch s := p.remotes[c.Stream]; {
		case c.Dial != nil:
			s = &remoteStream{w: w, relay: p, id: c.Stream, to: w.machineAt(c.Dial)}
			p.remotes[c.Stream] = s
			w.after(4*w.net.delay, func() { s.push(&s.down, s.accept) })
		case s == nil:
		case c.Close:
			s.closed = true
			delete(p.remotes, s.id)
			s.push(&s.down, s.endAtNode)
		default:
			s.toNode(c.Send)
		}
	}
	for _, q := range out.RemoteQueries {
		if to := w.machine(q.To); to != nil && to.proc != nil && w.net.together(p.m, to) {
			peer := to.proc
			w.after(w.net.delay, func() { peer.input(func() { peer.n.RemoteQuery(peer.now(), peer.wall(), p.m.id, q.Query) }) })
		}
	}
}

// machineAt returns the machine that a relay dials, or nil. The address of a machine is its name.
func (w *world) machineAt(target *remote.Target) *machine {
	if target.Container {
		return w.machineByName(target.Node)
	}
	return w.machineByName(target.Host)
}

// push has f called when it has passed the network, after all that was pushed before.
func (s *remoteStream) push(direction *pipe, f func()) {
	direction.queue = append(direction.queue, f)
	if !direction.busy {
		direction.busy = true
		s.w.after(s.w.net.delay+s.w.between(0, s.w.net.jitter), func() { s.deliver(direction) })
	}
}

func (s *remoteStream) deliver(direction *pipe) {
	w := s.w
	passes := s.to != nil && s.relay.m.on && s.to.on && w.reaches(s.relay.m, s.to)
	switch ended := s.closed || s.relay.dead; {
	case ended && (s.node == nil || s.node.dead):
		return
	case !passes || direction == &s.down && s.to.remote.process != nil && s.to.remote.process.paused():
		w.after(retransmit, func() { s.deliver(direction) })
		return
	}
	list := direction.queue
	direction.queue, direction.busy = nil, false
	for _, f := range list {
		f()
	}
}

func (s *remoteStream) accept() {
	p := s.to.remote.process
	if p == nil {
		s.endAtRelay("connection refused")
		return
	}
	p.opened++
	s.node, s.nodeID, p.streams[p.opened] = p, p.opened, s
	p.input(func() { p.n.Opened(s.nodeID) })
	s.watch()
}

// watch has each end learn that the process at the other one has ended, when a packet passes.
func (s *remoteStream) watch() {
	switch {
	case s.closed:
	case s.node.dead:
		s.endAtRelay("connection reset")
	case s.relay.dead:
		s.push(&s.down, s.endAtNode)
	default:
		s.w.after(retransmit, s.watch)
	}
}

func (s *remoteStream) endAtRelay(problem string) {
	s.push(&s.up, func() {
		if p := s.relay; !s.closed {
			s.closed = true
			delete(p.remotes, s.id)
			p.input(func() { p.n.RemoteClosed(p.now(), p.wall(), s.id, problem) })
		}
	})
}

func (s *remoteStream) endAtNode() {
	if p := s.node; p != nil {
		delete(p.streams, s.nodeID)
		p.input(func() { p.n.Closed(s.nodeID) })
	}
}

func (s *remoteStream) toNode(m *remote.ToNode) {
	if len(m.Actions) > 0 && s.relay.n.Alone() {
		s.w.violate("I7", "%s passes actions on to %s while it is alone", s.relay.m.name, s.to.name)
	}
	s.push(&s.down, func() {
		if p := s.node; p != nil {
			p.input(func() { p.n.Received(p.now(), p.wall(), s.nodeID, m) })
		}
	})
}

func (s *remoteStream) toRelay(m *remote.FromNode) {
	s.push(&s.up, func() {
		if p := s.relay; !s.closed {
			p.input(func() { p.n.RemoteReceived(p.now(), p.wall(), s.id, m) })
		}
	})
}
