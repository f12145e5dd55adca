package cib

import (
	"bytes"
	"encoding/binary"
	"errors"
	"regexp"
	"sync"
	"unicode/utf16"
	"unicode/utf8"
)

// maxUnpacked bounds a compressed text in bytes, as plain files are bounded.
const maxUnpacked = 512 << 20

// DecodeText returns a text unpacked, as UTF-8 without a byte-order mark. Editors of Windows save UTF-16 with such a mark; a text
// with many NUL bytes and no mark is taken for UTF-16, too. Other
// data with such bytes is refused. XML that declares ISO 8859-1 is converted, and everything else comes back as it is.
func DecodeText(data []byte) ([]byte, error) {
	data, err := Unpack(data, maxUnpacked)
	if err != nil {
		return nil, err
	}
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(data, []byte("\xef\xbb\xbf")):
		return data[3:], nil
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		order, data = binary.LittleEndian, data[2:]
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		order, data = binary.BigEndian, data[2:]
	case len(data) >= 4 && data[0] != 0 && data[1] == 0 && data[3] == 0:
		order = binary.LittleEndian
	case len(data) >= 4 && data[0] == 0 && data[1] != 0 && data[2] == 0:
		order = binary.BigEndian
	case bytes.IndexByte(data, 0) >= 0:
		return nil, errors.New("this is no text: it has bytes of value 0")
	default:
		return fromLatin1(data), nil
	}
	if len(data)%2 != 0 {
		return nil, errors.New("the text is UTF-16 and ends in the middle of a character: it is not whole")
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return []byte(string(utf16.Decode(units))), nil
}

// latin1Declaration matches an XML declaration up to the end of the name of that encoding. Most calls of a tool read no text.
var latin1Declaration = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(<\?xml\s[^>]*encoding\s*=\s*["'])(?i:iso[-_]?8859-1|latin-?1)(["'])`)
})

func fromLatin1(data []byte) []byte {
	at := latin1Declaration().FindSubmatchIndex(data[:min(len(data), 200)])
	if at == nil {
		return data
	}
	out := append(bytes.Clone(data[:at[3]]), "UTF-8"...)
	for _, b := range data[at[4]:] {
		out = utf8.AppendRune(out, rune(b))
	}
	return out
}
