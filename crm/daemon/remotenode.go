package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/bundle"
	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/daemon/remotewire"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/membership"
)

// maxHandshakes bounds the connections to a remote node that have not shown a member's key yet.
const maxHandshakes = 64

// remoteNode is the node process of a remote node, a guest or a container: it connects a remote.Node to sockets and the runner.
type remoteNode struct {
	p           *process
	certificate tls.Certificate
	began       time.Time
	stop        context.CancelCauseFunc
	ctx         context.Context
	group       sync.WaitGroup
	tools       relayedTools

	mu      sync.Mutex // guards what follows
	id      remoteIdentity
	n       *remote.Node
	timer   *time.Timer
	seal    []byte
	streams map[remote.Stream]*memberStream
	opened  remote.Stream
}

// memberStream is a stream from a member.
type memberStream struct {
	conn  *remotewire.Conn
	queue chan *remotewire.Up
}

// send queues a message. A member that does not read is cut off, and gets all that it has missed on its next stream.
func (s *memberStream) send(m *remotewire.Up) {
	select {
	case s.queue <- m:
	default:
		_ = s.conn.SetDeadline(time.Now()) // ends the reader and the writer without waiting for either
	}
}

func openRemoteNode(ctx context.Context, p *process) (*remoteNode, error) {
	if err := p.cfg.checkRemote(); err != nil {
		return nil, err
	}
	r := &remoteNode{p: p, began: time.Now(), streams: map[remote.Stream]*memberStream{}}
	if !inContainer() {
		id, key, err := p.paths.loadRemote()
		if err != nil {
			return nil, err
		}
		if r.certificate, err = remotewire.Certificate(id.Node, key); err != nil {
			return nil, err
		}
		r.id = id
	}
	incarnation, err := newIncarnation()
	if err != nil {
		return nil, err
	}
	hello := remote.Hello{Incarnation: uint64(incarnation), Boot: bootID()}
	if inContainer() {
		hello.Boot = machineBoot()
	}
	if r.n, err = remote.NewNode(hello); err != nil {
		return nil, err
	}
	if inContainer() {
		r.n.InContainer()
	}
	r.ctx, r.stop = context.WithCancelCause(ctx)
	r.timer = time.AfterFunc(time.Hour, func() { r.step(func(membership.Instant) {}) })
	return r, nil
}

func (r *remoteNode) identity() remoteIdentity {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.id
}

// Run works until the node has left or was fenced, or until it is stopped.
func (r *remoteNode) Run() error {
	seal, err := r.p.client.SealKey(r.ctx)
	if err != nil {
		r.stop(fmt.Errorf("runner: %w", err))
	}
	r.step(func(membership.Instant) { r.seal = seal })
	r.stop(r.serve())
	r.step(func(membership.Instant) {}) // no step begins a goroutine after this one
	r.timer.Stop()
	r.group.Wait()
	return context.Cause(r.ctx)
}

// listen waits for an address that the machine does not have yet, as at boot.
func (r *remoteNode) listen() (net.Listener, error) {
	if inContainer() {
		return bundle.Listen()
	}
	watch := watchAddresses(r.p.log)
	defer watch.close()
	for said := false; ; said = true {
		l, err := (&net.ListenConfig{}).Listen(r.ctx, "tcp", r.identity().Listen)
		if err == nil {
			return l, nil
		}
		if !errors.Is(err, syscall.EADDRNOTAVAIL) {
			return nil, &ConfigError{portError(err)}
		}
		if !said {
			r.p.log.Warn("network settings", "error", portError(err))
		}
		if !watch.wait(r.ctx, time.After(listenAgain)) {
			return nil, r.ctx.Err()
		}
	}
}

func (r *remoteNode) serve() error {
	l, err := r.listen()
	if err != nil {
		return err
	}
	defer func() { _ = l.Close() }()
	context.AfterFunc(r.ctx, func() { _ = l.Close() })
	r.p.log.Info("waiting for a member to connect", "address", l.Addr().String())
	places := make(chan struct{}, maxHandshakes)
	for r.ctx.Err() == nil {
		raw, err := l.Accept()
		if err != nil {
			time.Sleep(10 * time.Millisecond) // such as too many open files
			continue
		}
		select {
		case places <- struct{}{}:
		default:
			_ = raw.Close()
			continue
		}
		r.group.Go(func() {
			c, err := r.shake(raw)
			<-places
			if err == nil {
				r.talk(c)
			} else if from, _, _ := net.SplitHostPort(raw.RemoteAddr().String()); errors.Is(err, remotewire.ErrNoMember) &&
				r.p.refused.note("connection-refused", from, err.Error(), map[string]any{"address": from, "reason": err.Error()}) {
				r.p.log.Warn("connection refused", "remote", from, "reason", err)
			}
		})
	}
	return nil
}

func (r *remoteNode) shake(raw net.Conn) (*remotewire.Conn, error) {
	if inContainer() {
		return remotewire.Plain(raw), nil
	}
	return remotewire.Server(r.ctx, raw, r.certificate, func(key [32]byte) bool { return slices.Contains(r.identity().Members.Keys, key) })
}

// talk serves one stream until it ends.
func (r *remoteNode) talk(c *remotewire.Conn) {
	ctx, end := context.WithCancel(r.ctx)
	defer end()
	context.AfterFunc(ctx, func() { _ = c.Close() })
	s := &memberStream{conn: c, queue: make(chan *remotewire.Up, relayQueue)}
	var id remote.Stream
	r.step(func(membership.Instant) {
		r.opened++
		id, r.streams[r.opened] = r.opened, s
		r.n.Opened(id)
	})
	r.group.Go(func() {
		defer end()
		for {
			select {
			case <-ctx.Done():
				return
			case m := <-s.queue:
				if c.Send(m) != nil {
					return
				}
			}
		}
	})
	for {
		var m remotewire.Down
		if c.Receive(&m, remotewire.MaxDown) != nil {
			break
		}
		r.received(id, s, &m)
	}
	if r.tools.closed(s) {
		r.p.log.Info("a member has disconnected", "from", c.RemoteAddr().String())
	}
	r.step(func(membership.Instant) {
		delete(r.streams, id)
		r.n.Closed(id)
	})
}

func (r *remoteNode) received(id remote.Stream, s *memberStream, m *remotewire.Down) {
	switch {
	case m.Answer != nil:
		r.tools.answered(m.Number, m.Answer)
	case m.Members != nil && !inContainer():
		r.takeMembers(m.Members)
	case m.Message != nil:
		if m.Message.HeartbeatMS > 0 {
			r.p.log.Info("a member has connected", "from", s.conn.RemoteAddr().String())
			r.tools.connected(s)
		} else if m.Message.Released {
			r.tools.expect(false)
		}
		r.step(func(now membership.Instant) { r.n.Received(now, time.Now(), id, m.Message) })
	}
}

// takeMembers keeps a newer list of the members' keys, and ends the streams of those that are not on it.
func (r *remoteNode) takeMembers(list *remotewire.Members) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if list.Index <= r.id.Members.Index || slices.Equal(list.Keys, r.id.Members.Keys) {
		return
	}
	r.id.Members = *list
	for _, s := range r.streams {
		if !slices.Contains(list.Keys, s.conn.Peer) {
			_ = s.conn.SetDeadline(time.Now())
		}
	}
	r.group.Go(func() { // a slow disk must not hold up heartbeats
		r.p.setup.Lock()
		defer r.p.setup.Unlock()
		if id := r.identity(); r.ctx.Err() == nil {
			if err := r.p.paths.saveRemote(&id, nil); err != nil {
				r.p.log.Error("the keys of the members are not kept for the next start", "error", err)
			}
		}
	})
}

// step gives the state machine an input, and carries out what comes of it.
func (r *remoteNode) step(input func(now membership.Instant)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := membership.Instant(time.Since(r.began))
	input(now)
	for again := r.ctx.Err() == nil; again; {
		again = r.output(now, r.n.Ready(now, time.Now()))
	}
	r.timer.Reset(r.n.NextTick().Sub(now))
}

// output reports whether it has given the state machine another input.
func (r *remoteNode) output(now membership.Instant, out remote.NodeOutput) (again bool) {
	client := r.p.client
	for i := range out.Messages {
		m := &remotewire.Up{Message: &out.Messages[i].Body}
		if m.Message.Hello != nil {
			m.Seal = r.seal
		}
		r.streams[out.Messages[i].Stream].send(m)
	}
	var errs []error
	for _, id := range out.Cancel {
		errs = append(errs, client.Cancel(id))
	}
	for _, id := range out.Ack {
		errs = append(errs, client.Ack(id))
	}
	if err := errors.Join(errs...); err != nil {
		r.p.log.Debug("runner", "error", err)
	}
	for _, req := range out.Start {
		if err := client.Start(req); err != nil {
			r.n.RunFinished(now, time.Now(), agents.Refused(req, agents.StatusError, agents.RCGeneric, err.Error()))
			again = true
		}
	}
	if out.PingRunner {
		r.group.Go(func() {
			client.Sync(r.ctx)
			r.step(func(membership.Instant) { r.n.RunnerAnswered() })
		})
	}
	if out.Fenced {
		r.stop(node.ErrFenced)
	} else if out.Left {
		r.stop(errLeft)
	}
	return again
}

func (r *remoteNode) onHello(list []runner.RunInfo, active []runner.ActiveInfo) {
	if len(active) > 0 {
		r.tools.expect(true)
	}
	r.step(func(now membership.Instant) { r.n.Adopt(now, adoptable(list), len(active) > 0) })
}

func (r *remoteNode) onResult(result agents.Result) {
	r.step(func(now membership.Instant) { r.n.RunFinished(now, time.Now(), result) })
}

func (r *remoteNode) leave() {
	r.p.log.Info("stopping in order: resources move to other nodes first")
	r.step(func(membership.Instant) { r.n.Leave() })
}

// errReplaced ends a remote node whose machine has joined anew.
var errReplaced = errors.New("this machine has joined anew")

// startRemote makes the process a remote node. ended gets the error with which the process is to end.
func (p *process) startRemote(ctx context.Context, group *sync.WaitGroup, ended chan<- error) error {
	r, err := openRemoteNode(ctx, p)
	if err != nil {
		return err
	}
	p.adopt(r)
	group.Go(func() {
		if err := r.Run(); !errors.Is(err, errReplaced) {
			ended <- err
		}
	})
	return nil
}

func (p *process) currentRemote() *remoteNode {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, _ := p.part.(*remoteNode)
	return r
}

// stopRemote ends the remote node, if the process is one. The caller holds setup.
func (p *process) stopRemote() {
	if r := p.currentRemote(); r != nil {
		r.stop(errReplaced)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.part, p.runs, p.active = nil, nil, nil
	}
}
