package daemon

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/daemon/tiebreaker"
	"github.com/quorate/quorate/fencing/watchdog"
)

// firstLookTime is how long the first permission to arm waits for the first look at the slot.
const firstLookTime = time.Second

// sbdWatchdog is a watchdog with a shared disk that sbd may still have. The slot is left alone until the watchdog is first
// to be armed: the first look clears it, and could wipe out a message that sbd has not read yet.
type sbdWatchdog struct {
	*watchdog.Keeper
	wanted, looked chan struct{}
	want           sync.Once
}

func newSbdWatchdog(keeper *watchdog.Keeper) *sbdWatchdog {
	return &sbdWatchdog{Keeper: keeper, wanted: make(chan struct{}), looked: make(chan struct{})}
}

// FeedUntil implements runner.Watchdog.
func (d *sbdWatchdog) FeedUntil(until time.Duration) error {
	d.want.Do(func() {
		close(d.wanted)
		select {
		case <-d.looked:
		case <-time.After(firstLookTime):
		}
	})
	return d.Keeper.FeedUntil(until)
}

// watch looks at the slot from the first permission on, or at once if an earlier daemon has armed the watchdog.
func (d *sbdWatchdog) watch(ctx context.Context, c *WatchdogConfig, p Paths, launcher *subprocess.Launcher, disks *tiebreaker.Disks, log hclog.Logger) {
	if !d.Armed() {
		select {
		case <-d.wanted:
		case <-ctx.Done():
			return
		}
	}
	w, err := c.watcher(p, d.Keeper, launcher, log)
	if err != nil {
		log.Error("the shared disk cannot be read", "error", err)
		return
	}
	looked := sync.OnceFunc(func() { close(d.looked) })
	w.Allow = func(until time.Duration) {
		d.Allow(until)
		looked()
	}
	disks.Watcher.Store(w)
	w.Run(ctx)
}
