package plain

import (
	"errors"
	"strings"
	"testing"
)

func TestEscape(t *testing.T) {
	for _, row := range []struct{ in, text, line string }{
		{"Größe\t日本 \uFFFD \\u", "Größe\t日本 \uFFFD \\u", "Größe\t日本 \uFFFD \\u"},
		{"\x1b[2K\nforged\r", `\u001b[2K` + "\nforged" + `\u000d`, `\u001b[2K\u000aforged\u000d`},
		{"a\u009bb\x9bc\x7f\x00", `a\u009bb\u009bc\u007f\u0000`, `a\u009bb\u009bc\u007f\u0000`},
		{"Latin-1: \xe4", "Latin-1: \xe4", "Latin-1: \xe4"},
		{"a\u202eb\u2066\u200f\u061c", `a\u202eb\u2066\u200f\u061c`, `a\u202eb\u2066\u200f\u061c`},
		{"שלום\u2028\u2029", "שלום\u2028\u2029", `שלום\u2028\u2029`},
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

func TestSprintf(t *testing.T) {
	const two = "a\n\x1bb"
	const line, block = `a\u000a\u001bb`, "a\n" + `\u001bb`
	for _, row := range []struct {
		format string
		args   []any
		want   string
	}{
		{"%s\n", []any{two}, block + "\n"},
		{"%s%s", []any{two, two}, block + block},
		{"%s:\n%s\n  %v\n", []any{two, two, errors.New(two)}, line + ":\n" + block + "\n  " + line + "\n"},
		{"%d%% %-*s|%5.1f %q %s", []any{1, 3, "x", 2.0, two, []string{two}}, `1% x  |  2.0 "a\n\x1bb" [` + line + "]"},
	} {
		if got := Sprintf(row.format, row.args...); got != row.want {
			t.Errorf("Sprintf(%q) = %q, want %q", row.format, got, row.want)
		}
	}
}
