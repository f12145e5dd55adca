// Package bounded reads input that must fit into memory. What is longer than its limit is an error, and never cut.
package bounded

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

// ErrTooLarge is in the error for input past its limit.
var ErrTooLarge = errors.New("too large")

// Small is the limit for keys, certificates and lists of them, in bytes.
const Small = 4 << 20

// zeros is how many bytes of value 0 at its beginning show that input is no text, archive or key, but a device or a hole.
const zeros = 512

// ReadAll reads to the end, or fails after most bytes.
func ReadAll(r io.Reader, most int64) ([]byte, error) {
	r = io.LimitReader(r, most+1)
	head, err := io.ReadAll(io.LimitReader(r, zeros))
	if err != nil {
		return nil, err
	}
	if bytes.Count(head, []byte{0}) == zeros {
		return nil, errors.New("this is no text: it has bytes of value 0")
	}
	data := head
	if len(head) == zeros { // else it has ended, and a terminal would wait for more
		data, err = io.ReadAll(io.MultiReader(bytes.NewReader(head), r))
	}
	if err == nil && int64(len(data)) > most {
		return nil, tooLarge(most)
	}
	return data, err
}

func tooLarge(most int64) error {
	return fmt.Errorf("%w: at most %d bytes are read", ErrTooLarge, most)
}

// ReadFile is ReadAll for a file. A regular one that is too large is not read at all.
func ReadFile(name string, most int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var data []byte
	switch {
	case info.Size() > most:
		err = tooLarge(most)
	case info.Mode().IsRegular() && info.Size() > 0:
		// Room for all of it at once saves the copies of a growing buffer.
		b := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
		if _, err = b.ReadFrom(io.LimitReader(f, most+1)); int64(b.Len()) > most {
			err = tooLarge(most)
		}
		data = b.Bytes()
	case info.Mode()&os.ModeCharDevice != 0:
		data, err = ReadAll(f, min(most, Small)) // such as /dev/urandom; nobody types more
	default:
		data, err = ReadAll(f, most)
	}
	if err == nil {
		return data, nil
	}
	if _, named := errors.AsType[*os.PathError](err); named {
		return nil, err
	}
	return nil, fmt.Errorf("%s: %w", name, err)
}

// unpackAtOnce is how many bytes Unpack keeps before it knows the size of the whole.
const unpackAtOnce = 8 << 20

// Unpack reads compressed data, of which open gives the content from its beginning each time. Large content is measured
// before any of it is kept, so that a small file cannot take much memory only to be refused.
func Unpack(open func() (io.Reader, error), most int64) ([]byte, error) {
	r, err := open()
	if err != nil {
		return nil, err
	}
	r = io.LimitReader(r, most+1)
	data, err := io.ReadAll(io.LimitReader(r, unpackAtOnce))
	if err != nil {
		return nil, err
	}
	rest, err := io.Copy(io.Discard, r)
	size := int64(len(data)) + rest
	switch {
	case err != nil:
		return nil, err
	case size > most:
		return nil, tooLarge(most)
	case rest == 0:
		return data, nil
	}
	if r, err = open(); err != nil {
		return nil, err
	}
	data = make([]byte, size)
	if _, err = io.ReadFull(r, data); err != nil {
		return nil, err
	}
	return data, nil
}
