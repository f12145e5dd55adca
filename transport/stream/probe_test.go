package stream

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// A probe waits behind the messages of its link, so it is answered only where they arrive. Padded probes are answered as well.
func TestProbe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, w := newMemNet(), newWorld(t)
		a, b := w.newNode(1, m.use), w.newNode(2, m.use)
		stall := make(chan struct{})
		b.stall = stall
		a.run(memA, "10.1.0.1:5404")
		b.run(memB, "10.1.0.2:5404")
		setPeers(t, b, a)
		setPeers(t, a, b)
		a.waitUps(2)
		b.waitUps(2)
		if err := a.Send(2, transport.ClassRaft, []byte{1}); err != nil {
			t.Fatal(err)
		}
		answered := func(want ...membership.LinkID) {
			t.Helper()
			synctest.Wait()
			a.mu.Lock()
			defer a.mu.Unlock()
			if !slices.Equal(a.answered, want) {
				t.Errorf("answers on the links %v, want %v", a.answered, want)
			}
			a.answered = nil
		}
		answered()
		for range paddedPing {
			a.Probe(2, 0)
			a.Probe(2, 1)
			answered(1)
		}
		close(stall)
		answered(0)
		a.stop()
		b.stop()
	})
}
