// Package sealed encrypts to public keys: a secret to one node, so that only its runner can read it, and the files of backups to their recipients.
//
// A secret is sealed with HPKE (RFC 9180: HKDF-SHA256, AES-256-GCM, base mode). The name of the secret is bound to the result: what was sealed
// under one name does not open under another. A node has two keys in one file, of X25519 and of P-256. It shows the second when it runs
// with GODEBUG=fips140=only, and opens what was sealed to either.
//
// The package reads and writes no file and keeps nothing; Keys may be used by several goroutines.
package sealed

import (
	"crypto/ecdh"
	"crypto/fips140"
	"crypto/hpke"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
)

// Sizes in bytes.
const (
	keySize    = 32 // of a private key, and of a public one of X25519
	p256Size   = 65 // of a public key of P-256
	gcmTagSize = 16

	// Overhead is what sealing to a key of X25519 adds to a value.
	Overhead     = keySize + gcmTagSize
	p256Overhead = p256Size + gcmTagSize
)

// MaxValue bounds a secret in bytes. All of them are in the memory of every node, once for each that may read them.
const MaxValue = 4 << 10

// Key is the private key of a node's runner.
type Key struct {
	raw          []byte
	x25519, p256 hpke.PrivateKey
}

func x25519() hpke.KEM { return hpke.DHKEM(ecdh.X25519()) }

func p256() hpke.KEM { return hpke.DHKEM(ecdh.P256()) }

func info(name string) []byte { return []byte("quorate secret 1 " + name) }

func randomKey() []byte {
	key := make([]byte, keySize)
	rand.Read(key)
	return key
}

// NewKey draws a key.
func NewKey() (*Key, error) { return ParseKey(randomKey()) }

// ParseKey reads what Bytes returned. Errors do not show any of it.
func ParseKey(raw []byte) (*Key, error) {
	k := &Key{raw: slices.Clone(raw)}
	var err error
	fips140.WithoutEnforcement(func() { k.x25519, err = x25519().NewPrivateKey(raw) }) // see Open
	if err != nil {
		return nil, errors.New("not a private key of 32 bytes")
	}
	if k.p256, err = p256().DeriveKeyPair(raw); err != nil {
		return nil, fmt.Errorf("derive the key of P-256: %w", err)
	}
	return k, nil
}

// Bytes returns the private key, to be stored.
func (k *Key) Bytes() ([]byte, error) { return slices.Clone(k.raw), nil }

// Public returns the public key, for Seal.
func (k *Key) Public() []byte {
	if fips140.Enforced() {
		return k.p256.PublicKey().Bytes()
	}
	return k.x25519.PublicKey().Bytes()
}

// Seal encrypts a value to the owner of a public key.
func Seal(public []byte, name string, value []byte) ([]byte, error) {
	if len(value) == 0 || len(value) > MaxValue {
		return nil, fmt.Errorf("secret %s has %d bytes, must have 1 to %d", name, len(value), MaxValue)
	}
	kem := p256()
	if len(public) == keySize {
		if fips140.Enforced() {
			return nil, fmt.Errorf("seal secret %s: FIPS mode does not allow the X25519 key of a node that runs without it: start quorated there with GODEBUG=fips140=only", name)
		}
		kem = x25519()
	}
	key, err := kem.NewPublicKey(public)
	if err != nil {
		return nil, fmt.Errorf("seal secret %s: the public key is malformed", name)
	}
	data, err := hpke.Seal(key, hpke.HKDFSHA256(), hpke.AES256GCM(), info(name), value)
	if err != nil {
		return nil, fmt.Errorf("seal secret %s: %w", name, err)
	}
	return data, nil
}

// Open decrypts what was sealed to this key under that name.
func (k *Key) Open(name string, data []byte) ([]byte, error) {
	if len(data) <= Overhead || len(data) > MaxValue+p256Overhead {
		return nil, fmt.Errorf("sealed secret of %d bytes, must have %d to %d", len(data), Overhead+1, MaxValue+p256Overhead)
	}
	value, err := hpke.Open(k.p256, hpke.HKDFSHA256(), hpke.AES256GCM(), info(name), data)
	if err != nil {
		// What was stored before the node went into FIPS mode opens there, too. Otherwise its services could not start.
		fips140.WithoutEnforcement(func() { value, err = hpke.Open(k.x25519, hpke.HKDFSHA256(), hpke.AES256GCM(), info(name), data) })
	}
	if err != nil {
		return nil, errors.New("it was sealed for another key of this node, or under another name: set it again")
	}
	return value, nil
}
