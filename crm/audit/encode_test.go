package audit

import (
	"testing"
	"time"
)

// The reader encodes each record again with encoding/json, and refuses one that differs.
func FuzzEncode(f *testing.F) {
	for _, text := range []string{"", "plain <&>", `"`, `\`, "\n\x00", "\x7f", "ä\u2028", "\x80", "\xff"} {
		f.Add(text, "ü", int64(-1))
		f.Add("\xfe", text, int64(7))
	}
	f.Fuzz(func(t *testing.T, a, b string, n int64) {
		if len(a)+len(b) > 1000 {
			return
		}
		l := &Log{prev: zeroHash, cfg: Config{Node: a, Boot: b, Now: time.Now, Mono: func() time.Duration { return time.Duration(n) }}}
		line, err := l.encode("x", map[string]any{"text": a, "rest": []any{n, uint64(n), n > 0, []string{a, b}, []string(nil), map[string]any{a: 1, b: 2}}})
		if err != nil {
			t.Fatal(err)
		}
		if r, err := parseRecord(line); err != nil || r.data["text"] != valid(a) {
			t.Errorf("%s: %v", line, err)
		}
	})
}
