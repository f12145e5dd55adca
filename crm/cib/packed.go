package cib

import (
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/crm/base/bounded"
)

const bzip2Magic, gzipMagic = "BZh", "\x1f\x8b"

// Packed reports whether Unpack has something to do.
func Packed(data []byte) bool {
	return bytes.HasPrefix(data, []byte(bzip2Magic)) || bytes.HasPrefix(data, []byte(gzipMagic))
}

// Unpack returns the content of a document that was compressed by bzip2, as Pacemaker keeps its inputs, or by gzip, and any
// other as it is. It fails where that would have more than limit bytes.
func Unpack(data []byte, limit int64) ([]byte, error) {
	if !Packed(data) {
		return data, nil
	}
	by, open := "gzip", func() (io.Reader, error) { return gzip.NewReader(bytes.NewReader(data)) }
	if bytes.HasPrefix(data, []byte(bzip2Magic)) {
		by, open = "bzip2", func() (io.Reader, error) { return bzip2.NewReader(bytes.NewReader(data)), nil }
	}
	out, err := bounded.Unpack(open, limit)
	switch {
	case errors.Is(err, bounded.ErrTooLarge):
		return nil, fmt.Errorf("it has more than %d bytes when it is unpacked", limit)
	case err != nil:
		return nil, fmt.Errorf("it is compressed by %s and damaged: %w", by, err)
	case Packed(out): // each layer would get the whole limit
		return nil, errors.New("it is compressed twice: unpack it first")
	}
	return out, nil
}
