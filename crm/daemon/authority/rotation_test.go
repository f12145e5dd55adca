package authority

import (
	"bytes"
	"crypto/x509"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
	"github.com/quorate/quorate/transport/keyring"
)

func (c *authorities) peers(p Peers) Peers {
	if c.state != nil {
		p.CAs, p.Rotation = c.state.CAs, c.state.Rotation
	}
	return p
}

// apply applies an entry to the replicated state.
func (c *authorities) apply(e command.Entry, now time.Time) error {
	c.t.Helper()
	e.Time = now.UnixMilli()
	data, err := e.Encode()
	if err != nil {
		c.t.Fatal(err)
	}
	next, out := command.Apply(c.state, c.state.Index+1, 1, data)
	c.state = next
	return out.Err
}

// A new CA comes into use on all nodes, twice, and a node that was off meanwhile still knows the others, and they it.
func TestAuthority_Replaced(t *testing.T) {
	t.Parallel()
	c := newAuthorities(t, 4)
	cluster := c.nodes[4].id.Cluster
	old := c.nodes[1].CA().Certificate()
	c.state = command.New()
	if err := c.apply(command.Entry{Kind: command.KindBootstrap, Bootstrap: &command.Bootstrap{ClusterID: string(c.nodes[1].id.Cluster), Name: "x", CA: old,
		First: command.MemberAdd{Name: "a", Key: c.keys[1], Feature: command.FeatureLevel}}}, begin); err != nil {
		t.Fatal(err)
	}
	proposals := 0
	for _, a := range c.nodes {
		a.propose = func(next *command.Authority) {
			proposals++
			_ = c.apply(command.Entry{Kind: command.KindAuthority, Authority: next}, begin)
		}
	}
	c.round(begin, 1, 2, 3)
	now := begin
	before := old
	for range 2 {
		now = now.Add(24 * time.Hour)
		if err := c.apply(command.Entry{Kind: command.KindKeyRotate, KeyRotate: &command.KeyRotate{Authority: true}}, now); err != nil {
			t.Fatal(err)
		}
		for range 4 {
			now = now.Add(RoundTime)
			c.round(now, 1, 2, 3)
		}
		newest := c.state.CAs[0]
		if bytes.Equal(newest, before) || c.state.Rotation.Authority {
			t.Fatal("the cluster has no new CA")
		}
		for id, a := range c.nodes {
			if signer := a.Signer(); len(signer) != 1 || !bytes.Equal(signer[0], newest) {
				t.Errorf("the certificates of node %d are not signed by the new CA", id)
			}
			if ca := a.CA(); id <= 3 && (ca == nil || !bytes.Equal(ca.Certificate(), newest)) {
				t.Errorf("voter %d does not have the key of the new CA", id)
			}
		}
		if got := c.holders(); len(got) != 3 {
			t.Errorf("the key is on %v, want the voters", got)
		}
		if bytes.Equal(before, old) { // the node that was off knows the first CA only
			trust := keyring.Trust{Cluster: cluster, Members: map[membership.NodeID]transport.KeyHash{}}
			var err error
			if trust.CAs, err = keyring.ParseCAs([][]byte{old}); err != nil {
				t.Fatal(err)
			}
			key, err := keyring.HashKey(&c.nodes[1].id.Key.PublicKey)
			if err != nil {
				t.Fatal(err)
			}
			trust.Members[1] = key
			shown, err := Credentials(&c.nodes[1].id)
			if err != nil {
				t.Fatal(err)
			}
			for role, chain := range map[transport.Role][][]byte{transport.RoleServer: shown.Server.Certificate, transport.RoleClient: shown.Client.Certificate} {
				if _, err := trust.Verify(chain, role, now); err != nil {
					t.Errorf("who was off refuses the %s certificate: %v", role, err)
				}
			}
		}
		before = newest
	}
	if proposals > 4 {
		t.Errorf("%d new CAs were proposed for 2 rotations", proposals)
	}
}

// New certificates come by the same CA where no new one is wanted, once.
func TestAuthority_Certificates(t *testing.T) {
	t.Parallel()
	c := newAuthorities(t, 2)
	c.state = &command.State{CAs: [][]byte{c.nodes[1].CA().Certificate()}}
	now := begin.Add(time.Hour)
	c.state.Rotation = &command.Rotation{Index: 9, Time: now.UnixMilli()}
	for range 5 {
		now = now.Add(RoundTime)
		c.round(now, 1)
	}
	for id, a := range c.nodes {
		cert, err := x509.ParseCertificate(a.id.Server)
		if err != nil || !keyring.IssuedAt(cert).After(begin) || c.shown[id] != 1 {
			t.Errorf("node %d has a certificate of %v and showed new ones %d times: %v", id, keyring.IssuedAt(cert), c.shown[id], err)
		}
	}
}
