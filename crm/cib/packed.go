package cib

import (
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"fmt"
	"io"
)

const bzip2Magic, gzipMagic = "BZh", "\x1f\x8b"

// Packed reports whether Unpack has something to do.
func Packed(data []byte) bool {
	return bytes.HasPrefix(data, []byte(bzip2Magic)) || bytes.HasPrefix(data, []byte(gzipMagic))
}

// Unpack returns the content of a document that was compressed by bzip2, as Pacemaker keeps its inputs, or by gzip, and any
// other as it is. It fails where that would have more than limit bytes.
func Unpack(data []byte, limit int64) ([]byte, error) {
	var from io.Reader
	var by string
	switch {
	case bytes.HasPrefix(data, []byte(bzip2Magic)):
		from, by = bzip2.NewReader(bytes.NewReader(data)), "bzip2"
	case bytes.HasPrefix(data, []byte(gzipMagic)):
		z, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			return nil, fmt.Errorf("it is compressed by gzip and damaged: %w", err)
		}
		from, by = z, "gzip"
	default:
		return data, nil
	}
	out, err := io.ReadAll(io.LimitReader(from, limit+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("it is compressed by %s and damaged: %w", by, err)
	case int64(len(out)) > limit:
		return nil, fmt.Errorf("it has more than %d bytes when it is unpacked", limit)
	}
	return out, nil
}
