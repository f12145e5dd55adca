package server

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/client/remote"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport"
	"github.com/quorate/quorate/transport/keyring"
)

// afar is a server for other machines in front of a real state, with its CA.
type afar struct {
	*fixture
	ca      *keyring.CA
	address string

	mu   sync.Mutex // guards the state of the fixture
	wake chan struct{}
}

func newAfar(t *testing.T) *afar {
	t.Helper()
	a := &afar{fixture: newFixture(t), wake: make(chan struct{})}
	cluster, err := transport.NewClusterID(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if a.ca, err = keyring.NewCA(cluster, time.Now(), rand.Reader); err != nil {
		t.Fatal(err)
	}
	key, err := keyring.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	shown, err := a.ca.IssueServer(keyring.Issue{Node: 1, Key: &key.PublicKey, Now: time.Now()}, []netip.Addr{netip.MustParseAddr("127.0.0.1")}, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	now := func() (*command.State, chan struct{}) {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.state, a.wake
	}
	a.backend.onState = func(context.Context, bool) (*command.State, error) { st, _ := now(); return st, nil }
	a.backend.onWait = func(ctx context.Context, after uint64) (*command.State, error) {
		for {
			st, wake := now()
			if st.Index > after {
				return st, nil
			}
			select {
			case <-wake:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	}
	a.backend.onEvents = func(ctx context.Context, c Cursor) ([]EncodedEvent, Cursor, error) {
		if c.Place == 0 {
			return EncodeEvents([]api.Event{{Index: 1, Kind: api.EventNode, Text: "first"}}), Cursor{Index: 1, Place: 1, Follows: true}, nil
		}
		<-ctx.Done()
		return nil, c, ctx.Err()
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a.address = l.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		done <- a.s.RunRemote(ctx, l, Remote{Cluster: cluster, CAs: func() []*x509.Certificate {
			cas, err := keyring.ParseCAs([][]byte{a.ca.Certificate()})
			if err != nil {
				t.Error(err)
			}
			return cas
		}, Certificate: func() (*tls.Certificate, error) {
			return &tls.Certificate{Certificate: [][]byte{shown}, PrivateKey: key}, nil
		}})
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("RunRemote() = %v", err)
		}
	})
	return a
}

func (a *afar) change(e *command.Entry) {
	a.t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, out := a.apply(e); out.Err != nil {
		a.t.Fatal(out.Err)
	}
	close(a.wake)
	a.wake = make(chan struct{})
}

// client is one with a certificate for the name, which lasts so long and is on the cluster's list or not.
func (a *afar) client(name string, life time.Duration, listed bool) *client.Client {
	a.t.Helper()
	key, err := keyring.GenerateKey(rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	der, err := a.ca.IssueAccess(keyring.AccessIssue{Name: name, Key: &key.PublicKey, Now: time.Now(), Validity: life}, rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	if listed {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			a.t.Fatal(err)
		}
		hash, err := keyring.HashKey(&key.PublicKey)
		if err != nil {
			a.t.Fatal(err)
		}
		a.change(&command.Entry{Kind: command.KindAccessAdd, AccessAdd: &command.Access{ID: keyring.SerialText(cert), Name: name, Key: hash[:], Expires: cert.NotAfter.Unix()}})
	}
	text, err := (&keyring.Bundle{Key: key, Certificate: der, CAs: [][]byte{a.ca.Certificate()}}).Encode()
	if err != nil {
		a.t.Fatal(err)
	}
	file := filepath.Join(a.t.TempDir(), "access.pem")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		a.t.Fatal(err)
	}
	c, err := remote.New(a.address, file)
	if err != nil {
		a.t.Fatal(err)
	}
	return c
}

// The name in a certificate has the roles that it has on the nodes, and is never root; a certificate that is not on the list does not let in.
func TestRemote(t *testing.T) {
	a := newAfar(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	op := a.client("u-operator", time.Hour, true)
	access, err := op.Access(ctx, "", "resource:stop", "web")
	if err != nil || !access.Answer.Allowed || access.All || !strings.HasPrefix(access.Who, "u-operator (certificate:") {
		t.Fatalf("Access() = %+v, %v", access, err)
	}
	if _, err := op.Certificates(ctx); err == nil || !strings.Contains(err.Error(), "acl:read") {
		t.Errorf("an operator lists certificates: %v", err)
	}
	refused := func(c *client.Client, want string) {
		t.Helper()
		_, err := c.Nodes(ctx)
		var no *client.Error
		if !errors.As(err, &no) || no.Reply.Code != api.CodeDenied || !strings.Contains(err.Error(), want) {
			t.Errorf("Nodes() = %v, want a refusal with %q", err, want)
		}
	}
	refused(a.client("u-admin", time.Hour, false), "revoked")
	refused(a.client("u-nobody", time.Hour, true), "status:read")
	u := &a.s.connections
	u.mu.Lock()
	defer u.mu.Unlock()
	if n := u.users["uid:0"]; n != 0 {
		t.Errorf("%d connections count as root's", n)
	}
}

// What is open with a certificate ends when that is revoked, or expires; nothing has to be sent for it.
func TestRemote_Revoked(t *testing.T) {
	a := newAfar(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	follow := func(c *client.Client) (began, ended chan error) {
		began, ended = make(chan error, 1), make(chan error, 1)
		go func() {
			ended <- c.Events(ctx, client.EventFilter{}, func(api.Event) error { began <- nil; return nil })
		}()
		return began, ended
	}
	joe, other := a.client("u-reader", time.Hour, true), a.client("u-monitor", time.Hour, true)
	began, ended := follow(joe)
	<-began
	stays, gone := follow(other)
	<-stays
	a.change(&command.Entry{Kind: command.KindAccessDrop, AccessDrop: &command.AccessDrop{Of: "u-reader"}})
	if err := <-ended; err == nil || ctx.Err() != nil {
		t.Errorf("the stream of who was revoked: %v", err)
	}
	if _, err := joe.Nodes(ctx); err == nil || !strings.Contains(err.Error(), "revoked") {
		t.Errorf("a new request: %v", err)
	}
	select {
	case err := <-gone:
		t.Errorf("the stream of another one ended: %v", err)
	default:
	}
	short := a.client("u-operator", 2*time.Second, true)
	began, ended = follow(short)
	<-began
	if err := <-ended; err == nil || ctx.Err() != nil {
		t.Errorf("the stream with an expired certificate: %v", err)
	}
}

// Who has not shown a certificate keeps nobody out.
func TestRemote_Silent(t *testing.T) {
	a := newAfar(t)
	for range 2 * maxFromAddress {
		c, err := net.Dial("tcp", a.address)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	if held := a.s.connections.held(); held != 0 {
		t.Errorf("%d connections are held by who has said nothing", held)
	}
	if _, err := a.s.identityOf("root"); err != nil {
		t.Skip(err)
	}
	if (&acl.Policy{Admins: []uint32{0, acl.NoUID}}).Admin(acl.Identity{UID: acl.NoUID, Certificate: "1", User: "root"}) {
		t.Error("a client on another machine is root")
	}
}
