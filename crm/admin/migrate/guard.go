package migrate

import (
	"context"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/store/command"
)

// guardUnit runs Guard on each node from before a handover until it has ended there, also after a boot.
const guardUnit = "quorate-migrate.service"

// Pauses of a guard.
const (
	guardPoll = time.Second
	// guardTurn is how much longer each node waits than the one before it in corosync.conf, so that one takes the locks.
	guardTurn = 2 * time.Second
	// guardRetry is the pause after an attempt that has left something to do.
	guardRetry = 5 * time.Second
)

func startGuard(ctx context.Context) error {
	if err := systemctl(ctx, "enable", "--no-reload", guardUnit); err != nil {
		return err
	}
	if err := syncDir(wantsDir); err != nil {
		return err
	}
	return systemctl(ctx, "restart", guardUnit) // One that is about to end must not count.
}

// Guard ends a handover whose coordinator has gone: it puts the nearest manager in charge, and cleans this node up.
// It returns when nothing is left to do here. o.Goal is ignored.
func Guard(ctx context.Context, o Options) error {
	c, err := locate(ctx)
	if err != nil {
		return err
	}
	o.Goal = steps.Settle
	turn := time.Duration(slices.Index(c.names(), c.self)) * guardTurn
	for due := time.Now(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(guardPoll):
		}
		need := steps.NeedsTime
		if unlock, err := takeLock(); err == nil {
			unlock()
			need = ownNeed(ctx)
		}
		switch {
		case need == steps.NeedsNothing:
			// The lock lasts until the unit is disabled, so that the next move enables it afterwards.
			if unlock, err := takeLock(); err == nil {
				defer unlock()
				return systemctl(ctx, "disable", "--no-reload", guardUnit)
			}
		case need == steps.NeedsTime:
			due = time.Now().Add(turn)
		case time.Now().After(due):
			if err := settle(ctx, o); err != nil {
				o.Progress(err.Error())
			}
			due = time.Now().Add(guardRetry + rand.N(guardRetry))
		}
	}
}

// ownNeed looks at this node alone.
func ownNeed(ctx context.Context) steps.Need {
	o, err := observeHost(ctx)
	if err != nil {
		return steps.NeedsTime
	}
	var confirmed command.Phase
	w := &world{}
	if o.Daemon {
		w.observeQuorate(ctx)
		confirmed = w.Phase
	}
	thawed := false
	if !w.Quorum && o.Pacemaker {
		live, err := queryCIB(ctx)
		thawed = err == nil && !inMaintenance(live.doc)
	}
	return o.Need(confirmed, thawed)
}

func settle(ctx context.Context, o Options) error {
	c, err := connect(ctx, true)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Move(ctx, o)
	return err
}

// holdsWatchdog reports whether the daemon has armed the watchdog, by the note that it keeps meanwhile.
func holdsWatchdog() bool {
	_, err := os.Stat(runDir + "/watchdog")
	return err == nil
}
