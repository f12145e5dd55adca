package daemon

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/authority"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/keyring"
)

// certify signs a certificate for a client on another machine.
func (d *instance) certify(r api.CertificateRequest) (string, command.Access, error) {
	var out command.Access
	ca, id := d.authority.Identity() // those of now: they change while the daemon runs
	cas := id.CAs
	if ca == nil {
		return "", out, &server.StateError{Message: "this node has no key to sign certificates with: voters have it", Hint: "ask a node that votes (\"crm cluster status\")"}
	}
	bad := func(err error) (string, command.Access, error) {
		return "", out, &server.StateError{Message: err.Error()}
	}
	b := keyring.Bundle{CAs: cas}
	var key *ecdsa.PublicKey
	if r.Request == "" {
		var err error
		if b.Key, err = keyring.GenerateKey(rand.Reader); err != nil {
			return "", out, err
		}
		key = &b.Key.PublicKey
	} else {
		block, _ := pem.Decode([]byte(r.Request))
		if block == nil || block.Type != "CERTIFICATE REQUEST" {
			return bad(fmt.Errorf("the certificate request is not PEM of the kind CERTIFICATE REQUEST"))
		}
		var err error
		if key, err = keyring.ParseRequest(block.Bytes); err != nil {
			return bad(err)
		}
	}
	if r.Days < 0 || r.Days > int(keyring.MaxAccessValidity.Hours()/24) {
		return bad(fmt.Errorf("a certificate of a client lasts from 1 to %d days, not %d", int(keyring.MaxAccessValidity.Hours()/24), r.Days))
	}
	now := time.Now()
	var err error
	if b.Certificate, err = ca.IssueAccess(keyring.AccessIssue{Name: r.Name, Key: key, Now: now, Validity: time.Duration(r.Days) * 24 * time.Hour}, rand.Reader); err != nil {
		return bad(err)
	}
	cert, err := x509.ParseCertificate(b.Certificate)
	if err != nil {
		return "", out, err
	}
	hash, err := keyring.HashKey(key)
	if err != nil {
		return "", out, err
	}
	text, err := b.Encode()
	return string(text), command.Access{ID: keyring.SerialText(cert), Name: r.Name, Key: hash[:], Issued: now.Unix(), Expires: cert.NotAfter.Unix()}, err
}

// shownToClients is the certificate that this node shows to other machines.
type shownToClients struct {
	d  *instance
	at netip.Addr // of the listener

	mu        sync.Mutex // guards what follows
	cert      *tls.Certificate
	by        *keyring.CA // that has signed it; nil = it is that of a member
	renew     time.Time
	addresses []netip.Addr // that it was made for
}

// get returns the certificate. A node without the CA's key shows that of a member, which names the node and no address.
func (s *shownToClients) get() (*tls.Certificate, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	ca, id := s.d.authority.Identity()
	addresses := ownAddresses(s.at) // some may have come after the listener
	if s.cert != nil && s.by == ca && slices.Equal(addresses, s.addresses) &&
		now.Before(s.renew) && !now.Before(s.cert.Leaf.NotBefore) { // the clock may have been set back
		return s.cert, nil
	}
	der := id.Server
	if ca != nil {
		var err error
		if der, err = ca.IssueServer(keyring.Issue{Node: id.ID, Key: &id.Key.PublicKey, Now: now}, addresses, rand.Reader); err != nil {
			return nil, err
		}
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	// Clients that got their certificate before the CA was replaced know the old one, which has signed the new one.
	chain := [][]byte{der}
	cas, err := keyring.ParseCAs(id.CAs)
	if err != nil {
		return nil, err
	}
	for _, c := range cas {
		if bytes.Equal(c.RawSubject, leaf.RawIssuer) && !bytes.Equal(c.RawSubject, c.RawIssuer) {
			chain = append(chain, c.Raw)
		}
	}
	s.by, s.addresses = ca, addresses
	s.cert, s.renew = &tls.Certificate{Certificate: chain, PrivateKey: id.Key, Leaf: leaf}, keyring.RenewAt(leaf)
	if ca == nil {
		s.renew = now.Add(authority.RoundTime) // it may come to vote, and is renewed elsewhere
	}
	return s.cert, nil
}

// ownAddresses are those that clients may reach a listener by.
func ownAddresses(at netip.Addr) []netip.Addr {
	if !at.IsUnspecified() {
		return []netip.Addr{at}
	}
	var out []netip.Addr
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	for _, a := range list {
		if n, ok := a.(*net.IPNet); ok {
			if addr, ok := netip.AddrFromSlice(n.IP); ok && !addr.IsLinkLocalUnicast() {
				out = append(out, addr.Unmap())
			}
		}
	}
	return out
}

// serveAt serves clients on other machines on one address, until ctx ends.
func (d *instance) serveAt(ctx context.Context, srv *server.Server, at netip.AddrPort) {
	watch := watchAddresses(d.log)
	defer watch.close()
	said := ""
	for ctx.Err() == nil {
		l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", at.String())
		if err == nil {
			said = ""
			d.log.Info("other machines are served", "address", l.Addr().String())
			shown := &shownToClients{d: d, at: at.Addr()}
			err = srv.RunRemote(ctx, l, server.Remote{Cluster: d.id.Cluster, CAs: d.trustedCAs, Certificate: shown.get})
		}
		if err != nil && ctx.Err() == nil && err.Error() != said {
			said = err.Error()
			d.log.Error("other machines are not served; it is tried again", "address", at.String(), "error", err)
		}
		watch.wait(ctx, time.After(listenAgain))
	}
}

// trustedCAs are those whose certificates clients may show.
func (d *instance) trustedCAs() []*x509.Certificate {
	ders := d.id.CAs
	if s, err := d.loop.State(context.Background(), false); err == nil && len(s.CAs) > 0 {
		ders = s.CAs
	}
	cas, err := keyring.ParseCAs(ders)
	if err != nil {
		d.log.Error("trusted CAs", "error", err)
	}
	return cas
}
