package disk

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPaths(t *testing.T) {
	for list, want := range map[string]string{"/a": "/a", "/a,/b": "/a /b", "/a; /b ;/c;": "/a /b /c", "/a,b": "/a,b", "": "", ",/a": "", "/a,/a": "", "/a,/b,/c,/d": ""} {
		if got, err := Paths(list); strings.Join(got, " ") != want || (err != nil) != (want == "") {
			t.Errorf("Paths(%q) = %q, %v, want %q", list, got, err, want)
		}
	}
}

// Each letter is a device: s has a slot of the node, n has none, and x is broken.
func TestSend_NeedsAMajority(t *testing.T) {
	for _, row := range []struct {
		devices string
		watched int
		ok      bool
	}{{"s", 1, true}, {"n", 1, false}, {"ss", 2, true}, {"sx", 2, false}, {"sxs", 3, true}, {"sxx", 3, false}, {"snn", 3, false},
		{"s", 3, false}, {"ss", 3, true}, {"snn", 1, true}, {"ssx", 1, false}} {
		var paths []string
		for _, kind := range row.devices {
			path := device(t)
			paths = append(paths, path)
			if err := Create(path, 5*time.Second, false); err != nil {
				t.Fatal(err)
			}
			d, err := Open(path)
			if err == nil && kind == 's' {
				_, err = d.Slot("alpha", true)
			} else if err == nil && kind == 'x' {
				err = os.Truncate(path, 0)
			}
			if err != nil || d.Close() != nil {
				t.Fatal(err)
			}
		}
		if wait, err := Send(paths, row.watched, "alpha", Reset, "beta"); (err == nil) != row.ok || row.ok && wait == 0 {
			t.Errorf("Send() to %s for a node that watches %d = %v, %v", row.devices, row.watched, wait, err)
		}
		if row.devices == "sxs" {
			if nodes, err := Reachable(paths); err != nil || !slices.Equal(nodes, []string{"alpha"}) {
				t.Errorf("Reachable() = %q, %v", nodes, err)
			}
		}
	}
}

func TestWatcher_ContinuesByAReadQuorum(t *testing.T) {
	var allowed time.Duration
	a, b, c := &watched{path: "/a"}, &watched{path: "/b"}, &watched{path: "/c"}
	w := &Watcher{devices: []*watched{a, b, c}, Allow: func(until time.Duration) { allowed = until }, Now: func() time.Duration { return 9 * time.Second }}
	step := func(d *watched, at, want time.Duration) {
		t.Helper()
		if w.allow(d, at*time.Second, (at+5)*time.Second); allowed != want*time.Second {
			t.Fatalf("after a look at %s at %d, the node may continue until %v, want %d s", d.path, at, allowed, want)
		}
	}
	step(a, 1, 0)
	step(b, 2, 6)
	step(b, 3, 6)
	// c comes late and has a message. Its twin may stand on a, which has not been read since.
	c.cleared = 4 * time.Second
	step(c, 5, 6)
	step(b, 6, 6)
	if got := w.Trouble(); got != "/a does not answer" {
		t.Errorf("Trouble() = %q", got)
	}
	step(a, 7, 11)
	step(c, 8, 12)
}
