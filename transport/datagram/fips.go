package datagram

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"slices"
)

// ctrHMAC is the cipher of chains in FIPS mode: AES-256-CTR, then HMAC-SHA-256 cut to 16 bytes. Go's module approves GCM only
// with nonces that it draws itself. Those would add 12 bytes to a packet, and the largest would no longer fit the smallest MTU of IPv6.
// It is used by one goroutine at a time.
type ctrHMAC struct {
	block cipher.Block
	mac   hash.Hash
}

func newCTRHMAC(key []byte) (cipher.AEAD, error) {
	keys, err := expand(key, "quorate datagram ctr hmac", 2*keySize)
	if err != nil {
		return nil, err
	}
	defer clear(keys)
	block, err := aes.NewCipher(keys[:keySize])
	if err != nil {
		return nil, err
	}
	return &ctrHMAC{block: block, mac: hmac.New(sha256.New, keys[keySize:])}, nil
}

func (*ctrHMAC) NonceSize() int { return saltSize + 8 }

func (*ctrHMAC) Overhead() int { return tagSize }

func (c *ctrHMAC) Seal(dst, nonce, plaintext, header []byte) []byte {
	out := c.crypt(dst, nonce, plaintext)
	return append(out, c.tag(nonce, header, out[len(dst):])...)
}

func (c *ctrHMAC) Open(dst, nonce, sealed, header []byte) ([]byte, error) {
	n := len(sealed) - tagSize
	if n < 0 || !hmac.Equal(sealed[n:], c.tag(nonce, header, sealed[:n])) {
		return nil, errors.New("the tag does not fit")
	}
	return c.crypt(dst, nonce, sealed[:n]), nil
}

// crypt appends the text, encrypted or decrypted. The last four bytes of the counter block count the blocks of one packet.
func (c *ctrHMAC) crypt(dst, nonce, text []byte) []byte {
	var counter [aes.BlockSize]byte
	copy(counter[:], nonce)
	out := slices.Grow(dst, len(text))[:len(dst)+len(text)]
	cipher.NewCTR(c.block, counter[:]).XORKeyStream(out[len(dst):], text)
	return out
}

func (c *ctrHMAC) tag(nonce, header, ciphertext []byte) []byte {
	c.mac.Reset()
	for _, part := range [][]byte{nonce, binary.BigEndian.AppendUint64(nil, uint64(len(header))), header, ciphertext} {
		c.mac.Write(part)
	}
	return c.mac.Sum(nil)[:tagSize]
}
