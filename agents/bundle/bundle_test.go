package bundle

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

// TestMain also plays the daemon of a container, which holds a lock until its input ends.
func TestMain(m *testing.M) {
	name := os.Getenv("BUNDLE_TEST_LOCK")
	if name == "" {
		os.Exit(m.Run())
	}
	lock, err := takeLock(name)
	fmt.Println(err)
	if err == nil {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = lock.Close()
	}
}

// engine is an agent that says that its container does not run, whatever is true.
type engine struct {
	agents.Agent
	requests []agents.Request
	file     string
}

func (e *engine) Run(_ context.Context, req agents.Request, _ map[string]agents.Secret) (agents.Result, agents.Execution) {
	e.requests = append(e.requests, req)
	if req.Operation == agents.OpMonitor {
		return agents.Result{RC: agents.RCNotRunning}, agents.Execution{}
	}
	return agents.Result{}, agents.Execution{}
}

func (e *engine) Find(_ context.Context, ref agents.Ref) (agents.Ref, subprocess.Program, error) {
	return ref, subprocess.Program{Path: e.file}, nil
}

const decided = " -v /etc/pacemaker/authkey:/etc/pacemaker/authkey -v /var/log/pacemaker/bundles/db-0:/var/log --user=own"

func run(t *testing.T, h *Host, op agents.Operation, interval time.Duration) agents.Result {
	req := agents.Request{Resource: "db-podman-0", Operation: op, Interval: interval, Timeout: time.Minute, Params: map[string]string{"run_opts": decided}}
	res, _ := h.Run(t.Context(), req, nil)
	if req.Params["run_opts"] != decided {
		t.Error("the parameters of the caller have changed")
	}
	return res
}

// started returns a host on which the container db-0 was started.
func started(t *testing.T) (*Host, *engine) {
	e := &engine{}
	h := &Host{Class: e, RunDir: t.TempDir(), VarDir: t.TempDir(), Group: os.Getegid(),
		Programs: func() (string, string, error) { return "/q", "/c", nil }}
	if res := run(t, h, agents.OpStart, 0); res.RC != agents.RCOK {
		t.Fatal(res.Describe())
	}
	return h, e
}

// startDaemon starts a process that holds the lock of db-0. The channel is closed when it has ended.
func startDaemon(t *testing.T, h *Host, attr *syscall.SysProcAttr) (<-chan struct{}, error) {
	cmd := exec.Command("/proc/self/exe")
	cmd.Env, cmd.SysProcAttr = []string{"BUNDLE_TEST_LOCK=" + h.lockOf("db-0")}, attr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return nil, err
	}
	line, _ := bufio.NewReader(out).ReadString('\n')
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		_ = in.Close()
		<-ended
	})
	if line != "<nil>\n" {
		return nil, errors.New(line)
	}
	return ended, nil
}

func TestHost_EquipsTheStart(t *testing.T) {
	h, e := started(t)
	options := e.requests[0].Params["run_opts"]
	for _, want := range []string{" -v /q:/usr/sbin/pacemaker-remoted:ro ", " -v /c:/quorate/bin/crm:ro ", h.RunDir + "/containers/db-0:"} {
		if !strings.Contains(options, want) {
			t.Errorf("%q is missing in %q", want, options)
		}
	}
	if strings.Contains(options, "authkey") || !strings.HasSuffix(options, " --user=own") {
		t.Errorf("options = %q, want no key, and the bundle's own last", options)
	}
}

// A stop that fails has the node fenced, so what only a start needs must not count for it.
func TestHost_OnlyTheStartNeedsThePrograms(t *testing.T) {
	h, _ := started(t)
	h.Programs = func() (string, string, error) { return "/with blank/q", "/c", nil }
	if res := run(t, h, agents.OpStart, 0); res.RC == agents.RCOK || !strings.Contains(res.Reason, "/with blank/q") {
		t.Errorf("start: %s", res.Describe())
	}
	if res := run(t, h, agents.OpStop, 0); res.RC != agents.RCOK {
		t.Errorf("stop: %s", res.Describe())
	}
}

func TestHost_ContainerThatStillRunsIsNotStopped(t *testing.T) {
	h, _ := started(t)
	if res := run(t, h, agents.OpMonitor, 0); res.RC != agents.RCNotRunning {
		t.Errorf("probe without a daemon: %s", res.Describe())
	}
	if _, err := startDaemon(t, h, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := startDaemon(t, h, nil); err == nil || !strings.Contains(err.Error(), "runs already") {
		t.Errorf("a second daemon: %v", err)
	}
	for _, interval := range []time.Duration{0, time.Minute} {
		if res := run(t, h, agents.OpMonitor, interval); res.RC != agents.RCGeneric {
			t.Errorf("monitor every %v: %s", interval, res.Describe())
		}
	}
	if res := run(t, h, agents.OpStop, 0); res.RC != agents.RCGeneric || !strings.Contains(res.Reason, "no namespace of its own") {
		t.Errorf("stop: %s", res.Describe())
	}
}

func TestHost_StopKillsWhatTheAgentLeaves(t *testing.T) {
	h, e := started(t)
	attr := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
	}
	ended, err := startDaemon(t, h, attr)
	if err != nil {
		t.Skipf("needs root and namespaces: %v", err)
	}
	if res := run(t, h, agents.OpStop, 0); res.RC != agents.RCOK || len(e.requests) != 3 {
		t.Fatalf("stop: %s, after %d runs of the agent", res.Describe(), len(e.requests))
	}
	<-ended
}

func TestDial(t *testing.T) {
	base, err := os.MkdirTemp("", "b") // the path of a socket is short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(base) })
	dir, other := folderOf(base, "db-0"), folderOf(base, "db-1")
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Mkdir(other, 0o700)); err != nil {
		t.Fatal(err)
	}
	if _, err := Dial(t.Context(), base, "db-0"); !errors.Is(err, errNoDaemon) {
		t.Errorf("without a socket: %v", err)
	}
	l, err := listenIn(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	c, err := Dial(t.Context(), base, "db-0")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(c.Close(), os.Symlink(filepath.Join(dir, socketName), filepath.Join(other, socketName))); err != nil {
		t.Fatal(err)
	}
	if _, err := Dial(t.Context(), base, "db-1"); err == nil || !strings.Contains(err.Error(), "is no socket") {
		t.Errorf("through a link: %v", err)
	}
}

func TestImage_AgentWithoutItsLibrary(t *testing.T) {
	root := t.TempDir()
	e := &engine{file: filepath.Join(root, "agent")}
	find := func(text string) error {
		if err := os.WriteFile(e.file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, _, err := (&Image{Class: e, OCFRoot: root}).Find(t.Context(), agents.Ref{})
		return err
	}
	const reads = ". ${OCF_FUNCTIONS_DIR}/ocf-shellfuncs\n"
	if err := find("exit 0\n"); err != nil {
		t.Errorf("an agent that needs no library: %v", err)
	}
	if err := find(reads); !errors.Is(err, subprocess.ErrNotFound) {
		t.Errorf("without the library: %v", err)
	}
	if err := os.MkdirAll(filepath.Join(root, "lib", "heartbeat", library), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := find(reads); err != nil {
		t.Errorf("with the library: %v", err)
	}
}
