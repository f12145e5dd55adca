package daemon

import (
	"testing"
	"time"
)

func TestHeap_Advice(t *testing.T) {
	const mb = 1 << 20
	for _, test := range []struct {
		name                  string
		after                 time.Duration
		allocated, live, held uint64
		decides               bool
		percent               int
		release               bool
	}{
		{"small and busy", time.Second, 50, 2, 40, true, 400, false},
		{"large and busy", time.Second, 50, 100, 400, true, 200, false},
		{"large and busy, without a vote", time.Second, 50, 100, 400, false, 50, false},
		{"small and busy, without a vote", time.Second, 50, 2, 40, false, 400, false},
		{"some work", memoryLook, 6, 2, 40, true, 100, false},
		{"a short lull", time.Second, 0, 2, 40, true, 100, false},
		{"idle again", memoryLook, 0, 2, 40, true, 100, true},
		{"idle, and hardly grown", memoryLook, 0, 2, 31, true, 100, false},
	} {
		h := heap{time.Time{}.Add(test.after), test.allocated * mb, test.live * mb, test.held * mb}
		if percent, release := h.advice(heap{}, 30*mb, test.decides); percent != test.percent || release != test.release {
			t.Errorf("%s: %d %%, release %v; want %d, %v", test.name, percent, release, test.percent, test.release)
		}
	}
}
