package daemon

import (
	"testing"
	"time"

	"github.com/quorate/quorate/membership"
)

func TestCertificateAlarms_EndWithTheWrongClock(t *testing.T) {
	t.Parallel()
	n := &network{alarms: map[membership.NodeID][]string{2: {"expired"}}}
	wrong, right := 9000*time.Hour, time.Millisecond
	for i, step := range []struct {
		ahead *time.Duration
		want  int
	}{{nil, 1}, {&wrong, 1}, {&right, 0}, {nil, 0}} {
		if got := n.certificateAlarms(2, step.ahead); len(got) != step.want {
			t.Errorf("step %d: alarms %q, want %d", i, got, step.want)
		}
	}
}
