package subprocess

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
)

// A daemon that a start has detached outlives the timeout of the start, a stop that fails, and the process that ran the agent. It does not
// outlive a stop that succeeds. What a monitor leaves behind is killed at once.
func TestRunAgent_DetachedIsLeftToTheStop(t *testing.T) {
	for _, cgroup := range []string{"", "none"} {
		dir := t.TempDir()
		cfg := Config{Cgroup: cgroup, CgroupName: "detached-" + strconv.Itoa(os.Getpid()), Journal: filepath.Join(dir, "runs")}
		run := func(operation agents.Operation, timeout time.Duration, script string) agents.Result {
			l, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = l.Close() }()
			if _, err := l.Recover(); err != nil {
				t.Fatal(err)
			}
			req := agents.Request{ID: "x", Resource: "db", Agent: agents.Ref{Class: "ocf"}, Operation: operation, Timeout: timeout}
			res, _ := l.RunAgent(t.Context(), req, Program{Path: "/bin/sh"}, Spec{Args: []string{"-c", script}, Dir: dir}, nil, 100)
			return res
		}
		// hang lets an operation time out after it has detached a process, however long that takes, and returns the test whether that lives.
		hang := func(operation agents.Operation) func() bool {
			const script = `setsid sh -c 'echo $$ >pid.new; mv pid.new pid; exec sleep 300' </dev/null >/dev/null 2>&1 & sleep 300`
			_ = os.Remove(filepath.Join(dir, "pid"))
			for timeout := 200 * time.Millisecond; ; timeout *= 2 {
				if res := run(operation, timeout, script); res.Status != agents.StatusTimeout {
					t.Fatalf("%s: %+v, want a timeout", operation, res)
				}
				text, _ := os.ReadFile(filepath.Join(dir, "pid"))
				if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
					return func() bool {
						s, err := readStat(pid)
						return err == nil && s.state != 'Z'
					}
				}
			}
		}
		if hang(agents.OpMonitor)() {
			t.Errorf("cgroup %q: a process of a monitor outlives its timeout", cgroup)
		}
		lives := hang(agents.OpStart)
		if run(agents.OpStop, time.Minute, "exit 1"); !lives() {
			t.Errorf("cgroup %q: the daemon was killed before a stop had succeeded", cgroup)
		}
		if res := run(agents.OpStop, time.Minute, "exit 0"); res.RC != agents.RCOK || lives() {
			t.Errorf("cgroup %q: after the stop (%+v) the daemon lives: %v", cgroup, res, lives())
		}
	}
}
