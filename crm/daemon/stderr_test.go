package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/api"
)

// A daemon whose standard error is a full pipe, or one without a reader, starts, makes a cluster and stops.
func TestLive_LogIsNotRead(t *testing.T) {
	t.Parallel()
	for _, closed := range []bool{false, true} {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		r, w, err := os.Pipe()
		must(t, err)
		t.Cleanup(func() { _, _ = r.Close(), w.Close() })
		size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
		must(t, err)
		_, err = w.Write(make([]byte, size))
		must(t, err)
		if closed {
			must(t, r.Close())
		}
		m := newMachine(t)
		self, err := os.Executable()
		must(t, err)
		d := &daemonProcess{cmd: exec.CommandContext(ctx, self, "--root", m.paths.Root), out: &output{}, done: make(chan error, 1)}
		d.cmd.Stderr, d.cmd.SysProcAttr = w, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		must(t, d.cmd.Start())
		go func() { d.done <- d.cmd.Wait() }()
		m.wait(d, func(*api.Local) bool { return true })
		must(t, m.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links()}))
		m.wait(d, func(l *api.Local) bool { return l.Quorate })
		must(t, d.cmd.Process.Signal(syscall.SIGTERM))
		must(t, <-d.done)
	}
}

// niceOf returns the nice values of the threads of a process.
func niceOf(t *testing.T, pid int) (list []int) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	must(t, err)
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		must(t, err)
		raw, err := unix.Getpriority(unix.PRIO_PROCESS, id)
		if !errors.Is(err, unix.ESRCH) {
			must(t, err)
			list = append(list, 20-raw)
		}
	}
	return list
}

// The node process has a raised priority and locked memory. The runner, from which agents inherit, has neither.
func TestLive_Priority(t *testing.T) {
	t.Parallel()
	if out, _ := exec.Command("nice", "-n", "-39", "nice").Output(); strings.TrimSpace(string(out)) != "-20" {
		t.Skip("this test may not raise priorities")
	}
	m := newMachine(t)
	m.found()
	d := m.runs()
	node, err := childOf(d.cmd.Process.Pid)
	must(t, err)
	own := niceOf(t, os.Getpid())[0]
	for pid, want := range map[int]int{node: min(own, nodeNice), d.cmd.Process.Pid: own} {
		for _, nice := range niceOf(t, pid) {
			if nice != want {
				t.Errorf("a thread of process %d (the node is %d) has the nice value %d, want %d", pid, node, nice, want)
			}
		}
	}
	locked := func(pid int) bool {
		status, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
		must(t, err)
		_, rest, _ := strings.Cut(string(status), "VmLck:")
		return strings.Fields(rest)[0] != "0"
	}
	m.wait(d, func(*api.Local) bool { return locked(node) || strings.Contains(d.out.String(), "is not locked") })
	if locked(d.cmd.Process.Pid) {
		t.Error("the runner has locked memory")
	}
	m.stop(d)
}
