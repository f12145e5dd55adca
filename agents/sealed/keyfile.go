package sealed

import (
	"bytes"
	"io"
)

// KeyLines returns a file of keys or recipients of backups as age takes it: without the mark that some editors put first, and without spaces around its lines.
func KeyLines(text []byte) io.Reader {
	var out bytes.Buffer
	for line := range bytes.Lines(bytes.TrimPrefix(text, []byte("\ufeff"))) {
		out.Write(bytes.TrimSpace(line))
		out.WriteByte('\n')
	}
	return &out
}
