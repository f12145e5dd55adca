package daemon

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/fencing/watchdog"
)

// BackstopVerb is the argument with which quorated is the backstop of the watchdog.
const BackstopVerb = "watchdog"

// watchdogNote is there while the watchdog is armed.
func (p Paths) watchdogNote() string { return filepath.Join(p.Run, "watchdog") }

func (p Paths) readWatchdogNote() (watchdog.Note, time.Duration, bool) {
	return watchdog.ReadNote(p.watchdogNote(), machineBoot())
}

// backstopRestarts is how often the backstop is started again at once between two feedings. One that ends more often waits for the next.
const backstopRestarts = 3

// backstop keeps a process running that outlives this one, while the watchdog is armed. That process has a file locked, so its end is
// noticed also if an earlier daemon has started it.
type backstop struct {
	paths Paths

	mu       sync.Mutex // guards what follows
	log      hclog.Logger
	watched  bool
	restarts int // since the last call of ensure
}

// logTo changes the logger: the first start comes before the configuration is read.
func (b *backstop) logTo(log hclog.Logger) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log = log
}

// ensure starts the process if it is needed and not there.
func (b *backstop) ensure() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.restarts = 0
	if b.watched || !b.needed() {
		return nil
	}
	return b.start()
}

func (b *backstop) needed() bool {
	_, _, armed := b.paths.readWatchdogNote()
	return armed
}

// start starts the process unless there is one, and has it watched. The caller holds mu.
func (b *backstop) start() error {
	// A lock of flock(2) belongs to the open file: the process has it from its first moment, and the next opening waits for it.
	open := func() (*os.File, error) {
		return os.OpenFile(b.paths.watchdogNote()+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	}
	lock, err := open()
	if err == nil {
		if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
			err = subprocess.Detach(processArgs(BackstopVerb, b.paths.Root), []string{"GOMAXPROCS=1"}, lock)
		}
		lock.Close()
	}
	if err == nil {
		lock, err = open()
	}
	if err != nil {
		return fmt.Errorf("start the process of the watchdog: %w", err)
	}
	b.watched = true
	go b.watch(lock)
	return nil
}

// watch starts the process again as soon as it has ended: until then nothing would act if this one stood still.
func (b *backstop) watch(lock *os.File) {
	for errors.Is(unix.Flock(int(lock.Fd()), unix.LOCK_EX), unix.EINTR) {
	}
	_ = unix.Flock(int(lock.Fd()), unix.LOCK_UN) // an agent that is being started has a copy of the descriptor
	lock.Close()
	b.mu.Lock()
	b.watched = false
	b.restarts++
	log, restart := b.log, b.restarts <= backstopRestarts && b.needed()
	var err error
	if restart {
		err = b.start()
	}
	b.mu.Unlock() // the log may block, and feeding must not
	if err != nil {
		log.Error("the watchdog's own process has ended and cannot be started again", "error", err)
	} else if restart {
		log.Warn("the watchdog's own process has ended and was started again")
	}
}

// backed is the watchdog with its backstop.
type backed struct {
	watchdog.Device
	backstop *backstop
}

// Feed implements watchdog.Device.
func (b backed) Feed() error { return errors.Join(b.Device.Feed(), b.backstop.ensure()) }

// FeedLast implements watchdog.Device.
func (b backed) FeedLast() error { return errors.Join(b.Device.FeedLast(), b.backstop.ensure()) }

// RunBackstop resets the machine when the watchdog is not fed and its own process has not done so. It returns when the watchdog is
// disarmed.
func RunBackstop(o Options) error {
	p := PathsOf(o.Root)
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP) // meant for the daemon, which disarms it when nothing runs any more
	syscall.CloseOnExec(subprocess.DetachedFile)                   // the lock must not outlive this process in the program that resets
	launcher, err := subprocess.New(subprocess.Config{CgroupName: p.group()})
	if err != nil {
		return err
	}
	watchdog.Backstop(p.readWatchdogNote, watchdog.Now, launcher.KillAll, func(n watchdog.Note) { resetOnce(p, n) })
	return nil
}
