package shell

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// Each line can be reached in a window of 80 by 24, and the position outlives an update.
func TestPager(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	p := &pager{out: &out, size: func() (int, int) { return 80, 24 }}
	var lines []string
	for i := range 60 {
		lines = append(lines, fmt.Sprintf("node%d.", i+1))
	}
	for _, row := range []struct{ keys, first, last string }{
		{"", "node1.", "node23."}, {"\x1b[Bj", "node3.", "node25."}, {" ", "node25.", "node47."}, {"\x1b[6~ ", "node38.", "node60."},
		{"kx", "node37.", "node59."}, {"g\x1b[A", "node1.", "node23."},
	} {
		if p.press(row.keys) {
			t.Fatalf("%q quits", row.keys)
		}
		out.Reset()
		if err := p.show(lines, "12:00:00"); err != nil {
			t.Fatal(err)
		}
		if got := out.String(); !strings.Contains(got, "J"+row.first) || !strings.Contains(got, row.last+"\x1b[24;1H") {
			t.Errorf("after %q: %q, want %s to %s", row.keys, got, row.first, row.last)
		}
	}
	if !p.press("q") {
		t.Error("q does not quit")
	}
}
