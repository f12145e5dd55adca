package daemon

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api/client"
)

// The very first answer of a member that starts is that of a member. "This node is in no cluster" broke "crm cluster start --all", and
// advised making a new cluster.
func TestStart_FirstAnswer(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.found()
	d := m.start()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for {
		s, err := m.client().State(ctx, true)
		var answer *client.Error
		switch {
		case errors.As(err, &answer), ctx.Err() != nil:
			t.Fatalf("State() = %v\n%s", err, d.out)
		case err != nil: // it does not listen yet
			time.Sleep(time.Millisecond)
		case s.Member("alpha") == nil:
			t.Fatalf("the first state, of index %d, lacks the node itself", s.Index)
		default:
			return
		}
	}
}
