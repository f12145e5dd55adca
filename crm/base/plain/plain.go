// Package plain keeps what users have written from acting on a terminal or on a program that reads lines. It is the one
// place where such text is escaped. An escape has the form \u001b, which means the same in JSON and TOML.
package plain

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text escapes all control characters but line feeds and tabs, and those that change the direction of writing. It is
// for a whole output.
func Text(text string) string { return escape(text, isControl) }

// Line also escapes what begins another line. It is for a part of one line.
func Line(text string) string {
	return escape(text, func(r rune) bool { return isControl(r) || r == '\n' || r == '\u2028' || r == '\u2029' })
}

func isControl(r rune) bool {
	return unicode.IsControl(r) && r != '\n' && r != '\t' || unicode.Is(unicode.Bidi_Control, r)
}

func escape(text string, acts func(rune) bool) string {
	var b strings.Builder
	done := 0
	for i, r := range text {
		if r >= ' ' && r <= '~' {
			continue
		}
		size := utf8.RuneLen(r)
		if r == utf8.RuneError && !strings.HasPrefix(text[i:], "\uFFFD") {
			r, size = rune(text[i]), 1 // a terminal may take the byte for the character of that number
		}
		if acts(r) {
			b.WriteString(text[done:i])
			_, _ = fmt.Fprintf(&b, `\u%04x`, r)
			done = i + size
		}
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}

// Writer passes what is written through Text. Each write must hold whole characters.
type Writer struct{ To io.Writer }

// Write implements io.Writer.
func (w Writer) Write(data []byte) (int, error) {
	if _, err := io.WriteString(w.To, Text(string(data))); err != nil {
		return 0, err
	}
	return len(data), nil
}
