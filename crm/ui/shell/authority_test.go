package shell

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"
)

// What is read of a certificate is what crypto/x509 reads.
func TestParseAuthority(t *testing.T) {
	t.Parallel()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, until := range []int{2040, 2060} { // dates have another form from 2050 on
		made := &x509.Certificate{SerialNumber: big.NewInt(1 << 40), Subject: pkix.Name{CommonName: "Quorate CA", SerialNumber: "7f"}, IsCA: true,
			NotBefore: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), NotAfter: time.Date(until, 3, 1, 12, 0, 0, 0, time.UTC)}
		der, err := x509.CreateCertificate(rand.Reader, made, made, public, key)
		if err != nil {
			t.Fatal(err)
		}
		got, err := parseAuthority(der)
		if err != nil {
			t.Fatal(err)
		}
		want, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got.issuer, want.RawIssuer) || !bytes.Equal(got.subject, want.RawSubject) || got.name.CommonName != "Quorate CA" || got.name.SerialNumber != "7f" ||
			!got.since.Equal(want.NotBefore) || !got.until.Equal(want.NotAfter) {
			t.Errorf("parseAuthority() = %+v", got)
		}
		for n := range 60 {
			if _, err := parseAuthority(der[:n]); err == nil {
				t.Errorf("the first %d bytes are taken for a certificate", n)
			}
		}
	}
}
