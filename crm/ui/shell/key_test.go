package shell

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport"
	"github.com/quorate/quorate/transport/keyring"
)

func TestKeyStatus(t *testing.T) {
	t.Parallel()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "Quorate CA", SerialNumber: "7f"},
		NotBefore: time.Date(2026, 3, 15, 12, 0, 0, 0, time.UTC), NotAfter: time.Date(2060, 3, 15, 12, 0, 0, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, ca, ca, public, key)
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	c.mu.Lock()
	st := *c.state
	st.CAs = [][]byte{der}
	c.state = &st
	c.mu.Unlock()
	out := c.must("key", "status")
	for _, want := range []string{"Quorate CA 7f", "2026-03-1", "2060-03-1", "signs"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
}

// Replacing the CA names each client that must renew its certificate, and each that a second replacement locks out.
func TestKeyRotate_NamesWhoMustRenew(t *testing.T) {
	t.Run("by the time, below feature level 5", func(t *testing.T) { namesWhoMustRenew(t, command.Level4, 0) })
	t.Run("by the authority, whatever the clock was", func(t *testing.T) { namesWhoMustRenew(t, command.Level5, 1000*time.Hour) })
}

func namesWhoMustRenew(t *testing.T, level uint32, ahead time.Duration) {
	c := newCluster(t).online()
	now := time.Now()
	id, err := transport.NewClusterID(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	authority := func(made time.Time) []byte {
		ca, err := keyring.NewCA(id, made, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return ca.Certificate()
	}
	for i, name := range []string{"oldest", "old", "new"} {
		made := now.Add(time.Duration(2*i-6) * time.Hour)
		if name == "old" {
			made = made.Add(ahead)
		}
		st := *c.now()
		st.Feature, st.CAs = level, [][]byte{authority(made), st.CAs[0]}[:min(i+1, 2)]
		c.mu.Lock()
		c.state = &st
		c.mu.Unlock()
		c.apply(&command.Entry{Kind: command.KindAccessAdd, Time: now.UnixMilli(),
			AccessAdd: &command.Access{ID: name + "-id", Name: name, Key: []byte(name), Issued: made.Add(time.Hour).Unix(), Expires: now.Add(time.Hour).Unix()}})
	}

	for line := range strings.Lines(c.must("access", "list")) {
		name, _, _ := strings.Cut(line, " ")
		if strings.Contains(line, "soon") != (name == "old") || strings.Contains(line, "now") != (name == "oldest") {
			t.Errorf("crm access list has the line %q", line)
		}
	}
	code, _, errs := c.crm("key", "rotate", "--ca")
	for _, want := range []string{"new must renew the certificate new-id: it works until", "old is locked out", "oldest is locked out"} {
		if code != 0 || !strings.Contains(errs, want) {
			t.Errorf("crm key rotate --ca: exit %d: %s, want %q", code, errs, want)
		}
	}
}
