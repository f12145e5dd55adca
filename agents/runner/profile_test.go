package runner

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

// A resource is stopped under the profile that it was started with, also when the profile and the agent are gone by then.
func TestProfile_KeptUntilStopped(t *testing.T) {
	if _, err := os.Stat("/usr/bin/setpriv"); err != nil {
		t.Skip("needs setpriv of util-linux")
	}
	l := newLab(t)
	l.write("agents/p/Address", "#!/bin/sh\necho $(id -u) $(ulimit -Hn) $(grep -e NoNewPrivs -e Seccomp: /proc/self/status)\n", 0o755)
	p, uid := &agents.Profile{Name: "tight", NoNewPrivileges: true, Limits: map[string]uint64{"nofile": 77}, Sandbox: &agents.Sandbox{DenyCalls: []string{"default"}}}, os.Geteuid()
	if uid == 0 && errors.Join(os.Chmod(l.dir, 0o755), os.Chmod(filepath.Dir(l.dir), 0o755)) == nil &&
		exec.Command("/usr/bin/setpriv", "--reuid=4711", "--regid=4711", "--clear-groups", "cat", l.path("agents/p/Address")).Run() == nil {
		p.User, uid = &agents.Account{UID: 4711, GID: 4711, Home: "/", StateDir: "/"}, 4711
	}
	l.r.cfg.Profile = func(agents.Ref, string) *agents.Profile { return p }
	for _, op := range []agents.Operation{agents.OpStart, agents.OpStop} {
		if res, want := l.ask(op, nil), fmt.Sprintf("%d 77 NoNewPrivs: 1 Seccomp: 2", uid); strings.TrimSpace(res.Output) != want {
			t.Errorf("%s: %s, %q; want %q", op, res.Describe(), res.Output, want)
		}
		l.restart()
		_ = os.Remove(l.path("agents/p/Address"))
	}
}

// The stop of an address that came from DNS takes away that address, not the one that the name has now.
func TestStarted_AddressOfAName(t *testing.T) {
	l := newLab(t)
	launcher := must(subprocess.New(subprocess.Config{Cgroup: "none"}))
	defer launcher.Close()
	l.r.cfg.Secrets.cfg.Launcher, l.r.cfg.Secrets.cfg.Fetcher = launcher, &Fetcher{Path: "/bin/cat", Args: []string{l.path("zone")}}
	l.write("zone", "10.0.0.1", 0o600)
	l.want("start", l.ask(agents.OpStart, addr("ref:dns:db.test")), agents.RCOK, "10.0.0.1")
	l.write("zone", "10.0.0.2", 0o600)
	l.want("stop", l.ask(agents.OpStop, addr("ref:dns:db.test")), agents.RCOK)
}

// A stop waits only so long for a store, and then goes on with the password of the start.
func TestStarted_SlowStore(t *testing.T) {
	l := newLab(t)
	launcher := must(subprocess.New(subprocess.Config{Cgroup: "none"}))
	defer launcher.Close()
	s := l.r.cfg.Secrets
	s.cfg.Launcher, s.cfg.Exec, s.patience = launcher, map[string][]string{"vault": {l.path("vault")}}, 0
	params := map[string]string{"addr": "10.0.0.1", "pw": "ref:vault:db#pw"}
	l.write("vault", "#!/bin/sh\necho first\n", 0o755)
	l.want("start", l.ask(agents.OpStart, params), agents.RCOK, "10.0.0.1")
	l.write("vault", "#!/bin/sh\necho late\n", 0o755)
	if l.want("stop", l.ask(agents.OpStop, params), agents.RCOK); l.stopped() != "first" {
		t.Errorf("stopped with %q", l.stopped())
	}
}

// An agent that may start nothing still finds, watches and stops what runs: else that would be started a second time elsewhere.
func TestMayStart(t *testing.T) {
	l := newLab(t)
	l.want("start", l.ask(agents.OpStart, addr("10.0.0.1")), agents.RCOK, "10.0.0.1")
	l.r.forget("db:0") // as if it was started by hand
	l.r.cfg.MayStart = func(agents.Ref, subprocess.Program) error { return errors.New("not tested") }
	l.want("probe", l.ask(agents.OpMonitor, addr("10.0.0.1")), agents.RCOK, "10.0.0.1")
	l.want("stop", l.ask(agents.OpStop, addr("10.0.0.1")), agents.RCOK)
	for _, op := range []agents.Operation{agents.OpMonitor, agents.OpStart} {
		var req agents.Request
		res := l.ask(op, addr("10.0.0.1"), func(r *agents.Request) { req = *r })
		if !res.Unable || res.RC != agents.RCNotInstalled || !strings.Contains(res.Reason, "not tested") || l.r.checkRunnable(t.Context(), req) == nil {
			t.Errorf("%s: %s", op, res.Describe())
		}
	}
}

// A resource that demands a profile starts under that one alone.
func TestProfile_Demanded(t *testing.T) {
	for have, starts := range map[string]bool{"": false, "other": false, "web": true} {
		l := newLab(t)
		l.r.cfg.Profile = func(agents.Ref, string) *agents.Profile {
			if have == "" {
				return nil
			}
			return &agents.Profile{Name: have}
		}
		for _, op := range []agents.Operation{agents.OpMonitor, agents.OpStart} {
			res := l.ask(op, addr("10.0.0.1"), func(r *agents.Request) { r.Meta = map[string]string{"agent_profile": "web"} })
			if res.Unable == starts || !starts && !strings.Contains(res.Reason, "by the profile web") {
				t.Errorf("%s with the profile %q: %s", op, have, res.Describe())
			}
		}
	}
}
