package daemon

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/daemon/remotewire"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const (
	// relayQueue bounds the messages that wait for one remote node. A stream that has more is ended, and the next one gets what is pending then.
	relayQueue = 256
	// relayRequests bounds the requests of one remote node that are answered at a time.
	relayRequests = 32
)

// relay carries out what the node wants done with its streams to remote nodes.
type relay struct {
	d       *instance
	server  *server.Server
	ctx     context.Context
	group   sync.WaitGroup
	streams map[remote.Stream]*relayStream // belongs to the loop's goroutine, as members does
	members *remotewire.Members
}

// relayStream is one stream, with a goroutine that dials and writes and one that reads.
type relayStream struct {
	id     remote.Stream
	target remote.Target
	queue  chan *remotewire.Down // nil ends it
	end    context.CancelCauseFunc
	serves bool // it is a connection, and not an attempt or a probe; belongs to the loop's goroutine
}

// queryNotice carries a question about a remote node, or its answer.
type queryNotice struct {
	Kind  peer.Kind    `cbor:"1,keyasint"`
	Query remote.Query `cbor:"2,keyasint"`
}

func newRelay(d *instance) *relay {
	r := &relay{d: d, streams: map[remote.Stream]*relayStream{}}
	d.loop.onRemote = r.output
	peer.Handle(d.peers, peer.MaxNotice, func(_ context.Context, from membership.NodeID, m *queryNotice) {
		d.loop.post(func() { d.loop.n.RemoteQuery(d.loop.now(), time.Now(), from, m.Query) })
	}, peer.KindRemoteQuery)
	return r
}

// output runs on the loop's goroutine, and does not block.
func (r *relay) output(out *node.Output) {
	if out.MembersChanged && r.members != nil {
		r.renewMembers()
	}
	for _, c := range out.Remote {
		switch s := r.streams[c.Stream]; {
		case c.Dial != nil:
			r.dial(c.Stream, *c.Dial)
		case s == nil:
		case c.Close && !s.serves:
			delete(r.streams, c.Stream)
			s.end(nil)
		case c.Close:
			delete(r.streams, c.Stream)
			s.send(nil)
		default:
			if !s.serves {
				r.renewMembers()
				s.send(&remotewire.Down{Members: r.members})
			}
			s.serves = true
			s.send(&remotewire.Down{Message: c.Send})
		}
	}
	for _, q := range out.RemoteQueries {
		if err := r.d.peers.Notify(q.To, &queryNotice{peer.KindRemoteQuery, q.Query}); err != nil {
			r.d.log.Debug("question about a remote node", "peer", int(q.To), "error", err)
		}
	}
}

// memberKeys lists the keys by which a remote node knows the members.
func memberKeys(s *command.State) *remotewire.Members {
	list := &remotewire.Members{Index: s.Index}
	for i := range s.Members {
		if m := &s.Members[i]; !m.Removed {
			list.Keys = append(list.Keys, sha256.Sum256(m.Key))
		}
	}
	return list
}

// renewMembers tells the connected nodes when the members or their keys are others.
func (r *relay) renewMembers() {
	now := memberKeys(r.d.loop.n.State())
	if r.members != nil && slices.Equal(now.Keys, r.members.Keys) {
		return
	}
	r.members = now
	for _, s := range r.streams {
		if s.serves {
			s.send(&remotewire.Down{Members: now})
		}
	}
}

func (s *relayStream) send(m *remotewire.Down) {
	select {
	case s.queue <- m:
	default:
		s.end(errors.New("it does not read what it is sent"))
	}
}

func (r *relay) dial(id remote.Stream, target remote.Target) {
	ctx, end := context.WithCancelCause(r.ctx)
	s := &relayStream{id: id, target: target, queue: make(chan *remotewire.Down, relayQueue), end: end}
	r.streams[id] = s
	known := r.d.loop.n.State().Remote(target.Node)
	r.group.Go(func() {
		end(r.run(ctx, s, known))
		l := r.d.loop
		l.post(func() {
			delete(r.streams, id)
			l.n.RemoteClosed(l.now(), time.Now(), id, streamProblem(context.Cause(ctx)))
		})
	})
}

// streamProblem says why a stream has ended, without the addresses that the relay names itself.
func streamProblem(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		if op.Op == "remote error" {
			return "it does not take this node for a member: let it join again (" + op.Err.Error() + ")"
		}
		err = op.Err
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return "it has closed the connection"
	}
	return strings.TrimPrefix(err.Error(), "connect: ")
}

func (r *relay) connect(ctx context.Context, target remote.Target, known *command.RemoteNode) (*remotewire.Conn, error) {
	if target.Container {
		return r.d.paths.dialContainer(ctx, target.Node)
	}
	if known == nil {
		return nil, errors.New(command.NotJoined(target.Node))
	}
	raw, err := (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(strings.Trim(target.Host, "[]"), target.Port))
	if err != nil {
		return nil, err
	}
	r.d.net.mu.Lock()
	own := r.d.net.shown.Client
	r.d.net.mu.Unlock()
	return remotewire.Client(ctx, raw, own, known.Node.Key)
}

// run makes a stream and writes to it until it ends.
func (r *relay) run(ctx context.Context, s *relayStream, known *command.RemoteNode) error {
	c, err := r.connect(ctx, s.target, known)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = c.Close() }) // which ends the reader
	var hello remotewire.Up
	if err := c.Receive(&hello, remotewire.MaxUp); err != nil {
		return err
	}
	r.received(s, hello.Message)
	r.group.Go(func() { s.end(r.read(ctx, s, c)) })
	for {
		select {
		case <-ctx.Done():
			return nil
		case m := <-s.queue:
			if m == nil {
				return nil
			}
			if err := r.seal(ctx, m.Message, hello.Seal); err != nil {
				return err
			}
			if err := c.Send(m); err != nil {
				return err
			}
		}
	}
}

func (r *relay) received(s *relayStream, m *remote.FromNode) {
	if l := r.d.loop; m != nil {
		l.post(func() { l.n.RemoteReceived(l.now(), time.Now(), s.id, m) })
	}
}

func (r *relay) read(ctx context.Context, s *relayStream, c *remotewire.Conn) error {
	places := make(chan struct{}, relayRequests)
	for {
		var m remotewire.Up
		if err := c.Receive(&m, remotewire.MaxUp); err != nil {
			return err
		}
		r.received(s, m.Message)
		if m.Request == nil {
			continue
		}
		select {
		case places <- struct{}{}:
		default:
			return fmt.Errorf("it has more than %d requests under way", relayRequests)
		}
		r.group.Go(func() {
			answer := r.server.Answer(ctx, s.target.Node, m.Request)
			<-places
			s.send(&remotewire.Down{Number: m.Number, Answer: answer})
		})
	}
}

// seal adds the stored secrets that actions refer to, sealed to the runner of the remote node. A secret that was stored for some
// members only stays with them.
func (r *relay) seal(ctx context.Context, m *remote.ToNode, key []byte) error {
	if m == nil || len(m.Actions) == 0 {
		return nil
	}
	s, err := r.d.loop.State(ctx, false)
	if err != nil {
		return err
	}
	for i := range m.Actions {
		a := &m.Actions[i]
		for _, value := range a.Pending.Attributes {
			name, stored := strings.CutPrefix(value, runner.SecretPrefix+"store:")
			secret := s.Secret(name)
			if !stored || secret == nil || !secret.All {
				continue
			}
			if a.Sealed == nil {
				a.Sealed = map[string][]byte{}
			}
			if a.Sealed[name], err = r.d.client.Reseal(ctx, name, secret.For(r.d.name), key); err != nil {
				return fmt.Errorf("%s cannot pass on the secret %s: %w", r.d.name, name, err)
			}
		}
	}
	return nil
}
