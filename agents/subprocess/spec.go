package subprocess

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Credential is the user that a program runs as.
type Credential struct {
	UID, GID uint32
	Groups   []uint32
}

// Spec describes one run.
type Spec struct {
	Path    string   // absolute
	Args    []string // after the name; args[0] is Path
	Env     []string // NAME=VALUE, complete
	Stdin   []byte   // nil = /dev/null
	Dir     string   // "" = "/"
	Timeout time.Duration
	Grace   time.Duration // SIGTERM to SIGKILL; 0 = DefaultGrace
	Head    int           // bytes of the beginning of standard output to keep, 0 to MaxHead
	Tail    int           // bytes of the end of each stream to keep, 0 to MaxTail
	Output  io.Writer     // gets all of standard output as it comes, and may hold the program up; nil = nobody does
	User    *Credential   // nil = as this process
	// Label says in the journal what the run is for; one line.
	Label string
	// Started, if not nil, is called with the pid and control group once the program runs.
	Started func(pid int, cgroup, mark string)

	// owner is the resource whose stop ends what the program has detached from its process group, if the timeout passes; "" = that is
	// killed with the rest.
	owner  string
	script *os.File // becomes descriptor 3; nil = there is none
}

// Outcome is how a run ended.
type Outcome struct {
	PID       int
	Exit      int            // exit code; -1 if a signal ended it
	Signal    syscall.Signal // 0 if it exited
	TimedOut  bool
	Cancelled bool // ctx ended
	Killed    bool // SIGKILL was sent to the tree
	Leftover  int  // processes that were still there after SIGKILL
	Stdout    Stream
	Stderr    Stream
	SHA256    string // of standard output followed by standard error, hashed apart: H(H(out) || H(err))
	Started   time.Time
	Duration  time.Duration
	Cgroup    string
}

// Stream is what was kept of one output stream.
type Stream struct {
	Head  []byte
	Tail  []byte // may overlap with Head
	Total int64
}

func (s *Spec) validate() error {
	if !filepath.IsAbs(s.Path) {
		return fmt.Errorf("program %q: the path must be absolute", s.Path)
	}
	if s.Timeout <= 0 {
		return fmt.Errorf("run %s: timeout %v: must be more than 0", s.Path, s.Timeout)
	}
	if s.Grace < 0 || s.Head < 0 || s.Head > MaxHead || s.Tail < 0 || s.Tail > MaxTail {
		return fmt.Errorf("run %s: grace %v, head %d, tail %d: at least 0, and at most %d and %d bytes", s.Path, s.Grace, s.Head, s.Tail, MaxHead, MaxTail)
	}
	for _, arg := range s.Args {
		if strings.IndexByte(arg, 0) >= 0 {
			return fmt.Errorf("run %s: an argument has a NUL byte", s.Path)
		}
	}
	for _, v := range s.Env {
		if strings.IndexByte(v, 0) >= 0 || strings.IndexByte(v, '=') <= 0 {
			name, _, _ := strings.Cut(v, "=")
			return fmt.Errorf("run %s: environment variable %q is not NAME=VALUE without NUL", s.Path, name)
		}
	}
	return nil
}
