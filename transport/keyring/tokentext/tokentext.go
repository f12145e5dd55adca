// Package tokentext writes and reads the text of join tokens: a prefix, base32, and a checksum that finds typing errors. What the
// bytes mean is a matter of package keyring. It is a package of its own for programs that only tell a token from something else.
package tokentext

import (
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
)

// Refusals of texts.
var (
	// ErrMalformed: the text is no token.
	ErrMalformed = errors.New("malformed join token")
	// ErrChecksum: the text looks like a token, but a character is wrong or missing.
	ErrChecksum = errors.New("join token has a typing error (checksum)")
)

const (
	// Prefix begins each token; the digit is the version of the form.
	Prefix = "QRT1-"
	// maxText bounds a text before it is looked at. A token has at most 190 characters; the rest is room for line breaks and
	// blanks from pasting.
	maxText      = 512
	checksumSize = 4
	// least is the size of a token without an address.
	least = 49 + checksumSize
)

var encoding = base32.StdEncoding.WithPadding(base32.NoPadding)

func checksum(raw []byte) [checksumSize]byte {
	sum := sha256.Sum256(append([]byte("quorate token"), raw...))
	return [checksumSize]byte(sum[:checksumSize])
}

// Encode returns the text of the bytes of a token.
func Encode(raw []byte) string {
	sum := checksum(raw)
	return Prefix + encoding.EncodeToString(append(raw[:len(raw):len(raw)], sum[:]...))
}

// Decode returns the bytes of the text of a token. Blanks and line breaks are skipped and lower case is accepted, since it is
// pasted by people. Errors wrap ErrMalformed or ErrChecksum and never show the text.
func Decode(text string) ([]byte, error) {
	if len(text) > maxText {
		return nil, fmt.Errorf("%w: it has %d characters, at most %d are allowed", ErrMalformed, len(text), maxText)
	}
	clean := strings.Map(func(r rune) rune {
		switch r {
		case ' ', '\t', '\r', '\n':
			return -1
		}
		if r >= 'a' && r <= 'z' {
			return r - 'a' + 'A'
		}
		return r
	}, text)
	body, ok := strings.CutPrefix(clean, Prefix)
	if !ok {
		return nil, fmt.Errorf("%w: it must begin with %s", ErrMalformed, Prefix)
	}
	for i, r := range body {
		if !(r >= 'A' && r <= 'Z' || r >= '2' && r <= '7') {
			return nil, fmt.Errorf("%w: character %d after %s is not one of A-Z and 2-7", ErrMalformed, i+1, Prefix)
		}
	}
	raw, err := encoding.DecodeString(body)
	if err != nil || encoding.EncodeToString(raw) != body {
		return nil, fmt.Errorf("%w: its length or its last character can't be right", ErrChecksum)
	}
	if len(raw) < least {
		return nil, fmt.Errorf("%w: it is too short: %d bytes, at least %d are needed", ErrMalformed, len(raw), least)
	}
	raw, sum := raw[:len(raw)-checksumSize], raw[len(raw)-checksumSize:]
	if checksum(raw) != [checksumSize]byte(sum) {
		return nil, ErrChecksum
	}
	return raw, nil
}
