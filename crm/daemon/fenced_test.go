package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/api"
)

// With fencing-reaction=panic the machine is reset; the reset is a program of the test.
func TestFenced_Panic(t *testing.T) {
	t.Parallel()
	mark, program := filepath.Join(t.TempDir(), "was-reset"), filepath.Join(t.TempDir(), "reset")
	must(t, os.WriteFile(program, []byte("#!/bin/sh\ntouch "+mark+"\n"), 0o755))
	launcher, err := subprocess.New(subprocess.Config{Cgroup: "none"})
	must(t, err)
	defer launcher.Close()
	cfg := &Config{Watchdog: WatchdogConfig{Device: softwareWatchdog, Reset: []string{program}}}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			if _, err := os.Stat(mark); err == nil {
				cancel() // as the machine ends
			}
			time.Sleep(5 * time.Millisecond)
		}
	}()
	if err := cfg.fenced(ctx, PathsOf(t.TempDir()), true, (*runner.Runner)(nil), launcher, nil, hclog.NewNullLogger()); !errors.Is(err, errFenced) {
		t.Errorf("fenced() = %v", err)
	}
	if _, err := os.Stat(mark); err != nil {
		t.Errorf("the machine was not reset: %v", err)
	}
}

// A node that stands still is fenced by a device that does nothing. When it goes on it learns that, stops its services and stays down.
func TestLive_Fenced(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	var machines [2]*machine
	for i := range machines {
		m := newMachine(t)
		dir := filepath.Join(m.paths.Root, "agents")
		must(t, os.MkdirAll(filepath.Join(dir, "test"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "test", "db"), []byte("#!/bin/sh\ns=\"${0%/*}/state\"\ncase \"$1\" in\nstart) : >\"$s\";;\nstop) rm -f \"$s\";;\nmonitor) [ -e \"$s\" ] || exit 7;;\n*) exit 3;;\nesac\n"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "fence_liar"), []byte("#!/bin/sh\nexit 0\n"), 0o755))
		m.configure(fmt.Sprintf("agent-dirs = [%q]\nfence-dirs = [%q]\n", dir, dir))
		machines[i] = m
	}
	a, b := machines[0], machines[1]
	da := a.runs()
	must(t, a.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: a.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes/>
<resources><primitive id="power" class="stonith" type="fence_liar"/><clone id="c"><primitive id="db" class="ocf" provider="test" type="db"/></clone></resources>
<constraints/></configuration><status/></cib>`)}))
	a.wait(da, func(l *api.Local) bool { return l.Leader == "alpha" })
	db := b.runs()
	token, err := a.client().Token(ctx, api.TokenRequest{Node: "beta"})
	must(t, err)
	must(t, b.client().Join(ctx, api.JoinRequest{Token: token.Token, Node: "beta", Links: b.links()}))
	until := func(what string, ok func() bool) {
		t.Helper()
		for !ok() {
			if ctx.Err() != nil {
				t.Fatalf("%s\nalpha:\n%s\nbeta:\n%s", what, da.out, db.out)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	runs := func() bool {
		_, err := os.Stat(filepath.Join(b.paths.Root, "agents", "test", "state"))
		return err == nil
	}
	until("db does not start on beta", runs)
	a.wait(da, func(l *api.Local) bool { return len(l.Voters) == 2 && l.Idle })

	child, err := childOf(db.cmd.Process.Pid)
	must(t, err)
	both := func(sig syscall.Signal) {
		must(t, errors.Join(syscall.Kill(db.cmd.Process.Pid, sig), syscall.Kill(child, sig)))
	}
	both(syscall.SIGSTOP)
	until("beta is not fenced", func() bool {
		s, err := a.client().State(ctx, true)
		return err == nil && len(s.Fencing) > 0 && s.Fencing[len(s.Fencing)-1].OK
	})
	both(syscall.SIGCONT)
	var exit *exec.ExitError
	select {
	case err = <-db.done:
	case <-ctx.Done():
		t.Fatalf("the fenced daemon goes on\nalpha:\n%s\nbeta:\n%s", da.out, db.out)
	}
	if !errors.As(err, &exit) || exit.ExitCode() != exitConfig || !strings.Contains(db.out.String(), errFenced.Error()) {
		t.Errorf("the daemon ended with %v, want exit code %d, with which it is not started again\n%s", err, exitConfig, db.out)
	}
	if runs() {
		t.Errorf("db still runs\n%s", db.out)
	}
}
