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
