package subprocess

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// markBytes is the size of a mark, which is written in hex.
const markBytes = 12

func newMark() string {
	var b [markBytes]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

func (l *Launcher) start(spec *Spec) (*run, error) {
	r := &run{spec: spec, mark: newMark(), exited: make(chan struct{})}
	fail := func(err error, close ...*os.File) (*run, error) {
		for _, f := range close {
			if f != nil {
				f.Close()
			}
		}
		return nil, notRun(spec.Path, err)
	}
	outR, outW, err := os.Pipe()
	if err != nil {
		return fail(err)
	}
	errR, errW, err := os.Pipe()
	if err != nil {
		return fail(err, outR, outW)
	}
	var in *os.File
	if spec.Stdin == nil {
		in, err = os.Open(os.DevNull)
	} else {
		in, r.stdin, err = os.Pipe()
	}
	if err != nil {
		return fail(err, outR, outW, errR, errW)
	}
	attr := &os.ProcAttr{
		Dir:   spec.Dir,
		Env:   append(slices.Clone(spec.Env), markName+"="+r.mark),
		Files: []*os.File{in, outW, errW},
		Sys:   &syscall.SysProcAttr{Setsid: true},
	}
	if spec.script != nil {
		attr.Files = append(attr.Files, spec.script)
	}
	if attr.Dir == "" {
		attr.Dir = "/"
	}
	if u := spec.User; u != nil {
		attr.Sys.Credential = &syscall.Credential{Uid: u.UID, Gid: u.GID, Groups: u.Groups}
	}
	argv := append([]string{spec.Path}, spec.Args...)
	if r.entry, err = l.journal.enter(r.mark, spec.Path, spec.Label); err != nil {
		return fail(err, in, outR, outW, errR, errW, r.stdin)
	}
	r.started = time.Now()
	r.proc, r.cgroup, r.version, err = l.spawn(spec.Path, argv, attr, r.mark)
	in.Close()
	outW.Close()
	errW.Close()
	if err != nil {
		l.journal.leave(r.entry)
		return fail(err, outR, errR, r.stdin)
	}
	r.pid = r.proc.Pid
	// What the daemon is spared by the kernel when memory is short is not for services (proc(5), oom_score_adj). It may have ended.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", r.pid), []byte("0"), 0)
	r.out, r.err = newCapture(outR, spec.Head, spec.Tail, spec.Output), newCapture(errR, 0, spec.Tail, nil)
	if r.stdin != nil {
		r.feeding.Go(func() {
			// An error here means that the program did not read its input; its exit code says what came of it.
			_, _ = r.stdin.Write(spec.Stdin)
			r.stdin.Close()
		})
	}
	if spec.Started != nil {
		spec.Started(r.pid, r.cgroup, r.mark)
	}
	go func() {
		awaitExit(r.pid)
		close(r.exited)
	}()
	return r, nil
}

// spawn starts the process in a control group of its own and enters it into mains.
func (l *Launcher) spawn(path string, argv []string, attr *os.ProcAttr, mark string) (proc *os.Process, dir string, version int, err error) {
	l.starting.Lock()
	defer l.starting.Unlock()
	if l.closed {
		return nil, "", 0, ErrClosed
	}
	if l.ending.Load() {
		return nil, "", 0, ErrEnding
	}
	defer func() {
		if err == nil && l.ending.Load() { // KillAll may have looked before this one was there
			l.KillAll()
		}
	}()
	l.mu.Lock()
	group := l.group
	l.mu.Unlock()
	if group.version > 0 {
		proc, dir, err = group.start(path, argv, attr, mark)
		if err == nil {
			l.mains[proc.Pid] = true
			return proc, dir, group.version, nil
		}
		// A program that cannot be executed fails without a control group as well. What is left are systems
		// where control groups can be made but not entered; they get none from now on.
		attr.Sys.UseCgroupFD = false
	}
	proc, plainErr := os.StartProcess(path, argv, attr)
	if plainErr != nil {
		return nil, "", 0, plainErr
	}
	if group.version > 0 && cgroupUnusable(err) {
		if err := l.becomeReaper(); err == nil {
			l.mu.Lock()
			l.group = cgroup{}
			l.mu.Unlock()
		}
	}
	l.mains[proc.Pid] = true
	return proc, "", 0, nil
}

// awaitExit returns when the process has ended, and leaves it as a zombie, so that its number stays taken
// until the whole tree is dealt with.
func awaitExit(pid int) {
	if pollExit(pid) {
		return
	}
	// A kernel before 5.10. This takes a thread for as long as the run goes on, which the runtime looks at all the time.
	for {
		err := unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// pollExit is awaitExit by a descriptor of the process among those that the runtime waits for. ok is false where there
// is no such thing.
func pollExit(pid int) (ok bool) {
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if err != nil {
		return false
	}
	f := os.NewFile(uintptr(fd), "process")
	defer f.Close()
	raw, err := f.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Read(func(fd uintptr) (ended bool) {
		for {
			var info unix.Siginfo
			err := unix.Waitid(unix.P_PIDFD, int(fd), &info, unix.WEXITED|unix.WNOWAIT|unix.WNOHANG, nil)
			if !errors.Is(err, unix.EINTR) {
				return err != nil || info.Signo != 0
			}
		}
	})
	return err == nil
}

// onOwnThread runs f on an operating system thread of its own; when f reports that the thread is no longer
// as it was, the thread ends with it.
func onOwnThread(f func() (clean bool)) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if f() {
			runtime.UnlockOSThread()
		}
	}()
	<-done
}
