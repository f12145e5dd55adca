package peer

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"

	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/transport"
)

const (
	// MaxPacked bounds what Pack may give for one answer, in bytes. The rest of a message is left for its other fields.
	MaxPacked = transport.MaxClient - 1024
	// maxUnpacked bounds what is read of packed data, in bytes.
	maxUnpacked = 512 << 20
)

// Pack encodes a large answer: JSON, compressed by gzip.
func Pack(v any) ([]byte, error) {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	if err := json.NewEncoder(z).Encode(v); err != nil {
		return nil, err
	}
	err := z.Close()
	return out.Bytes(), err
}

// Unpack decodes what Pack gave.
func Unpack(data []byte, v any) error {
	text, err := bounded.Unpack(func() (io.Reader, error) { return gzip.NewReader(bytes.NewReader(data)) }, maxUnpacked)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}
