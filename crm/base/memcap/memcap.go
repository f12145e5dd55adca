// Package memcap runs a test in a process whose memory the kernel limits. It is for the tests of docs/limits.md: input
// past a limit must be refused before it fills the memory. No program imports it.
package memcap

import (
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// variable tells a process that it is the limited one.
const variable = "QUORATE_TEST_MEMCAP"

// Rerun runs the calling top-level test again, in a new process with at most so many MiB of data (RLIMIT_DATA), and fails if that
// one does. A test begins with it, and returns if the result is true. In the new process the result is false. So it is
// with the race detector, whose own memory no limit would hold.
func Rerun(t *testing.T, mebibytes uint64) bool {
	t.Helper()
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return false
	}
	if os.Getenv(variable) != "" {
		limit := mebibytes << 20
		debug.SetMemoryLimit(int64(limit / 4)) // garbage is collected long before the kernel refuses
		if err := syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: limit, Max: limit}); err != nil {
			t.Fatal(err)
		}
		return false
	}
	if out, err := rerun(t); err != nil || !strings.Contains(out, "--- PASS: "+t.Name()) {
		t.Errorf("with %d MiB of memory: %v\n%.4000s", mebibytes, err, out)
	}
	return true
}

func rerun(t *testing.T) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(t.Context(), self, "-test.v", "-test.run=^"+regexp.QuoteMeta(t.Name())+"$")
	// The stacks of threads count, so their number must not depend on the machine.
	cmd.Env = append(os.Environ(), variable+"=1", "GOMAXPROCS=2")
	out, err := cmd.CombinedOutput()
	return string(out), err
}
