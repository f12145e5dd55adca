package daemon

import (
	"os"

	"golang.org/x/sys/unix"
)

// nodeNice is the nice value of the node process: its heartbeats must leave in time on a machine that is overloaded.
// A real-time class would let one long decision keep all services from a processor.
const nodeNice = -10

// lockMemory keeps the pages that this process uses from being swapped out or evicted. Pages are locked when they are
// first touched, so the process takes no more memory for it.
func lockMemory() error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
		return os.NewSyscallError("getrlimit", err)
	}
	// Under a finite limit a later allocation would fail and end the process. With a limit of 0 the call succeeds only
	// for a process to which no limit applies; see mlock(2).
	if limit.Cur != unix.RLIM_INFINITY {
		limit.Cur = 0
		if err := unix.Setrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
			return os.NewSyscallError("setrlimit", err)
		}
	}
	return os.NewSyscallError("mlockall", unix.Mlockall(unix.MCL_CURRENT|unix.MCL_FUTURE|unix.MCL_ONFAULT))
}
