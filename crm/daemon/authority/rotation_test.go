package authority

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
	"github.com/quorate/quorate/transport/keyring"
)

func (c *authorities) peers(id membership.NodeID, p Peers) Peers {
	if c.state != nil {
		p.CAs, p.Rotation = c.state.CAs, c.state.Rotation
		if m := c.state.Member(nodeName(id)); m != nil {
			p.Renewal, p.Records = m.Renewal, true
		}
	}
	return p
}

func nodeName(id membership.NodeID) string { return fmt.Sprint("n", int(id)) }

// found makes the replicated state, with each node as a member, and has the nodes propose to it.
func (c *authorities) found() {
	c.t.Helper()
	c.state = command.New()
	for id := membership.NodeID(1); int(id) <= len(c.nodes); id++ {
		a := c.nodes[id]
		m := command.MemberAdd{Name: nodeName(id), Key: c.keys[id], Feature: command.FeatureLevel, Links: []cib.NodeLink{{Link: "lan", Address: fmt.Sprint("10.0.0.", int(id))}}}
		e := command.Entry{Kind: command.KindMemberAdd, MemberAdd: &m}
		if id == 1 {
			e = command.Entry{Kind: command.KindBootstrap, Bootstrap: &command.Bootstrap{ClusterID: string(a.id.Cluster), Name: "x", CA: a.CA().Certificate(), First: m}}
		}
		if err := c.apply(e, begin); err != nil {
			c.t.Fatal(err)
		}
		a.propose = func(next *command.Authority) {
			c.proposals++
			_ = c.apply(command.Entry{Kind: command.KindAuthority, Authority: next}, begin)
		}
		a.report = func(r command.Renewal) {
			if err := c.apply(command.Entry{Kind: command.KindMemberUpdate, MemberUpdate: &command.MemberUpdate{Name: m.Name, Renewal: r}}, begin); err != nil {
				c.t.Error(err)
			}
		}
	}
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
	c.found()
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
	if c.proposals > 4 {
		t.Errorf("%d new CAs were proposed for 2 rotations", c.proposals)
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

// Rotations do their job after the clocks were years ahead, whatever was done meanwhile.
func TestAuthority_ClockWasAhead(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(c *authorities, ahead time.Time){
		"certificates were renewed": func(*authorities, time.Time) {},
		"a rollover was begun": func(c *authorities, ahead time.Time) {
			if err := c.apply(command.Entry{Kind: command.KindKeyRotate, KeyRotate: &command.KeyRotate{Authority: true}}, ahead); err != nil {
				c.t.Fatal(err)
			}
			c.round(ahead, 1, 2, 3)
			if len(c.state.CAs) == 1 || len(c.state.Unrenewed()) == 0 {
				c.t.Fatal("the rollover is not under way")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newAuthorities(t, 4)
			c.found()
			rounds := func(now time.Time) {
				for range 4 {
					c.round(now, 1, 2, 3)
				}
			}
			ahead := begin.AddDate(3, 0, 0)
			rounds(ahead)
			meanwhile(c, ahead)
			now := begin.Add(time.Hour)
			rounds(now)
			for step, authority := range []bool{false, true, true} {
				before := maps.Clone(c.shown)
				if err := c.apply(command.Entry{Kind: command.KindKeyRotate, KeyRotate: &command.KeyRotate{Authority: authority}}, now); err != nil {
					t.Fatal(err)
				}
				rounds(now)
				for id, a := range c.nodes {
					cert, err := x509.ParseCertificate(a.id.Server)
					if err != nil {
						t.Fatal(err)
					}
					if c.shown[id] == before[id] || !bytes.Equal(a.Signer()[0], c.state.CAs[0]) || authority && cert.NotBefore.After(now) {
						t.Errorf("rotation %d has left node %d with a certificate from %v", step, id, cert.NotBefore)
					}
				}
				if left := c.state.Unrenewed(); len(left) > 0 {
					t.Errorf("rotation %d is not recorded for %v", step, left)
				}
			}
		})
	}
}

// The CA is not replaced again while a member depends on the one before it, unless that member is offline and given up.
func TestAuthority_UnfinishedRollover(t *testing.T) {
	t.Parallel()
	c := newAuthorities(t, 3)
	c.found()
	rotate := func(force bool) error {
		return c.apply(command.Entry{Kind: command.KindKeyRotate, KeyRotate: &command.KeyRotate{Authority: true, Force: force}}, begin)
	}
	c.nodes[3].report = func(command.Renewal) {}
	if err := rotate(false); err != nil {
		t.Fatal(err)
	}
	for range 4 {
		c.round(begin, 1, 2, 3)
	}
	for _, step := range []struct{ online, force, refused bool }{{true, false, true}, {true, true, true}, {false, false, true}, {false, true, false}} {
		st := *c.state
		st.Members = slices.Clone(st.Members)
		st.Members[2].Online = step.online
		c.state = &st
		if err := rotate(step.force); (err != nil) != step.refused || err != nil && !strings.Contains(err.Error(), "has not reached n3,") {
			t.Errorf("%+v: %v", step, err)
		}
	}
}
