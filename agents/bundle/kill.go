package bundle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// lockHolder returns the process that holds the lock of a container, which is its daemon; 0 = none does.
func lockHolder(name string) (pid int, err error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	switch err := unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock); {
	case err != nil:
		return 0, fmt.Errorf("lock %s: %w", name, err)
	case lock.Type == unix.F_UNLCK:
		return 0, nil
	case lock.Pid <= 0:
		return 0, errors.New("its daemon still runs, where this one does not see it")
	}
	return int(lock.Pid), nil
}

// killPoll is how often a killed container is looked at.
const killPoll = 20 * time.Millisecond

// killContainer ends all processes of the container in which a process runs. The kernel kills them with the first process of their
// namespace, and that one ends last (pid_namespaces(7)).
func killContainer(ctx context.Context, pid int, deadline time.Time) error {
	pid, err := firstProcess(pid)
	if err != nil {
		return fmt.Errorf("it still runs, and cannot be killed: %w", err)
	}
	first, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	defer func() { _ = first.Release() }()
	for {
		switch err := first.Signal(syscall.SIGKILL); {
		case errors.Is(err, os.ErrProcessDone):
			return nil
		case err != nil:
			return fmt.Errorf("it still runs, and cannot be killed: %w", err)
		case ctx.Err() != nil || time.Now().After(deadline):
			return fmt.Errorf("it was killed, and its process %d has not ended", pid)
		}
		time.Sleep(killPoll)
	}
}

// firstProcess finds, among a process and its ancestors, the first process of a namespace below ours.
func firstProcess(pid int) (int, error) {
	_, own, err := readStatus("self")
	for err == nil {
		var ids []string
		var parent int
		if parent, ids, err = readStatus(strconv.Itoa(pid)); err != nil {
			break
		}
		if len(ids) <= len(own) {
			return 0, errors.New("it has no namespace of its own for its processes")
		}
		if ids[len(ids)-1] == "1" {
			return pid, nil
		}
		pid = parent
	}
	return 0, err
}

// readStatus returns the parent of a process, and its ids in the namespaces that it is in, the innermost last (proc(5), NSpid).
func readStatus(process string) (parent int, ids []string, err error) {
	text, err := os.ReadFile("/proc/" + process + "/status")
	for line := range strings.Lines(string(text)) {
		switch name, value, _ := strings.Cut(line, ":"); name {
		case "PPid":
			parent, err = strconv.Atoi(strings.TrimSpace(value))
		case "NSpid":
			ids = strings.Fields(value)
		}
	}
	return parent, ids, err
}
