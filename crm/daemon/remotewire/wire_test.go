package remotewire

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/transport/keyring"
)

type party struct {
	certificate tls.Certificate
	key         []byte
}

func newParty(t *testing.T) party {
	t.Helper()
	key, err := keyring.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := Certificate("x", key)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	return party{certificate, der}
}

// greet has a node that knows one member greet a caller, and returns the errors of both.
func greet(t *testing.T, node, member, caller party, expected []byte) (atCaller, atNode error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	served := make(chan error, 1)
	go func() {
		raw, err := l.Accept()
		if err != nil {
			served <- err
			return
		}
		defer func() { _ = raw.Close() }()
		c, err := Server(t.Context(), raw, node.certificate, func(key [32]byte) bool { return key == sha256.Sum256(member.key) })
		if err == nil {
			err = c.Send(&Up{Message: &remote.FromNode{Hello: &remote.Hello{Incarnation: 5}}})
		}
		served <- err
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = raw.Close() }()
	c, err := Client(t.Context(), raw, caller.certificate, expected)
	if err == nil {
		var m Up
		if err = c.Receive(&m, MaxUp); err == nil && m.Message.Hello.Incarnation != 5 {
			t.Errorf("the hello is %+v", m.Message.Hello)
		}
	}
	return err, <-served
}

func TestEachSideKnowsTheOtherByItsKey(t *testing.T) {
	t.Parallel()
	node, member, stranger := newParty(t), newParty(t), newParty(t)
	if atCaller, atNode := greet(t, node, member, member, node.key); atCaller != nil || atNode != nil {
		t.Errorf("a member and its node: %v, %v", atCaller, atNode)
	}
	if atCaller, atNode := greet(t, node, member, stranger, node.key); atCaller == nil || !errors.Is(atNode, ErrNoMember) {
		t.Errorf("a stranger calls: %v, %v", atCaller, atNode)
	}
	if atCaller, _ := greet(t, stranger, member, member, node.key); !errors.Is(atCaller, ErrOtherNode) {
		t.Errorf("a stranger answers: %v", atCaller)
	}
}

// recorded is a connection that has been sent some bytes.
type recorded struct {
	net.Conn
	data *bytes.Reader
}

func (r recorded) Read(p []byte) (int, error) { return r.data.Read(p) }

func FuzzReceive(f *testing.F) {
	f.Add([]byte{0, 0, 0, 3, 0xa1, 1, 0xa0})
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		err := Plain(recorded{data: bytes.NewReader(data)}).Receive(&Up{}, MaxUp)
		if len(data) >= 4 && data[0] > 0 && (err == nil || !strings.Contains(err.Error(), "the limit is")) {
			t.Errorf("a message of more than 16 MiB: %v", err)
		}
	})
}
