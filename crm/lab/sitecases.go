package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/disk"
)

// siteCases are the set-ups of docs/operating/fencing.md, made as an administrator would. Watchdogs are the daemon's own supervisor, whose reset is
// the power switch of the lab.
var siteCases = []labCase{
	{name: "two-nodes", help: "two machines with a power switch are pulled apart in several ways", run: (*trial).pullApart, long: true, nodes: 2},
	{name: "survivor-kill", help: "one of two machines loses power, and the runner of the other is killed while it fences", run: survivorKill, long: true, nodes: 2},
	{name: "witness", help: "two machines and a witness, with watchdogs only, are pulled apart in several ways", run: witnessSite, long: true, nodes: 3},
	{name: "watchdogs", help: "machines with watchdogs only are pulled apart in several ways", run: watchdogSite, long: true, least: 3},
	{name: "shared-disk", help: "two machines with a shared disk and watchdogs are pulled apart in several ways", run: diskSite, long: true, nodes: 2},
	{name: "unguarded", help: "a machine hangs that still has its slot on the shared disk, and no watchdog any more", run: unguarded, long: true, least: 3},
}

// watchdogTime is that of the machines' watchdogs.
const watchdogTime = 5 * time.Second

// pullApart loses a machine in one way after the other.
func (t *trial) pullApart() error {
	limit := t.recoveryLimit() + 2*watchdogTime + 2*time.Second
	voters := t.voters
	heal := func(*machine) error {
		defer t.setVoters(voters)
		return t.heal()
	}
	for _, fault := range []func(m *machine) error{
		t.isolate,
		func(m *machine) error { return t.signal(m, syscall.SIGSTOP, true, "the node process hangs") },
		func(m *machine) error {
			return errors.Join(t.isolate(m), t.signal(m, syscall.SIGKILL, false, "SIGKILL of the daemon"))
		},
	} {
		if _, err := t.rest(t.ctx, convergence); err != nil {
			return err
		}
		at := mono()
		if err := t.lose(false, limit, func(m *machine) error { return errors.Join(fault(m), t.keepAway(m, at)) }, heal); err != nil {
			return err
		}
		if n, err := t.offs(at); err != nil || n != 1 {
			return errors.Join(err, fmt.Errorf("%d machines were reset or switched off, want 1", n))
		}
	}
	return nil
}

func survivorKill(t *trial) error {
	voters := t.voters
	t.power.SetMode(PowerSlow)
	defer t.power.SetMode(PowerOK)
	return t.lose(false, 25*time.Second, func(m *machine) error {
		other := t.nodes[1-m.index]
		t.setVoters([]string{other.name})
		if err := errors.Join(t.isolate(m), t.powerCut(m), t.sleep(t.profile.dead+300*time.Millisecond)); err != nil {
			return err
		}
		h, err := other.powered()
		if err != nil {
			return err
		}
		t.note("SIGKILL of the runner of %s, which its node process outlives", other.name)
		for _, pid := range h.daemon(false) {
			if !slices.Contains(h.daemon(true), pid) {
				err = errors.Join(err, syscall.Kill(pid, syscall.SIGKILL))
			}
		}
		return err
	}, func(*machine) error {
		defer t.setVoters(voters)
		return t.heal()
	})
}

// keepAway waits for the end of a machine and cuts it off then: it boots faster than the others wait for a watchdog, and would get its resources back.
func (t *trial) keepAway(m *machine, since int64) error {
	err := t.poll(t.ctx, 3*watchdogTime, m.name+" to be reset or switched off", func() error {
		if n, err := t.offs(since); err != nil || n > 0 {
			return err
		}
		return errors.New("it runs on")
	})
	if len(t.nodes) == 2 {
		t.setVoters([]string{t.nodes[1-m.index].name})
	}
	return errors.Join(err, t.isolate(m))
}

// setVoters tells the ledger's topology who votes from now on.
func (t *trial) setVoters(names []string) {
	t.top.Lock()
	defer t.top.Unlock()
	t.voters = names
}

// setWatchdog restarts the daemon of a machine with these settings of [watchdog].
func (t *trial) setWatchdog(m *machine, settings string) error {
	file := filepath.Join(m.root, "etc", "quorated.toml")
	old, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	rest, _, _ := strings.Cut(string(old), "[watchdog]")
	return errors.Join(t.leave(m), os.WriteFile(file, []byte(rest+"[watchdog]\n"+settings), 0o600), t.start(m), t.waitAll(20*time.Second))
}

// selfFenced gives all machines watchdogs, with more settings, and has what is configured take the place of the power switch.
func (t *trial) selfFenced(more string, configure ...string) error {
	t.equipped += 3 // the software watchdog's file, its lock and its process
	for _, m := range t.nodes {
		reset := fmt.Sprintf(`printf 'plug=%s\nsocket=%%s/power.sock\n' "$0" | "$0/agents/fence/fence_lab" >/dev/null 2>&1`, m.name)
		if err := t.setWatchdog(m, fmt.Sprintf("device = \"software\"\ntime = %q\nreset = [\"/bin/sh\", \"-c\", %q, %q]\n%s", watchdogTime, reset, t.dir, more)); err != nil {
			return err
		}
	}
	for _, args := range [][]string{append([]string{"configure"}, configure...), {"resource", "stop", "power"}, {"wait"}, {"configure", "delete", "power"}, {"fence", "test"}} {
		if _, err := t.crm(t.nodes[0], args...); err != nil {
			return err
		}
	}
	return nil
}

func watchdogSite(t *trial) error {
	if err := t.selfFenced("", "property", "fencing-watchdog-timeout=-1"); err != nil {
		return err
	}
	return t.pullApart()
}

func witnessSite(t *trial) error {
	m := t.nodes[2]
	if err := t.leave(m); err != nil {
		return err
	}
	if _, err := t.crm(t.nodes[0], "cluster", "remove", m.name); err != nil {
		return err
	}
	token, err := t.crm(t.nodes[0], "cluster", "token", "create", m.name)
	if err := errors.Join(err, os.RemoveAll(filepath.Join(m.state(), "node")), t.start(m), t.waitSocket(t.ctx, m)); err != nil {
		return err
	}
	if err := errors.Join(t.enter(m, "join", strings.TrimSpace(token), "--witness"), t.waitAll(20*time.Second)); err != nil {
		return err
	}
	return watchdogSite(t)
}

// shareDisk has all machines fence each other by a shared disk.
func (t *trial) shareDisk() error {
	path := filepath.Join(t.dir, "shared-disk")
	if err := errors.Join(os.WriteFile(path, make([]byte, 1<<20), 0o600), disk.Create(path, watchdogTime, false),
		install(filepath.Join(t.bin, "crm"), filepath.Join(t.dir, "agents", "fence", command.DiskAgent))); err != nil {
		return err
	}
	t.equipped++
	return t.selfFenced(fmt.Sprintf("disk = %q\n", path), "primitive", "pill", "stonith:"+command.DiskAgent, "params", "devices="+path)
}

func diskSite(t *trial) error {
	if err := t.shareDisk(); err != nil {
		return err
	}
	return t.pullApart()
}

// unguarded wants that nothing of the machine starts elsewhere: it reads no message, and nothing resets it.
func unguarded(t *trial) error {
	if err := t.shareDisk(); err != nil {
		return err
	}
	m := t.nodes[len(t.nodes)-1]
	if err := t.setWatchdog(m, ""); err != nil {
		return err
	}
	if _, err := t.rest(t.ctx, convergence); err != nil {
		return err
	}
	if text, _ := t.crm(m, "status"); !strings.Contains(text, m.name+" CANNOT be fenced") {
		return fmt.Errorf("crm status does not warn:\n%s", text)
	}
	return errors.Join(t.signal(m, syscall.SIGSTOP, false, "the daemon hangs"), t.failedFencing("has reported none"),
		t.signal(m, syscall.SIGCONT, false, "the daemon goes on"), t.waitAll(20*time.Second))
}
