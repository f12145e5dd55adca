package simtest

import (
	"testing"
	"time"
)

// After a cold start on links where every answer takes more than half a second, all nodes catch up and services start (I19).
func TestSlowLinks_ColdStart(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, kind: fenceStatus, script: func(w *world) {
		for _, c := range w.clients {
			c.stopped = true
		}
		w.net.delay = 150 * time.Millisecond
		w.coldStart()
		w.run(w.now + 40*time.Second)
		for _, name := range exclusives {
			w.want(len(w.ledger.holders(name)) == 1, "%s does not run", name)
		}
	}}
	fail(t, simulate(t, cfg), cfg)
}
