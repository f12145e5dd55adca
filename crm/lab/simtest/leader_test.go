package simtest

import (
	"testing"
	"time"

	"github.com/quorate/quorate/membership"
)

// TestDeafLeader: a leader that is heard, but hears nobody, is followed no longer as soon as it knows that, long before raft deposes it.
func TestDeafLeader(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		old := w.leader()
		var cut []pathKey
		for _, m := range w.machines {
			for l := range membership.LinkID(links) {
				if m != old {
					cut = append(cut, pathKey{m.id, old.id, l})
				}
			}
		}
		w.cutFor(20*time.Second, cut)
		w.run(w.now + 3*time.Second)
		followed := true
		for _, m := range w.machines {
			followed = followed && (m == old || m.proc == nil || !m.proc.n.Role().Acting)
		}
		w.want(!followed, "%s, which hears nobody, is followed for 3 s", old.name)
	})
}
