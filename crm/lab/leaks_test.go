package lab

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestHolding_Beyond(t *testing.T) {
	t.Parallel()
	base := holding{10, 40, 60, 2, nil}
	agent := func(pid int) []process { return []process{{pid, []string{"agent", "monitor"}}} }
	for _, tc := range []struct {
		name          string
		first, second holding
		want          string
	}{
		{"another agent runs at each look", holding{12, 50, 60, 2, agent(7)}, holding{12, 44, 60, 2, agent(8)}, "<nil>"},
		{"an agent stays", holding{10, 40, 60, 2, agent(7)}, holding{10, 40, 60, 2, agent(7)}, `"agent monitor" is left`},
		{"descriptors", holding{10, 50, 60, 2, nil}, holding{10, 45, 60, 2, nil}, "45 descriptors"},
		{"a former node process", holding{10, 40, 60, 3, nil}, holding{10, 40, 60, 3, nil}, "3 processes"},
		{"goroutines", holding{10, 40, 80, 2, nil}, holding{10, 40, 67, 2, nil}, "67 goroutines"},
		{"memory", holding{90, 40, 60, 2, nil}, holding{80, 40, 60, 2, nil}, "80.0 MB"},
	} {
		if got := fmt.Sprint(holding{}.lasting(tc.first).lasting(tc.second).beyond(base)); !strings.Contains(got, tc.want) {
			t.Errorf("%s: beyond() = %s, want %s", tc.name, got, tc.want)
		}
	}
}

// Not parallel: the kernel's list of children is exact only while none of them ends.
func TestZombies(t *testing.T) {
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		t.Skip("this kernel does not list children")
	}
	cmd := exec.Command("true")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	for unix.Waitid(unix.P_PID, cmd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	if got := zombies(os.Getpid()); !slices.ContainsFunc(got, func(p process) bool { return p.pid == cmd.Process.Pid }) {
		t.Errorf("zombies() = %v, want %d among them", got, cmd.Process.Pid)
	}
}
