package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/fencing/watchdog"
)

// In a drill the disk is full for the raft log alone: to fill it really would damage the data of services. The node process ends as it does
// then, and so does each one after it, until the time is over or quorated is started anew, as it is after a fencing.

var errDiskDrill = fmt.Errorf("raft log: %w (a drill: the disk itself is not touched)", syscall.ENOSPC)

// diskDrillFile names the runner under which the disk is full, and until when by the monotonic clock.
func (p Paths) diskDrillFile() string { return filepath.Join(p.nodeDir(), "disk-drill") }

func thisRunner() string { return fmt.Sprintf("%s %d ", machineBoot(), os.Getppid()) }

// fillDisk has the disk be full soon.
func (d *instance) fillDisk(ask *drillAsked) error {
	until := watchdog.Now() + drillSoon + min(ask.Time, drillLongest)
	if err := os.WriteFile(d.paths.diskDrillFile(), fmt.Appendf(nil, "%s%d", thisRunner(), until), 0o600); err != nil {
		return err
	}
	d.note("drill", map[string]any{"actor": ask.Actor, "disk": true, "time_ms": ask.Time.Milliseconds()})
	time.AfterFunc(drillSoon, func() { d.loop.fail(errDiskDrill) })
	return nil
}

// diskDrilled reports whether such a drill goes on.
func (p Paths) diskDrilled() bool {
	text, err := os.ReadFile(p.diskDrillFile())
	if err != nil {
		return false
	}
	if until, err := strconv.ParseInt(strings.TrimPrefix(string(text), thisRunner()), 10, 64); err == nil && watchdog.Now() < time.Duration(until) {
		return true
	}
	_ = os.Remove(p.diskDrillFile()) // it would not count the next time either
	return false
}
