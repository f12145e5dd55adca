package plain

import (
	"strings"
	"testing"
)

func TestEscape(t *testing.T) {
	for _, row := range []struct{ in, text, line string }{
		{"Größe\t日本 \uFFFD \\u", "Größe\t日本 \uFFFD \\u", "Größe\t日本 \uFFFD \\u"},
		{"\x1b[2K\nforged\r", `\u001b[2K` + "\nforged" + `\u000d`, `\u001b[2K\u000aforged\u000d`},
		{"a\u009bb\x9bc\x7f\x00", `a\u009bb\u009bc\u007f\u0000`, `a\u009bb\u009bc\u007f\u0000`},
		{"Latin-1: \xe4", "Latin-1: \xe4", "Latin-1: \xe4"},
		{"a\u202eb\u2028\u2066", "a\u202eb\u2028\u2066", `a\u202eb\u2028\u2066`},
	} {
		var written strings.Builder
		if n, err := (Writer{&written}).Write([]byte(row.in)); n != len(row.in) || err != nil || written.String() != row.text || Text(row.in) != row.text {
			t.Errorf("Text(%q) = %q and Write() gives %q, want %q", row.in, Text(row.in), written.String(), row.text)
		}
		if got := Line(row.in); got != row.line {
			t.Errorf("Line(%q) = %q, want %q", row.in, got, row.line)
		}
	}
}
