package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport"
	"github.com/quorate/quorate/transport/keyring"
)

// Bounds of connections from other machines that have not said yet who they are.
const (
	handshakeTime  = 5 * time.Second
	maxHandshakes  = 256
	maxFromAddress = 16 // of one address
)

// Remote is what the server needs to serve other machines.
type Remote struct {
	Cluster transport.ClusterID
	CAs     func() []*x509.Certificate
	// Certificate is what this node shows.
	Certificate func() (*tls.Certificate, error)
}

// RunRemote serves clients on other machines until ctx ends. Who they are says their certificate, which must be signed by the cluster's CA and
// be on the cluster's list; when it is taken off, or expires, their connections end at once.
func (s *Server) RunRemote(ctx context.Context, l net.Listener, r Remote) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rl := &remoteListener{Listener: l, s: s, r: r, accepted: make(chan *limitedConn), done: ctx.Done(), open: map[*limitedConn]keyring.Access{},
		handshakes: usage{perUser: maxFromAddress, all: maxHandshakes}}
	rl.tls = &tls.Config{
		MinVersion:             tls.VersionTLS13,
		ClientAuth:             tls.RequireAnyClientCert, // shake checks it, and answers in the protocol's own form
		SessionTicketsDisabled: true,
		NextProtos:             []string{"http/1.1"},
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return r.Certificate() },
	}
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	defer l.Close()
	group.Go(func() { rl.accept(ctx) })
	group.Go(func() { rl.revoke(ctx) })
	return s.serve(ctx, rl)
}

// remoteListener returns connections whose client has shown a certificate that lets in.
type remoteListener struct {
	net.Listener
	s        *Server
	r        Remote
	tls      *tls.Config
	accepted chan *limitedConn
	done     <-chan struct{}
	failed   error // why accept ended; written before accepted is closed

	handshakes usage // by address
	refused    refusals

	mu   sync.Mutex // guards what follows
	open map[*limitedConn]keyring.Access
}

// Accept implements net.Listener.
func (l *remoteListener) Accept() (net.Conn, error) {
	select {
	case c, ok := <-l.accepted:
		if !ok {
			return nil, l.failed
		}
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *remoteListener) accept(ctx context.Context) {
	defer close(l.accepted)
	var hands sync.WaitGroup
	defer hands.Wait()
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			var temporary interface{ Temporary() bool }
			if errors.As(err, &temporary) && temporary.Temporary() && ctx.Err() == nil { // such as too many open files
				select {
				case <-ctx.Done():
				case <-time.After(100 * time.Millisecond):
				}
				continue
			}
			l.failed = err
			return
		}
		from, _, _ := net.SplitHostPort(c.RemoteAddr().String())
		if !l.handshakes.take(from, false) {
			c.Close()
			continue
		}
		hands.Go(func() {
			defer l.handshakes.free(from, false)
			l.shake(ctx, c)
		})
	}
}

// shake finds out who the client is, and hands him on or closes the connection.
func (l *remoteListener) shake(ctx context.Context, raw net.Conn) {
	t := tls.Server(raw, l.tls)
	hand, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	if err := t.HandshakeContext(hand); err != nil {
		l.s.cfg.Logger.Debug("client on another machine", "from", raw.RemoteAddr().String(), "error", err)
		raw.Close()
		return
	}
	c := &limitedConn{Conn: t}
	who, err := l.identify(ctx, t.ConnectionState())
	c.id = acl.Identity{UID: acl.NoUID, GID: acl.NoUID, User: who.Name, Certificate: who.Serial}
	c.id.Address, _, _ = net.SplitHostPort(raw.RemoteAddr().String())
	if err != nil {
		l.s.shutOut(c.id, err)
		l.refuse(t, err)
		return
	}
	if !l.s.connections.take(holder(c.id), false) {
		l.refused.tell(t, busy)
		return
	}
	expiry := time.AfterFunc(time.Until(who.Expires), func() { cut(c) })
	c.release = func() {
		expiry.Stop()
		l.s.connections.free(holder(c.id), false)
		l.mu.Lock()
		delete(l.open, c)
		l.mu.Unlock()
	}
	l.mu.Lock()
	l.open[c] = who
	l.mu.Unlock()
	// Asked once it is among the open ones: a revocation either shows here, or ends it there.
	if l.admitted(ctx, who) != nil {
		c.Close()
		return
	}
	select {
	case l.accepted <- c:
	case <-ctx.Done():
		c.Close()
	}
}

// refuse tells a client why his certificate does not let him in.
func (l *remoteListener) refuse(c net.Conn, err error) {
	l.s.cfg.Logger.Warn("client on another machine is refused", "from", c.RemoteAddr().String(), "error", err)
	l.refused.tell(c, finalAnswer(http.StatusForbidden, refusal(err)))
}

// shutOut has it recorded that a certificate did not let a client in. Of one that is not the cluster's, or has expired, only the address is known.
func (s *Server) shutOut(id acl.Identity, why error) {
	id.Certificate = cmp.Or(id.Certificate, "invalid")
	_ = s.denied(&acl.DeniedError{Identity: id, Verb: "login", Detail: why.Error()}, "") // the client is told by the caller
}

func refusal(err error) api.Error {
	return api.Error{Code: api.CodeDenied, Message: "your certificate does not let you in: " + err.Error(), Hint: "have a new one made with \"crm access issue\" on a node"}
}

// revoked reports whether a client comes with a certificate that is not on the cluster's list any more.
func (s *Server) revoked(ctx context.Context, id acl.Identity) bool {
	if id.Certificate == "" {
		return false
	}
	st, err := s.cfg.Backend.State(ctx, false)
	return err == nil && st != nil && !slices.ContainsFunc(st.Access, func(a command.Access) bool { return a.ID == id.Certificate })
}

// identify says whose certificate was shown.
func (l *remoteListener) identify(ctx context.Context, st tls.ConnectionState) (keyring.Access, error) {
	var chain [][]byte
	for _, cert := range st.PeerCertificates {
		chain = append(chain, cert.Raw)
	}
	who, err := keyring.VerifyAccess(l.r.Cluster, l.r.CAs(), chain, time.Now())
	if err != nil {
		return who, err
	}
	return who, l.admitted(ctx, who)
}

var errRevoked = errors.New("it was revoked")

func (l *remoteListener) admitted(ctx context.Context, who keyring.Access) error {
	st, err := l.s.cfg.Backend.State(ctx, false)
	if err == nil && !st.Admits(who.Serial, who.Name, who.Key[:]) {
		err = errRevoked
	}
	return err
}

// revoke ends the connections of clients whose certificate is not on the cluster's list any more.
func (l *remoteListener) revoke(ctx context.Context) {
	var list []command.Access
	index := uint64(0)
	for {
		st, err := l.s.cfg.Backend.Wait(ctx, index)
		if err != nil {
			return // the node ends
		}
		index = st.Index
		if len(st.Access) == len(list) && (len(list) == 0 || &st.Access[0] == &list[0]) {
			continue // states share what did not change
		}
		list = st.Access
		l.mu.Lock()
		var gone []*limitedConn
		for c, who := range l.open {
			if !st.Admits(who.Serial, who.Name, who.Key[:]) {
				gone = append(gone, c)
			}
		}
		l.mu.Unlock()
		for _, c := range gone {
			cut(c)
		}
	}
}

// cut ends a connection without a goodbye, for which a client that does not read would have to be waited.
func cut(c *limitedConn) {
	if t, ok := c.Conn.(*tls.Conn); ok {
		t.NetConn().Close()
	}
	c.Close()
}
