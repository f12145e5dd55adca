package subprocess

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// RaisePriority gives all threads of the child a nice value, unless they have a lower one. Threads that it starts later
// inherit the value. Other children of this process do not.
func (c *Child) RaisePriority(nice int) error {
	done := map[string]bool{}
	for more := true; more; { // a thread that was not raised yet may have started another
		more = false
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", c.PID))
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil || done[thread.Name()] {
				continue
			}
			done[thread.Name()], more = true, true
			// The system call returns 20 minus the nice value; see getpriority(2).
			if raw, err := unix.Getpriority(unix.PRIO_PROCESS, id); err == nil && 20-raw <= nice {
				continue
			}
			if err := unix.Setpriority(unix.PRIO_PROCESS, id, nice); err != nil && !errors.Is(err, unix.ESRCH) {
				return os.NewSyscallError("setpriority", err)
			}
		}
	}
	return nil
}

// AllowLockedMemory lets the child lock any amount of memory. The limit of this process stays as it is.
func (c *Child) AllowLockedMemory() error {
	unlimited := unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
	return os.NewSyscallError("prlimit", unix.Prlimit(c.PID, unix.RLIMIT_MEMLOCK, &unlimited, nil))
}
