package sealed

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"crypto/fips140"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"filippo.io/age"
)

// A file for recipients of P-256 alone uses only ciphers that FIPS 140-3 approves, which age cannot. Numbers are big endian.
//
//	magic       the line below
//	count    2  of recipients
//	keys   113  for each recipient: the 32 bytes of the file key, sealed with HPKE (P-256, HKDF-SHA256, AES-256-GCM)
//	chunks      each a random nonce of 12 bytes, up to 64 KiB in AES-256-GCM under the file key, and a tag of 16 bytes
//
// The last chunk, and no other, has less than 64 KiB. Each authenticates the SHA-256 of all before the first chunk, and its own number in 8 bytes.
const (
	fileMagic   = "quorate encrypted file 1\n"
	ageMagic    = "age-encryption.org/"
	wrappedSize = keySize + p256Overhead
	chunkSize   = 64 << 10
	// maxChunks is how many random nonces one key may be used with. They hold 256 TiB.
	maxChunks = 1 << 32
)

var errAgeFile = fmt.Errorf("%w: open it with GODEBUG=fips140=on in place of only", ErrAge)

// Encrypt returns a writer that encrypts to the recipients, and must be closed. It writes a file of age if any recipient is one of age.
func Encrypt(to io.Writer, recipients ...age.Recipient) (io.WriteCloser, error) {
	if len(recipients) == 0 || len(recipients) > math.MaxUint16 {
		return nil, fmt.Errorf("%d recipients, must be 1 to %d", len(recipients), math.MaxUint16)
	}
	key := randomKey()
	header := binary.BigEndian.AppendUint16([]byte(fileMagic), uint16(len(recipients)))
	for _, r := range recipients {
		if _, own := r.(*Recipient); !own {
			return age.Encrypt(to, recipients...)
		}
		stanzas, err := r.Wrap(key)
		if err != nil {
			return nil, err
		}
		header = append(header, stanzas[0].Body...)
	}
	c, err := newChunks(key, header)
	if err != nil {
		return nil, err
	}
	if _, err := to.Write(header); err != nil {
		return nil, err
	}
	return &encrypter{chunks: c, to: to}, nil
}

// Decrypt reads a file of either form. If none of the identities opens it, the error is an *age.NoIdentityMatchError.
func Decrypt(from io.Reader, identities ...age.Identity) (io.Reader, error) {
	in := bufio.NewReader(from)
	begin, err := in.Peek(len(fileMagic) + 2)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the header: %w", err)
	case string(begin[:len(ageMagic)]) == ageMagic && fips140.Enforced():
		return nil, errAgeFile
	case string(begin[:len(fileMagic)]) != fileMagic:
		return age.Decrypt(in, identities...)
	}
	header := make([]byte, len(begin)+wrappedSize*int(binary.BigEndian.Uint16(begin[len(fileMagic):])))
	if _, err := io.ReadFull(in, header); err != nil {
		return nil, fmt.Errorf("read the header: %w", err)
	}
	var stanzas []*age.Stanza
	for rest := header[len(begin):]; len(rest) > 0; rest = rest[wrappedSize:] {
		stanzas = append(stanzas, &age.Stanza{Type: stanzaType, Body: rest[:wrappedSize]})
	}
	for _, id := range identities {
		if key, err := id.Unwrap(stanzas); err == nil {
			c, err := newChunks(key, header)
			if err != nil {
				return nil, err
			}
			return &decrypter{chunks: c, from: in, buffer: make([]byte, chunkSize+c.aead.Overhead())}, nil
		}
	}
	return nil, &age.NoIdentityMatchError{}
}

// chunks is what both directions know of a file.
type chunks struct {
	aead   cipher.AEAD
	header [sha256.Size]byte
	count  uint64
}

func newChunks(key, header []byte) (chunks, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return chunks{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return chunks{aead: aead, header: sha256.Sum256(header)}, err
}

// next returns what the next chunk authenticates.
func (c *chunks) next() []byte {
	c.count++
	return binary.BigEndian.AppendUint64(c.header[:], c.count-1)
}

type encrypter struct {
	chunks
	to            io.Writer
	plain, sealed []byte
	err           error
}

func (e *encrypter) Write(data []byte) (int, error) {
	written := 0
	for written < len(data) && e.err == nil {
		n := min(len(data)-written, chunkSize-len(e.plain))
		e.plain = append(e.plain, data[written:written+n]...)
		written += n
		if len(e.plain) == chunkSize {
			e.err = e.flush()
		}
	}
	return written, e.err
}

func (e *encrypter) flush() error {
	if e.count == maxChunks {
		return errors.New("an encrypted file holds at most 256 TiB")
	}
	e.sealed = e.aead.Seal(e.sealed[:0], nil, e.plain, e.next())
	e.plain = e.plain[:0]
	_, err := e.to.Write(e.sealed)
	return err
}

func (e *encrypter) Close() error {
	if e.err != nil {
		return e.err
	}
	e.err = errors.New("the encrypted file is closed")
	return e.flush()
}

type decrypter struct {
	chunks
	from          io.Reader
	buffer, plain []byte
	err           error // what follows plain
}

func (d *decrypter) Read(into []byte) (int, error) {
	if len(d.plain) == 0 && d.err == nil {
		d.err = d.fill()
	}
	if len(d.plain) == 0 {
		return 0, d.err
	}
	n := copy(into, d.plain)
	d.plain = d.plain[n:]
	return n, nil
}

// fill decrypts the next chunk. It returns io.EOF with the last one.
func (d *decrypter) fill() error {
	n, err := io.ReadFull(d.from, d.buffer)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if d.plain, err = d.aead.Open(d.buffer[:0], nil, d.buffer[:n], d.next()); err != nil {
		return fmt.Errorf("chunk %d is not as it was written", d.count)
	}
	if n < len(d.buffer) {
		return io.EOF
	}
	return nil
}
