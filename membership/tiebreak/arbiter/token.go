// Package arbiter is a small server that keeps the claims of many clusters, and its client.
//
// Both sides prove an Ed25519 key in TLS 1.3, and each knows the key of the other, so no authority is involved and nothing expires.
// The arbiter's administrator admits a cluster under a name, which gives a token with the arbiter's public key and a new private key.
// The arbiter keeps only the public half, and for each key the newest claim and the newest test.
package arbiter

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/membership/tiebreak"
)

const tokenPrefix = "quorate-arbiter-1."

// token is what a cluster needs to use an arbiter.
type token struct {
	arbiter ed25519.PublicKey
	key     ed25519.PrivateKey
	name    string
}

func (t token) encode() string {
	data := slices.Concat([]byte(t.arbiter), t.key.Seed(), []byte(t.name))
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)))
}

func parseToken(text string) (token, error) {
	const keys = ed25519.PublicKeySize + ed25519.SeedSize
	text, is := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	data, err := base64.RawURLEncoding.DecodeString(text)
	end := len(data) - crc32.Size
	if !is || err != nil || end <= keys || binary.BigEndian.Uint32(data[end:]) != crc32.ChecksumIEEE(data[:end]) {
		return token{}, errors.New(`the secret is not a whole token of an arbiter: "quorated arbiter admit NAME" prints one there`)
	}
	return token{arbiter: data[:ed25519.PublicKeySize], key: ed25519.NewKeyFromSeed(data[ed25519.PublicKeySize:keys]), name: string(data[keys:end])}, nil
}

// certificate wraps a key for TLS. Only the key and the name in it count.
func certificate(key ed25519.PrivateKey, name string) (tls.Certificate, error) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// claimPath is the one route of an arbiter. It takes a request and gives a reply, both as JSON.
const claimPath = "/v1/claim"

// maxMessage bounds both.
const maxMessage = 16 << 10

type request struct {
	Key    tiebreak.Key `json:"key"`
	Holder string       `json:"holder"`
}

type reply struct {
	Holder string `json:"holder"`
	Error  string `json:"error,omitempty"`
}
