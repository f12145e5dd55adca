package daemon

import (
	"errors"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/fencing/watchdog"
)

// BackstopVerb is the argument with which quorated is the backstop of the software watchdog.
const BackstopVerb = "watchdog"

// watchdogNote is there while the software watchdog is armed.
func (p Paths) watchdogNote() string { return filepath.Join(p.Run, "watchdog") }

func (p Paths) readWatchdogNote() (watchdog.Note, time.Duration, bool) {
	return watchdog.ReadNote(p.watchdogNote(), machineBoot())
}

// resetOnce is reset for the software watchdog and its backstop. A program in place of the kernel's reset is started by the one that takes the note away.
func (c *WatchdogConfig) resetOnce(p Paths) {
	if len(c.Reset) == 0 || !errors.Is(os.Remove(p.watchdogNote()), fs.ErrNotExist) {
		c.reset()
	}
}

// startBackstop starts a process that outlives this one, if the software watchdog is armed.
func startBackstop(p Paths, log hclog.Logger) {
	if _, _, armed := p.readWatchdogNote(); !armed {
		return
	}
	if err := subprocess.Detach(processArgs(BackstopVerb, p.Root), []string{"GOMAXPROCS=1"}); err != nil {
		log.Error("the watchdog has no process of its own: it ends if quorated is killed", "error", err)
	}
}

// RunBackstop resets the machine when the software watchdog is not fed and its own process has not done so. It returns when the watchdog is
// disarmed, and at once when another process does this.
func RunBackstop(o Options) error {
	p := PathsOf(o.Root)
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP) // meant for the daemon, which disarms it when nothing runs any more
	lock, err := os.OpenFile(p.watchdogNote()+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	launcher, err := subprocess.New(subprocess.Config{CgroupName: p.group()})
	if err != nil {
		return err
	}
	// The note is looked for after the lock is free again: the process that was started for a new one may have found it taken.
	for armed, fired := true, false; armed && !fired; _, _, armed = p.readWatchdogNote() {
		if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil {
			return nil
		}
		watchdog.Backstop(p.readWatchdogNote, watchdog.Now, launcher.KillAll, func(n watchdog.Note) {
			fired = true
			(&WatchdogConfig{Reset: n.Reset}).resetOnce(p)
		})
		if err := unix.Flock(int(lock.Fd()), unix.LOCK_UN); err != nil {
			return err
		}
	}
	return nil
}
