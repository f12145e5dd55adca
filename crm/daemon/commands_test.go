//go:build !race

package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api/editor"
)

// step is a command of testdata/commands/steps.txt with its check. One that only prepares another has no probe.
type step struct {
	line    int
	command string
	probe   string
	pattern *regexp.Regexp
	negated bool
}

var checkLine = regexp.MustCompile(`^  (.*) (!?)~ (.*)$`)

func readSteps(t *testing.T) (steps []step) {
	t.Helper()
	text, err := os.ReadFile("testdata/commands/steps.txt")
	must(t, err)
	for i, line := range strings.Split(string(text), "\n") {
		switch check := checkLine.FindStringSubmatch(line); {
		case line == "" || line[0] == '#' || strings.HasPrefix(line, "reads: ") || strings.HasPrefix(line, "elsewhere: "):
		case check != nil:
			s := &steps[len(steps)-1]
			s.probe, s.negated, s.pattern = check[1], check[2] != "", regexp.MustCompile(check[3])
		default:
			steps = append(steps, step{line: i + 1, command: strings.TrimPrefix(line, "+ ")})
		}
	}
	return steps
}

// commandBench is three daemons with their folders in one, and a shell that has the real programs.
type commandBench struct {
	t        *testing.T
	base     string
	env      []string
	machines map[string]*machine
	daemons  map[string]*daemonProcess
}

func newCommandBench(t *testing.T) *commandBench {
	t.Helper()
	base := newMachine(t).paths.Root // a short path that is removed afterwards
	b := &commandBench{t: t, base: base, machines: map[string]*machine{}, daemons: map[string]*daemonProcess{}}
	must(t, os.CopyFS(base, os.DirFS("testdata/commands")))
	must(t, os.CopyFS(filepath.Join(base, "fence"), os.DirFS("../../examples/agents/fence")))
	bin := filepath.Join(base, "bin")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-o", bin, "../../cmd/crm").CombinedOutput(); err != nil {
		t.Fatalf("build crm: %v: %s", err, out)
	}
	b.env = []string{"BASE=" + base, "HOME=" + base, "PATH=" + bin + ":/usr/bin:/bin", "OCF_ROOT=" + base, "CIB_shadow_dir=" + base + "/shadows", "QUORATE_ROOT=" + base + "/alpha"}
	b.must(step{command: "crm --link-tools bin && mkdir ocf/heartbeat && for a in IPaddr2 Dummy; do cp ocf/test/Service ocf/heartbeat/$a; done && mv ocf resource.d && chmod -R go-w ."})
	for _, name := range []string{"alpha", "beta", "gamma"} {
		m := newMachine(t)
		m.paths = PathsOf(filepath.Join(base, name)) // where fence_demo looks for it
		m.configure(fmt.Sprintf("agent-dirs = [%q]\nfence-dirs = [%q]\n", base+"/resource.d", base+"/fence"))
		b.machines[name], b.daemons[name] = m, m.runs()
		b.env = append(b.env, strings.ToUpper(name)+"="+m.address.String())
	}
	return b
}

// startDaemons starts each daemon that the stand-in for systemctl was asked for, once its earlier process has ended.
func (b *commandBench) startDaemons() {
	for name, m := range b.machines {
		if len(b.daemons[name].done) > 0 && os.Remove(filepath.Join(m.paths.Root, "start")) == nil {
			b.daemons[name] = m.start()
		}
	}
}

// shell runs a line and returns what it has printed.
func (b *commandBench) shell(line string) (string, error) {
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	out := &output{}
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = b.base, b.env, out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	done := make(chan error, 1)
	go func() { done <- cmd.Run() }()
	for {
		select {
		case err := <-done:
			return out.String(), err
		case <-time.After(10 * time.Millisecond):
			b.startDaemons()
		}
	}
}

// post sends a request to the API of alpha. The shell expands the body, and the answer goes into the file "answer".
func (b *commandBench) post(path, body string) (string, error) {
	body, err := b.shell("cat <<END\n" + body + "\nEND")
	if err != nil {
		return body, err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", b.machines["alpha"].paths.Socket())
	}
	client := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: patience}
	res, err := client.Post("http://node"+path, "application/json", strings.NewReader(body))
	if err != nil {
		return "", err
	}
	defer func() { _ = res.Body.Close() }()
	answer, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = errors.New(res.Status)
	}
	return string(answer), errors.Join(err, os.WriteFile(filepath.Join(b.base, "answer"), answer, 0o600))
}

// must runs the command of a step.
func (b *commandBench) must(s step) (out string) {
	b.t.Helper()
	var err error
	if words := strings.SplitN(s.command, " ", 3); words[0] == "POST" {
		out, err = b.post(words[1], words[2])
	} else {
		out, err = b.shell(s.command)
	}
	if err != nil {
		b.fail(s, "it ends with %v: %s", err, out)
	}
	return out
}

// holds runs the check of a step. What the probe prints is judged, whatever its exit code is.
func (b *commandBench) holds(s step) (bool, string) {
	out, _ := b.shell(s.probe)
	return s.pattern.MatchString(out) != s.negated, out
}

// settle waits until the cluster has nothing to do. Most steps are over long before editor.WaitFor would look a second time.
func (b *commandBench) settle(s step) {
	b.t.Helper()
	cl := b.machines["alpha"].client()
	for range 20 {
		if l, err := cl.Local(b.t.Context()); err != nil || l.Idle {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	if err := editor.WaitFor(b.t.Context(), cl, patience, nil); err != nil {
		b.fail(s, "the cluster does not come to rest: %v", err)
	}
}

func (b *commandBench) fail(s step, format string, args ...any) {
	b.t.Helper()
	status, _ := b.shell("crm status")
	b.t.Fatalf("steps.txt:%d: %s: %s\n%s", s.line, s.command, fmt.Sprintf(format, args...), status)
}

// TestLive_EachCommand gives each command that changes something to one real cluster, and reads its effect back by another route.
// It is left out under the race detector, which would not see the programs that it runs.
func TestLive_EachCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("skipped in short mode: builds a program and starts three daemons")
	}
	t.Parallel()
	b := newCommandBench(t)
	for _, s := range readSteps(t) {
		if s.probe != "" {
			if held, out := b.holds(s); held {
				b.fail(s, "its check holds before it, and so proves nothing: %s", out)
			}
		}
		said := b.must(s)
		for end := time.Now().Add(patience); s.probe != ""; time.Sleep(10 * time.Millisecond) {
			held, out := b.holds(s)
			if held {
				break
			}
			if time.Now().After(end) {
				b.fail(s, "it has succeeded, saying %q, and %q still prints: %s", said, s.probe, out)
			}
			b.startDaemons()
		}
		if !strings.HasSuffix(s.command, "# busy") {
			b.settle(s)
		}
	}
}
