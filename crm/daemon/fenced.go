package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/fencing/watchdog"
)

// Exit codes of a node process that the cluster holds for fenced although it runs.
const (
	exitFenced = 79 // fencing-reaction=stop
	exitPanic  = 80 // fencing-reaction=panic
)

const (
	// fencedStop is how long each service may take to stop on a fenced node.
	fencedStop = 5 * time.Minute
	// panicTime is how long a reset may take to show. After that the node stops what it runs.
	panicTime = 10 * time.Second
)

// errFenced ends the daemon for good.
var errFenced = errors.New("this node was fenced and is still there: see \"crm fence history\" on another node, then start quorated again")

// fenced is what a node does that was fenced and is still there (fencing-reaction): others start its services, so they must not go
// on here. The error is for the administrator, who has to start the node again.
func (c *Config) fenced(ctx context.Context, p Paths, panics bool, run *runner.Runner, launcher *subprocess.Launcher, keeper *watchdog.Keeper, log hclog.Logger) error {
	if panics {
		log.Error("this node was fenced and is still there: the machine is reset")
		watchdog.Within(panicTime, func() { c.Watchdog.endMachine(p, keeper, launcher.KillAll, false, log) })
		select {
		case <-ctx.Done():
			return errFenced
		case <-time.After(panicTime):
		}
		log.Error("the machine was not reset")
	}
	log.Error("this node was fenced and is still there: it stops what it runs, and ends")
	if err := run.StopAll(ctx, fencedStop); err != nil {
		return fmt.Errorf("%w; services may still run here: %w", errFenced, err)
	}
	if keeper != nil {
		if err := keeper.Disarm(); err != nil { // nothing runs here that others start
			log.Error("the watchdog stays armed", "error", err)
		}
	}
	return errFenced
}
