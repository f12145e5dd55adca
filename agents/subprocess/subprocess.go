// Package subprocess starts programs for the runner, and for nothing else: resource agents, fence agents and
// the node process. It is Linux only.
//
// What it guarantees for each run:
//   - No shell: a path, an argument list and exactly the listed environment, plus QUORATE_RUN, a random
//     mark by which processes of the run can be found again. Working directory "/" unless said otherwise.
//   - Descriptors 0, 1, 2 and no other. Standard input is /dev/null or the given bytes.
//   - A session and process group of its own, and a control group of its own where the system has one that
//     can be written (version 2, else version 1).
//   - A deadline. When it passes, or the context ends, the process group gets SIGTERM, after the grace time
//     (or as soon as the main process is gone) every process of the run gets SIGKILL: through the control
//     group, or, without one, by process group, session, descent and mark. Of an agent's start that times out only the
//     process group is killed; the rest is when the resource has stopped (detached.go).
//   - The run ends when its main process ends, also where a daemon that it started holds the pipes. What
//     such a daemon writes later is read and thrown away, since closing the pipe would kill it by SIGPIPE.
//   - Bounded output: the beginning of standard output and the end of both streams are kept, the rest is
//     counted and hashed only.
//
// Processes that a run leaves behind on purpose (services) are not touched when it ends in time.
//
// A Launcher may be used by several goroutines. Run, which must be called once, reaps the orphans that the
// kernel gives to this process and removes control groups that have become empty.
//
// The package also has the checks of program files (Directory): owner, modes, symbolic links and pinned
// hashes.
package subprocess

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents"
)

// Limits and times, with their reasons.
const (
	// DefaultGrace is between SIGTERM and SIGKILL. Fencing waits for it when a stop hangs, so it is short.
	DefaultGrace = 2 * time.Second
	// killWait is how long a killed tree may take to be gone. What is still there then hangs in the kernel.
	killWait = 2 * time.Second
	// killPoll is the pause between two looks at a tree that was killed.
	killPoll = 5 * time.Millisecond
	// execPoll is the pause between two looks at a process that seems to become another program, and execTries how many there are.
	execPoll, execTries = time.Millisecond, 10
	// sweepPause is the least time between two looks for control groups that have become empty, which follow the end of a
	// run: each service has one, and an empty one does no harm.
	sweepPause = 10 * time.Second
	// drainLimit bounds what is still read from a pipe after the end of the main process; a pipe holds 64 KiB
	// by default and 1 MiB at most.
	drainLimit = 1 << 20
	// maxLingering bounds the pipes of daemons that are read on. The oldest is closed first.
	maxLingering = 2048
	// MaxHead and MaxTail bound what is kept of each stream.
	MaxHead = 2 << 20
	MaxTail = 64 << 10
	// markName is the environment variable by which processes of a run are known.
	markName = "QUORATE_RUN"
)

// ErrClosed answers a start after Close.
var ErrClosed = errors.New("launcher is closed")

// Config says how a Launcher works. The zero value is usable.
type Config struct {
	// Cgroup chooses the control group: "" = the best that is there (version 2, version 1, none), "v2", "v1"
	// or "none" allow only that. Without a control group runs are ended by process group, descent and mark.
	Cgroup string
	// CgroupName names the directory below this process's own control group; "" = "runs".
	CgroupName string
	// Journal is a directory (made with mode 0700) in which each run is written down while it goes on, so that the
	// next process can end what this one left when it was killed (Recover). It needs to outlive the process,
	// not the machine. "" = none.
	Journal string
	// FormerJournal is where an earlier release kept it, which Recover reads, too. "" = nowhere.
	FormerJournal string
	// Asker is the user as whom agents are asked for their metadata; one that cannot answer so is asked as the spec says. nil = always so.
	Asker *Credential
	// Asked is told of each program that was run for its metadata; nil = nobody is.
	Asked func(ref agents.Ref, program Program, user *Credential, o *Outcome)
}

// Launcher starts programs. Make it with New.
type Launcher struct {
	group    cgroup
	journal  journal
	detached detached
	asker    *Credential
	asked    func(agents.Ref, Program, *Credential, *Outcome)

	// starting is held while a process is started and while orphans are reaped, so that a process which was
	// started but is not yet in mains is never taken for an orphan.
	starting sync.Mutex
	mains    map[int]bool // pids that somebody waits for
	closed   bool
	ending   atomic.Bool // the machine is about to be reset

	adopt  sync.Once     // closes adopts
	adopts chan struct{} // closed when orphans are given to this process

	mu        sync.Mutex
	lingering []*os.File // pipes of daemons, oldest first
	emptying  []string   // control groups that a daemon kept, removed when empty
	swept     time.Time  // when they were looked at last
	readers   sync.WaitGroup
}

// New makes a Launcher. It makes this process the one that orphans are given to (PR_SET_CHILD_SUBREAPER)
// when there is no control group, because then descent is one way to find the processes of a run.
func New(cfg Config) (*Launcher, error) {
	group, err := findCgroup(cfg)
	if err != nil {
		return nil, err
	}
	l := &Launcher{group: group, journal: journal{dir: cfg.Journal, former: cfg.FormerJournal}, asker: cfg.Asker, asked: cfg.Asked, mains: map[int]bool{}, adopts: make(chan struct{})}
	if cfg.Journal != "" {
		if !filepath.IsAbs(cfg.Journal) {
			return nil, fmt.Errorf("journal of runs %q: the path must be absolute", cfg.Journal)
		}
		if err := os.MkdirAll(cfg.Journal, 0o700); err != nil {
			return nil, fmt.Errorf("journal of runs: %w", err)
		}
		info, err := os.Stat(cfg.Journal)
		if err != nil {
			return nil, fmt.Errorf("journal of runs: %w", err)
		}
		if err := CurrentOwner().Check(cfg.Journal, info); err != nil {
			return nil, fmt.Errorf("journal of runs: %w", err)
		}
	}
	l.detached.dir = cfg.Journal
	if err := l.detached.load(); err != nil {
		return nil, fmt.Errorf("journal of runs: %w", err)
	}
	if group.version == 0 || os.Getpid() == 1 { // the first process of a container gets orphans anyway
		if err := l.becomeReaper(); err != nil {
			return nil, fmt.Errorf("become the reaper of orphans: %w", err)
		}
	}
	return l, nil
}

// Seal marks all descriptors of this process from 3 on close-on-exec, except those in keep, so that nothing
// which this process inherited reaches a program.
func Seal(keep ...int) error {
	if err := unix.CloseRange(3, ^uint(0)>>1, unix.CLOSE_RANGE_CLOEXEC); err != nil {
		// Kernels before 5.11 have no such call; go through the list instead.
		entries, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			return fmt.Errorf("list own descriptors: %w", err)
		}
		for _, e := range entries {
			if fd, err := strconv.Atoi(e.Name()); err == nil && fd > 2 {
				unix.CloseOnExec(fd)
			}
		}
	}
	for _, fd := range keep {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETFD, 0); err != nil {
			return fmt.Errorf("keep descriptor %d: %w", fd, err)
		}
	}
	return nil
}

// Cgroup says which kind of control group is used: "v2", "v1" or "none".
func (l *Launcher) Cgroup() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return [...]string{"none", "v1", "v2"}[l.group.version]
}

// Exec runs the program until it ends or is ended. An error means that it was not started; everything
// else is in the outcome. Exec returns at most grace + 4 s after the timeout or the end of ctx.
func (l *Launcher) Exec(ctx context.Context, spec Spec) (Outcome, error) {
	if err := spec.validate(); err != nil {
		return Outcome{}, err
	}
	if err := ctx.Err(); err != nil {
		return Outcome{}, fmt.Errorf("run %s: %w", spec.Path, err)
	}
	r, err := l.start(&spec)
	if err != nil {
		return Outcome{}, err
	}
	return l.finish(ctx, r), nil
}

// run is a started program.
type run struct {
	spec    *Spec
	proc    *os.Process
	pid     int
	mark    string
	entry   *os.File // in the journal; nil = none
	cgroup  string   // directory, "" = none
	version int
	started time.Time
	out     *capture
	err     *capture
	stdin   *os.File
	exited  chan struct{} // closed when the main process has ended (but is not yet reaped)
	feeding sync.WaitGroup
}

func (l *Launcher) finish(ctx context.Context, r *run) Outcome {
	o := Outcome{PID: r.pid, Started: r.started, Cgroup: r.cgroup}
	timer := time.NewTimer(r.spec.Timeout - time.Since(r.started))
	defer timer.Stop()
	select {
	case <-r.exited:
	case <-timer.C:
		o.TimedOut = true
	case <-ctx.Done():
		o.Cancelled = true
	}
	gone := true
	if o.TimedOut || o.Cancelled {
		grace := r.spec.Grace
		if grace == 0 {
			grace = DefaultGrace
		}
		// The leader is not reaped before the end of this function, so the group is still ours. An error
		// means that nobody is left in it.
		_ = unix.Kill(-r.pid, unix.SIGTERM)
		wait := time.NewTimer(grace)
		select {
		case <-r.exited:
		case <-wait.C:
		}
		wait.Stop()
		o.Killed = true
		if o.TimedOut && r.spec.owner != "" && l.detached.add(r.spec.owner, r.mark) == nil {
			_ = unix.Kill(-r.pid, unix.SIGKILL)
		} else {
			o.Leftover = l.killTree(r)
		}
		last := time.NewTimer(killWait)
		select {
		case <-r.exited:
		case <-last.C:
			gone = false
		}
		last.Stop()
	}
	o.Duration = time.Since(r.started)
	if r.stdin != nil {
		_ = r.stdin.SetWriteDeadline(time.Unix(1, 0)) // wakes the feeder; it closes the pipe
		r.feeding.Wait()
	}
	outEnd, errEnd := r.out.stop(), r.err.stop()
	o.Stdout, o.Stderr = r.out.stream(), r.err.stream()
	sum := sha256.New()
	sum.Write(r.out.sum.Sum(nil))
	sum.Write(r.err.sum.Sum(nil))
	o.SHA256 = hex.EncodeToString(sum.Sum(nil))
	l.linger(r.out.pipe, outEnd)
	l.linger(r.err.pipe, errEnd)
	if !gone {
		// Hangs in the kernel. Nobody can wait for that; whenever it ends, it is reaped.
		o.Exit = -1
		go func() {
			<-r.exited
			l.reap(r)
		}()
		l.keepGroup(r)
		l.journal.leave(r.entry)
		return o
	}
	o.Exit, o.Signal = l.reap(r)
	l.dropGroup(r)
	l.journal.leave(r.entry)
	return o
}

// buffers for discarding, shared so that a quiet daemon costs no buffer.
var buffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

func discard(pipe *os.File) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return
	}
	_ = pipe.SetReadDeadline(time.Time{})
	_ = raw.Read(func(fd uintptr) bool {
		buf := buffers.Get().(*[32 << 10]byte)
		defer buffers.Put(buf)
		for {
			n, err := unix.Read(int(fd), buf[:])
			switch {
			case errors.Is(err, unix.EINTR):
			case errors.Is(err, unix.EAGAIN):
				return false // wait until there is more
			case err != nil || n == 0:
				return true
			}
		}
	})
}

// Close stops reading from daemons' pipes and refuses further starts. It ends no process. Runs must have
// returned before.
func (l *Launcher) Close() error {
	l.starting.Lock()
	l.closed = true
	l.starting.Unlock()
	l.mu.Lock()
	for _, pipe := range l.lingering {
		pipe.Close()
	}
	l.mu.Unlock()
	l.readers.Wait()
	l.journal.close()
	l.sweep()
	if l.group.dir != "" {
		_ = unix.Rmdir(l.group.dir) // fails while services live in groups below it, as it should
	}
	return nil
}
