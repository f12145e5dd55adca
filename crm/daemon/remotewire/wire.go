// Package remotewire carries the messages between a member and a remote node: over TLS 1.3, or for a container over a Unix socket.
//
// Each side knows the other by the SHA-256 of its public key, so names, dates and the certificate authority play no part. A member has
// the key of a remote node from the replicated state. A remote node has those of the members from its join, and gets each newer list from
// a member that is on the one before.
//
// A message is four bytes of length, big endian, and a Down or an Up in CBOR. Fields are only added.
package remotewire

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/crm/server"
)

// Limits of one message in bytes. A member sends whole states to the tools, and trusts a remote node with little.
const (
	MaxDown = 256 << 20
	MaxUp   = 4 << 20
)

const (
	protocol = "quorate-remote/1"
	// HandshakeTime bounds a handshake.
	HandshakeTime = 10 * time.Second
	// writeTime is how long the other side may take to read a message.
	writeTime = 30 * time.Second
)

// Down is a message of a member.
type Down struct {
	Message *remote.ToNode `cbor:"1,keyasint,omitempty"`
	Members *Members       `cbor:"2,keyasint,omitempty"`
	// Answer belongs to the request with the same number.
	Number uint64                `cbor:"3,keyasint,omitempty"`
	Answer *server.RelayedAnswer `cbor:"4,keyasint,omitempty"`
}

// Up is a message of a remote node.
type Up struct {
	Message *remote.FromNode `cbor:"1,keyasint,omitempty"`
	// Seal comes with the hello. It is the key to which stored secrets are sealed for the node's runner.
	Seal    []byte                 `cbor:"2,keyasint,omitempty"`
	Number  uint64                 `cbor:"3,keyasint,omitempty"`
	Request *server.RelayedRequest `cbor:"4,keyasint,omitempty"`
}

// Members has the hashes of the members' keys, as of an index of the log.
type Members struct {
	Index uint64     `cbor:"1,keyasint"`
	Keys  [][32]byte `cbor:"2,keyasint"`
}

// Conn is a connection. One goroutine may read while another one writes.
type Conn struct {
	net.Conn
	reader *bufio.Reader
	// Peer is the hash of the key that the other side has shown.
	Peer [32]byte
}

// Plain takes a connection that needs no TLS.
func Plain(c net.Conn) *Conn { return &Conn{Conn: c, reader: bufio.NewReader(c)} }

// Send writes a message.
func (c *Conn) Send(message any) error {
	data, err := cbor.Marshal(message)
	if err != nil {
		return err
	}
	if err := c.SetWriteDeadline(time.Now().Add(writeTime)); err != nil {
		return err
	}
	_, err = c.Write(append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(data)), uint32(len(data))), data...))
	return err
}

// Receive reads a message of at most limit bytes.
func (c *Conn) Receive(message any, limit uint32) error {
	var head [4]byte
	if _, err := io.ReadFull(c.reader, head[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > limit {
		return fmt.Errorf("a message has %d bytes, and the limit is %d", size, limit)
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(c.reader, data); err != nil {
		return err
	}
	return cbor.Unmarshal(data, message)
}

// Errors of a handshake.
var (
	ErrOtherNode = errors.New("it does not have the key with which the node has joined: is this its address, and was it installed anew?")
	ErrNoMember  = errors.New("its key is not that of a member")
)

// Client shakes hands as a member. key is the public key of the remote node, in DER.
func Client(ctx context.Context, raw net.Conn, own tls.Certificate, key []byte) (*Conn, error) {
	want := sha256.Sum256(key)
	config := &tls.Config{Certificates: []tls.Certificate{own}, InsecureSkipVerify: true} // VerifyConnection takes its place
	return shake(ctx, raw, config, tls.Client, func(shown [32]byte) error {
		if shown != want {
			return ErrOtherNode
		}
		return nil
	})
}

// Server shakes hands as a remote node.
func Server(ctx context.Context, raw net.Conn, own tls.Certificate, member func(key [32]byte) bool) (*Conn, error) {
	config := &tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.RequireAnyClientCert}
	return shake(ctx, raw, config, tls.Server, func(shown [32]byte) error {
		if !member(shown) {
			return ErrNoMember
		}
		return nil
	})
}

func shake(ctx context.Context, raw net.Conn, config *tls.Config, side func(net.Conn, *tls.Config) *tls.Conn, check func([32]byte) error) (*Conn, error) {
	var peer [32]byte
	config.MinVersion, config.NextProtos, config.SessionTicketsDisabled = tls.VersionTLS13, []string{protocol}, true
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 || s.NegotiatedProtocol != protocol {
			return errors.New("it is no node of Quorate")
		}
		peer = sha256.Sum256(s.PeerCertificates[0].RawSubjectPublicKeyInfo)
		return check(peer)
	}
	ctx, cancel := context.WithTimeout(ctx, HandshakeTime)
	defer cancel()
	secured := side(raw, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, ignoreClosed(raw.Close()))
	}
	c := Plain(secured)
	c.Peer = peer
	return c, nil
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Certificate makes the certificate in which a remote node shows its key.
func Certificate(name string, key *ecdsa.PrivateKey) (tls.Certificate, error) {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}
