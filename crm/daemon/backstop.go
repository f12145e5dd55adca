package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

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

// backstopLock is held by the backstop.
func (p Paths) backstopLock() (*os.File, error) {
	return os.OpenFile(p.watchdogNote()+".lock", os.O_RDWR|os.O_CREATE, 0o600)
}

// startBackstop starts a process that outlives this one, if the software watchdog is armed and has none.
func startBackstop(p Paths) error {
	if _, _, armed := p.readWatchdogNote(); !armed {
		return nil
	}
	lock, err := p.backstopLock()
	if err == nil {
		defer lock.Close()
		if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil {
			return nil
		}
		err = unix.Flock(int(lock.Fd()), unix.LOCK_UN)
	}
	if err == nil {
		err = subprocess.Detach(processArgs(BackstopVerb, p.Root), []string{"GOMAXPROCS=1"})
	}
	if err != nil {
		return fmt.Errorf("start the process of the software watchdog: %w", err)
	}
	return nil
}

// backed is the software watchdog. Each time it is fed, it sees to it that its backstop is there.
type backed struct {
	watchdog.Device
	paths Paths
}

// Feed implements watchdog.Device.
func (b backed) Feed() error { return errors.Join(b.Device.Feed(), startBackstop(b.paths)) }

// RunBackstop resets the machine when the software watchdog is not fed and its own process has not done so. It returns when the watchdog is
// disarmed, and at once when another process does this.
func RunBackstop(o Options) error {
	p := PathsOf(o.Root)
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP) // meant for the daemon, which disarms it when nothing runs any more
	lock, err := p.backstopLock()
	if err != nil {
		return err
	}
	defer lock.Close()
	launcher, err := subprocess.New(subprocess.Config{CgroupName: p.group()})
	if err != nil {
		return err
	}
	if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
		watchdog.Backstop(p.readWatchdogNote, watchdog.Now, launcher.KillAll, func(n watchdog.Note) { (&WatchdogConfig{Reset: n.Reset}).resetOnce(p) })
	}
	return nil
}
