package stream

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/membership"
)

// dialer keeps the connection to a peer on one link.
type dialer struct {
	cancel context.CancelFunc
	local  netip.Addr
	remote netip.AddrPort
	renew  chan struct{}
	knock  chan struct{} // the peer shows that it is there: the next dial waits no longer
}

// startDials starts, stops and changes the dialers of a peer as its addresses and the local links say. The caller holds mu.
func (e *Endpoint) startDials(p *peer) {
	if e.ctx == nil || e.stopped || p.gone {
		return
	}
	if p.node < e.cfg.Node {
		for i, l := range e.listeners {
			link, spec := membership.LinkID(i), p.spec
			if l == nil || !spec.Addresses[i].IsValid() || p.knocked.Has(link) {
				continue
			}
			p.knocked = p.knocked.With(link)
			e.spawn(func(ctx context.Context) {
				if s, err := e.connect(ctx, spec, link, l.ip, purposeMain, nil); err == nil { // the peer refuses, and dials
					s.close()
				}
			})
		}
		return
	}
	for i := range p.dials {
		var local netip.Addr
		if l := e.listeners[i]; l != nil {
			local = l.ip
		}
		remote := p.spec.Addresses[i]
		want := local.IsValid() && remote.IsValid()
		if d := p.dials[i]; d != nil {
			if want && d.local == local && d.remote == remote {
				continue
			}
			d.cancel()
			p.dials[i] = nil
		}
		if !want {
			continue
		}
		ctx, cancel := context.WithCancel(e.ctx)
		d := &dialer{cancel: cancel, local: local, remote: remote, renew: make(chan struct{}, 1), knock: make(chan struct{}, 1)}
		p.dials[i] = d
		e.spawn(func(context.Context) {
			defer cancel()
			e.dialLoop(ctx, d, p, membership.LinkID(i))
		})
	}
}

// sleep waits; it reports false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

func (e *Endpoint) dialLoop(ctx context.Context, d *dialer, p *peer, link membership.LinkID) {
	pause := minPause
	for {
		c, err := e.dial(ctx, d, p, link, d.knock)
		if ctx.Err() != nil {
			if c != nil {
				c.fail(ErrRemoved)
				<-c.ended
			}
			return
		}
		if err == nil {
			began := time.Now()
			c = e.keep(ctx, d, p, link, c)
			<-c.ended
			if time.Since(began) > maxPause {
				pause = minPause
			}
		} else if !errors.Is(err, context.Canceled) {
			e.report(Report{Link: link, Remote: d.remote, Node: p.node, Err: err})
		}
		// Half of the pause is by chance, so that nodes which lost a peer together do not dial it together.
		t := time.NewTimer(pause/2 + time.Duration(e.cfg.Jitter()*float64(pause/2)))
		select {
		case <-t.C:
			pause = min(time.Duration(float64(pause)*pauseGrowth), maxPause)
		case <-d.knock:
			pause = minPause
		case <-ctx.Done():
			return
		}
	}
}

// keep waits until the connection on a link has ended, or was replaced by a renewed one which has ended. It returns the last one.
func (e *Endpoint) keep(ctx context.Context, d *dialer, p *peer, link membership.LinkID, c *conn) *conn {
	for {
		select {
		case <-c.ended:
			return c
		case <-ctx.Done():
			if !c.dismissed() { // else it ends by itself, after it was told why
				c.fail(ErrRemoved)
			}
			return c
		case <-d.renew:
			next, err := e.dial(ctx, d, p, link, nil)
			if err != nil {
				e.report(Report{Link: link, Remote: d.remote, Node: p.node, Err: fmt.Errorf("renew the connection: %w", err)})
				continue
			}
			c = next
		}
	}
}

// dial makes a connection, registers it and starts to serve it.
func (e *Endpoint) dial(ctx context.Context, d *dialer, p *peer, link membership.LinkID, knock chan struct{}) (*conn, error) {
	e.mu.Lock()
	spec := p.spec
	e.mu.Unlock()
	spec.Addresses[link] = d.remote
	s, err := e.connect(ctx, spec, link, d.local, purposeMain, knock)
	if err != nil {
		return nil, err
	}
	c := e.newConn(p, link, s)
	err = e.displace(c)
	if err == nil {
		err = e.register(c)
	}
	if err != nil {
		s.tell(err)
		s.close()
		return nil, err
	}
	e.announce(c)
	e.mu.Lock()
	started := e.spawn(func(context.Context) { c.serve() })
	e.mu.Unlock()
	if !started {
		c.fail(ErrStopped)
		e.finish(c)
	}
	return c, nil
}

// reach makes a TCP connection. It gives up when the peer knocks, and leaves the knock for the next dial: what was sent to a machine without
// power is sent again only after a second or more (RFC 6298, 2.1). A nil knock never comes.
func (e *Endpoint) reach(ctx context.Context, local netip.Addr, remote netip.AddrPort, knock chan struct{}) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		if !sleep(ctx, minPause) { // a peer that is near has answered by then
			return
		}
		select {
		case <-knock:
			signal(knock)
			cancel()
		case <-ctx.Done():
		}
	})
	return e.cfg.Dial(ctx, local, remote)
}

// signal leaves one signal in c, unless there is one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Ask has a peer say what it thinks of this node, on the first link on which it answers. It is for a node that nobody dials: the answer to one that is
// still a peer is that it is not to dial (RefusedDirection), and the peer dials at once. A node that begins to listen on a link does the same there.
// A former peer can be asked, too; if it runs, the error is that of Config.Verify.
func (e *Endpoint) Ask(ctx context.Context, node membership.NodeID) error {
	e.mu.Lock()
	var spec Peer
	if p := e.peers[node]; p != nil {
		spec = p.spec
	} else if at := slices.IndexFunc(e.former, func(p Peer) bool { return p.Node == node }); at >= 0 {
		spec = e.former[at]
	} else {
		e.mu.Unlock()
		return fmt.Errorf("%w: node %d", ErrNoPeer, node)
	}
	var locals [membership.MaxLinks]netip.Addr
	for i, l := range e.listeners {
		if l != nil {
			locals[i] = l.ip
		}
	}
	e.mu.Unlock()
	var errs []error
	moved := locals == [membership.MaxLinks]netip.Addr{} // the machine has none of its addresses: it asks from any
	for i, local := range locals {
		if !local.IsValid() && !moved || !spec.Addresses[i].IsValid() {
			continue
		}
		s, err := e.connect(ctx, spec, membership.LinkID(i), local, purposeMain, nil)
		if err == nil {
			s.close()
			return nil
		}
		var refused *RefusedError
		if errors.As(err, &refused) && refused.ByPeer {
			return err
		}
		errs = append(errs, err)
	}
	if len(errs) == 0 {
		return fmt.Errorf("%w: there is no link to node %d", ErrNotConnected, node)
	}
	return errors.Join(errs...)
}

// knocked has a peer dialled at once on all links.
func (e *Endpoint) knocked(p *peer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, d := range p.dials {
		if d != nil {
			signal(d.knock)
		}
	}
}

// Renew makes new connections to a peer in place of those that are up, with new keys, without a gap. Only the side that dials can do it; on the
// other it does nothing, with an error.
func (e *Endpoint) Renew(node membership.NodeID) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	p := e.peers[node]
	if p == nil {
		return fmt.Errorf("renew connections: %w: node %d", ErrNoPeer, node)
	}
	if node < e.cfg.Node {
		return fmt.Errorf("renew connections: node %d dials node %d, so it must renew them", node, e.cfg.Node)
	}
	for _, d := range p.dials {
		if d != nil {
			signal(d.renew)
		}
	}
	return nil
}
