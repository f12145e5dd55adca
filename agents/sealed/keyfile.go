package sealed

import (
	"bytes"
	"crypto/fips140"
	"crypto/hpke"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
)

// Keys of backups are those of age, or keys of P-256 that begin like this and continue in base64url.
const (
	recipientPrefix = "quorate-p256-"
	identityPrefix  = "QUORATE-P256-SECRET-KEY-"
)

const (
	stanzaType  = "quorate-p256"
	fileKeyInfo = "quorate file key 1"
)

// ErrAge says that a key or a file of age was met in FIPS mode.
var ErrAge = errors.New("FIPS mode does not allow the ciphers of age (X25519 and ChaCha20-Poly1305)")

// Recipient is the public key of P-256 to which files are encrypted. Beside recipients of age it is one of those.
type Recipient struct{ key hpke.PublicKey }

// Identity opens what was encrypted to its Recipient.
type Identity struct {
	seed []byte
	key  hpke.PrivateKey
}

// NewKeyPair draws a key of backups and returns it as text, with its recipient. It is one of age, unless p256 is set or FIPS mode is on.
func NewKeyPair(p256 bool) (identity, recipient string, err error) {
	if p256 || fips140.Enforced() {
		id, err := NewIdentity()
		if err != nil {
			return "", "", err
		}
		return id.String(), id.Recipient().String(), nil
	}
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	return id.String(), id.Recipient().String(), nil
}

// NewIdentity draws an identity.
func NewIdentity() (*Identity, error) { return identityOf(randomKey()) }

func identityOf(seed []byte) (*Identity, error) {
	if len(seed) != keySize {
		return nil, errors.New("wrong length")
	}
	key, err := p256().DeriveKeyPair(seed)
	return &Identity{seed, key}, err
}

// Recipient returns the public key.
func (i *Identity) Recipient() *Recipient { return &Recipient{i.key.PublicKey()} }

// String returns the private key as a line for ParseIdentities.
func (i *Identity) String() string {
	return identityPrefix + base64.RawURLEncoding.EncodeToString(i.seed)
}

// String returns the key as a line for ParseRecipients.
func (r *Recipient) String() string {
	return recipientPrefix + base64.RawURLEncoding.EncodeToString(r.key.Bytes())
}

// Wrap encrypts the key of a file.
func (r *Recipient) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	body, err := hpke.Seal(r.key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(fileKeyInfo), fileKey)
	return []*age.Stanza{{Type: stanzaType, Body: body}}, err
}

// Unwrap decrypts the key of a file.
func (i *Identity) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	for _, s := range stanzas {
		if s.Type != stanzaType {
			continue
		}
		if key, err := hpke.Open(i.key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(fileKeyInfo), s.Body); err == nil {
			return key, nil
		}
	}
	return nil, age.ErrIncorrectIdentity
}

// ParseRecipients reads a file with one recipient in each line.
func ParseRecipients(text []byte) ([]age.Recipient, error) {
	own, rest, err := ownKeys(text, recipientPrefix, func(raw []byte) (age.Recipient, error) {
		key, err := p256().NewPublicKey(raw)
		return &Recipient{key}, err
	})
	if err != nil || rest == nil {
		return own, err
	}
	if fips140.Enforced() {
		return nil, fmt.Errorf(`%w: name only recipients that begin with %s, which "crm backup key --fips FILE" makes`, ErrAge, recipientPrefix)
	}
	others, err := age.ParseRecipients(rest)
	return append(others, own...), err
}

// ParseIdentities reads a file with one private key in each line. In FIPS mode it leaves out those of age.
func ParseIdentities(text []byte) ([]age.Identity, error) {
	own, rest, err := ownKeys(text, identityPrefix, func(raw []byte) (age.Identity, error) { return identityOf(raw) })
	if err != nil || rest == nil || fips140.Enforced() && len(own) > 0 {
		return own, err
	}
	if fips140.Enforced() {
		return nil, errAgeFile
	}
	others, err := age.ParseIdentities(rest)
	return append(others, own...), err
}

// ownKeys parses the lines that begin with the prefix, and returns the rest for age, with the same line numbers. The rest is nil if
// it has only comments. Spaces around lines and the mark that some editors put first are dropped.
func ownKeys[K any](text []byte, prefix string, parse func([]byte) (K, error)) (own []K, rest io.Reader, err error) {
	var others strings.Builder
	number, found := 0, false
	for raw := range bytes.Lines(bytes.TrimPrefix(text, []byte("\ufeff"))) {
		number++
		line := string(bytes.TrimSpace(raw))
		if encoded, is := strings.CutPrefix(line, prefix); is {
			data, undecoded := base64.RawURLEncoding.DecodeString(encoded)
			key, err := parse(data)
			if undecoded != nil || err != nil {
				return nil, nil, fmt.Errorf("the key in line %d is damaged or cut off", number)
			}
			own, line = append(own, key), ""
		}
		found = found || line != "" && line[0] != '#'
		others.WriteString(line + "\n")
	}
	switch {
	case found:
		return own, strings.NewReader(others.String()), nil
	case len(own) == 0:
		return nil, nil, errors.New("no key was found")
	}
	return own, nil, nil
}
