package daemon

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// What listens to the network and to clients has neither root nor a capability.
func TestLive_NodeProcessIsNotRoot(t *testing.T) {
	account, err := user.Lookup("nobody")
	if os.Geteuid() != 0 || err != nil {
		t.Skip("it needs root, and the user nobody")
	}
	if info, err := os.Stat(os.TempDir()); err != nil || info.Mode()&os.ModeSticky == 0 {
		t.Skip("it needs a folder for temporary files that is open to all users")
	}
	defer syscall.Umask(syscall.Umask(0o022))
	m := newMachine(t)
	must(t, os.Chmod(m.paths.Root, 0o755))
	program, err := os.ReadFile("/proc/self/exe") // the folder of a test's program is closed to others
	must(t, err)
	m.program = filepath.Join(m.paths.Root, "quorated")
	must(t, os.WriteFile(m.program, program, 0o755))
	m.config = "user = \"nobody\"\n"
	m.configure("")
	pids := childrenOf(t, m.runs().cmd.Process.Pid)
	if len(pids) == 0 {
		t.Fatal("the runner has no child")
	}
	status, err := os.ReadFile("/proc/" + pids[0] + "/status")
	must(t, err)
	for _, want := range []string{fmt.Sprintf("Uid:\t%s\t%[1]s\t%[1]s\t%[1]s\n", account.Uid), "CapPrm:\t0000000000000000\n", "CapEff:\t0000000000000000\n"} {
		if !strings.Contains(string(status), want) {
			t.Errorf("the node process has not %q:\n%s", want, status)
		}
	}
}
