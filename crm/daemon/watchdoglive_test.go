package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/fencing/watchdog"
)

// A node whose process hangs is reset by its supervisor; one that stops in order is not. The reset is a program of the test.
func TestLive_Watchdog(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	m := newMachine(t)
	mark, program := filepath.Join(m.paths.Root, "was-reset"), filepath.Join(m.paths.Root, "reset")
	must(t, os.WriteFile(program, []byte("#!/bin/sh\ntouch "+mark+"\n"), 0o755))
	m.configure(fmt.Sprintf("[watchdog]\ndevice = \"software\"\ntime = \"3s\"\nreset = [%q]\n", program))
	reset := func() bool { _, err := os.Stat(mark); return err == nil }
	armed := func(d *daemonProcess) {
		t.Helper()
		for end := time.Now().Add(patience); !strings.Contains(d.out.String(), "the watchdog is armed"); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the watchdog is not armed\n%s", d.out)
			}
		}
		for after := uint64(0); ; {
			s, err := m.client().Wait(ctx, after, patience)
			must(t, err)
			if own, ok := command.Watchdog(s, "alpha"); ok && s.Member("alpha").Online {
				if own != 6*time.Second {
					t.Errorf("the node reports a reset within %v, want 6 s", own)
				}
				return
			}
			after = s.Index
		}
	}
	d := m.runs()
	must(t, m.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links()}))
	armed(d)
	must(t, d.cmd.Process.Signal(syscall.SIGTERM))
	<-d.done
	time.Sleep(3500 * time.Millisecond)
	if reset() {
		t.Fatal("the machine was reset after a stop in order")
	}
	d = m.runs()
	armed(d)
	child, err := childOf(d.cmd.Process.Pid)
	must(t, err)
	must(t, syscall.Kill(child, syscall.SIGSTOP))
	defer func() { _ = syscall.Kill(child, syscall.SIGCONT) }()
	awaitReset(t, mark, d)
}

func awaitReset(t *testing.T, mark string, d *daemonProcess) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		if _, err := os.Stat(mark); err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the machine was not reset\n%s", d.out)
		}
	}
}

// The others rely on the watchdog, whatever becomes of the daemon.
func TestLive_WatchdogOutlivesTheDaemon(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		m := newMachine(t)
		mark := filepath.Join(m.paths.Root, "was-reset")
		m.configure(fmt.Sprintf("[watchdog]\ndevice = \"software\"\ntime = \"3s\"\nreset = [\"/bin/touch\", %q]\n", mark))
		d := m.runs()
		must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links()}))
		m.wait(d, func(*api.Local) bool { return strings.Contains(d.out.String(), "the watchdog is armed") })
		var first, second int
		m.wait(d, func(*api.Local) bool { first = backstopOf(m); return first != 0 })
		must(t, syscall.Kill(first, syscall.SIGKILL)) // another one comes
		m.wait(d, func(*api.Local) bool { second = backstopOf(m); return second != 0 && second != first })
		must(t, d.cmd.Process.Signal(sig))
		awaitReset(t, mark, d)
		m.stop(d)
	}
}

// A node that finds the message in its slot of the shared disk ends at once, and a new process of the same boot obeys as well.
func TestLive_SharedDisk(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	path, mark, program := filepath.Join(m.paths.Root, "disk"), filepath.Join(m.paths.Root, "was-reset"), filepath.Join(m.paths.Root, "reset")
	must(t, os.WriteFile(program, []byte("#!/bin/sh\ntouch "+mark+"\n"), 0o755))
	must(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
	must(t, disk.Create(path, 3*time.Second, false))
	m.configure(fmt.Sprintf("[watchdog]\ndevice = \"software\"\ntime = \"3s\"\nreset = [%q]\ndisk = %q\nslot = \"alpha\"\n", program, path))
	d := m.runs()
	shared, err := disk.Open(path)
	must(t, err)
	defer shared.Close()
	slot := -1
	until := func(what string, done func() bool) {
		t.Helper()
		for end := time.Now().Add(patience); !done(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%s\n%s", what, d.out)
			}
		}
	}
	until("alpha has no slot", func() bool { slot, err = shared.Slot("alpha", false); return err == nil })
	must(t, shared.Leave(slot, disk.Reset, "beta"))
	reset := func() bool { _, err := os.Stat(mark); return err == nil }
	until("the machine was not reset", reset)
	m.stop(d)
	must(t, os.Remove(mark))
	d = m.runs()
	until("the machine was not reset by a message that is older than its process", reset)
}

// The backstop is replaced without a feeding, also one that an earlier daemon has started.
func TestBackstop_IsReplacedAtOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	must(t, os.MkdirAll(m.paths.Run, 0o700))
	nothing := func() {}
	dev, err := watchdog.Noted(func() watchdog.Device { return watchdog.NewSoft(time.Hour, nothing, nothing) },
		m.paths.watchdogNote(), watchdog.Note{Boot: machineBoot(), Reset: []string{"/bin/true"}}, time.Hour)
	must(t, err)
	next := func(after int) int {
		t.Helper()
		for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			if pid := backstopOf(m); pid != after && (pid != 0) == (after >= 0) {
				return pid
			}
		}
		t.Fatalf("the backstop is %d, and was %d", backstopOf(m), after)
		return 0
	}
	defer next(-1)
	defer dev.Disarm()
	must(t, (&backstop{paths: m.paths, log: hclog.NewNullLogger()}).ensure())
	pid := next(0)
	for range backstopRestarts {
		must(t, syscall.Kill(pid, syscall.SIGKILL))
		pid = next(pid)
	}
	// The first daemon has no restarts left.
	must(t, (&backstop{paths: m.paths, log: hclog.NewNullLogger()}).ensure())
	if now := backstopOf(m); now != pid {
		t.Fatalf("the backstop is %d, want still %d", now, pid)
	}
	must(t, syscall.Kill(pid, syscall.SIGKILL))
	next(pid)
}

// backstopOf is the newest process that is the backstop of the machine; 0 = none.
func backstopOf(m *machine) (newest int) {
	list, _ := os.ReadDir("/proc")
	for _, e := range list {
		if args, _ := os.ReadFile("/proc/" + e.Name() + "/cmdline"); strings.HasSuffix(string(args), BackstopVerb+"\x00--root\x00"+m.paths.Root+"\x00") {
			pid, _ := strconv.Atoi(e.Name())
			newest = max(newest, pid)
		}
	}
	return newest
}
