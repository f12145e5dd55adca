package daemon

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/keyring"
)

// A removed node is reported once it has run for a while, also through a cut, and until its daemon is gone.
func TestRivals_Warning(t *testing.T) {
	var r rivals
	m, began := &command.Member{Name: "b", NodeID: 2}, time.Now()
	runs := fmt.Errorf("handshake: %w", keyring.ErrNotMember)
	for _, step := range []struct {
		name string
		at   time.Duration
		err  error
		want bool
	}{
		{"it comes back", 0, runs, false},
		{"it is switched off", rivalAsk, context.DeadlineExceeded, false},
		{"it comes back again", time.Minute, runs, false},
		{"it stays", time.Minute + rivalAfter, runs, true},
		{"it is cut off", 2 * time.Minute, context.DeadlineExceeded, true},
		{"it leaves", 3 * time.Minute, syscall.ECONNREFUSED, false},
	} {
		r.answered(m, step.err, began.Add(step.at))
		if got := strings.Contains(r.warning(), "b was removed"); got != step.want {
			t.Errorf("%s: warning() = %q, want one: %v", step.name, r.warning(), step.want)
		}
	}
}
