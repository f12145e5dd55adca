package admin

import (
	"context"
	"time"
)

// PollTime is how often a state is asked for that no request waits for.
const PollTime = 50 * time.Millisecond

// Poll asks again until done or the context ends.
func Poll(ctx context.Context, f func() (done bool, err error)) error {
	tick := time.NewTicker(PollTime)
	defer tick.Stop()
	for {
		done, err := f()
		if done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}
