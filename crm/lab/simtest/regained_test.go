package simtest

import (
	"testing"
	"time"
)

// The network of all nodes is down, and returns a moment later for one of them. The others have a leader by then, and do not
// fence it. One that stays away is fenced all the same.
func TestNetworkReturnsUnevenly(t *testing.T) {
	const outage = 30 * time.Second
	for _, c := range []struct {
		name   string
		later  time.Duration
		fenced bool
	}{
		{"a second later", time.Second, false},
		{"not for long", 25 * time.Second, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			scriptedOf(t, 3, func(w *world) {
				if w.power.kind == fenceWatchdog {
					return // all nodes reset themselves
				}
				fences := len(w.power.log)
				w.cutAll(outage, true, w.machines...)
				w.cutAll(outage+c.later, false, w.busiest())
				w.run(w.now + outage + 15*time.Second)
				w.want(len(w.power.log) > fences == c.fenced, "%d fencings, want some: %v", len(w.power.log)-fences, c.fenced)
				for _, name := range exclusives {
					w.want(len(w.ledger.holders(name)) == 1, "%s does not run 15 s after a majority is back", name)
				}
			})
		})
	}
}
