package shell

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// This file and runagent.go alone of the package start programs: the editor, a filter, dot, and quorate-web.

// Bounds of programs that are asked something.
const (
	metadataTime   = 10 * time.Second
	maxProgramText = 16 << 20
)

// boundedOutput runs a program in a process group of its own and returns its bounded output.
func boundedOutput(cmd *exec.Cmd) ([]byte, error) {
	var out limited
	cmd.Stdout = &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	if out.over {
		return nil, failf("too-large", "it printed more than %d bytes", maxProgramText)
	}
	return out.Bytes(), err
}

// limited is a buffer that takes a bounded number of bytes.
type limited struct {
	bytes.Buffer
	over bool
}

func (l *limited) Write(p []byte) (int, error) {
	if l.Len()+len(p) > maxProgramText {
		l.over = true
		return 0, failf("too-large", "too much output")
	}
	return l.Buffer.Write(p)
}

// runFilter passes text through a shell command.
func (s *Shell) runFilter(ctx context.Context, program, text string) (string, error) {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", program)
	cmd.Stdin = strings.NewReader(text)
	cmd.Stderr = s.err
	out, err := boundedOutput(cmd)
	if err != nil {
		return "", failf("program-failed", "filter %q: %w", program, err)
	}
	return string(out), nil
}

// usualEditor is taken where nobody names another one.
const usualEditor = "vi"

// editorProgram is the editor that the user wants.
func (s *Shell) editorProgram() string {
	if s.opts.editor != "" {
		return s.opts.editor
	}
	for _, name := range []string{"CRM_EDITOR", "VISUAL", "EDITOR"} {
		if e := s.cfg.Getenv(name); e != "" {
			return e
		}
	}
	return usualEditor
}

// runEditor lets the user edit text.
func (s *Shell) runEditor(ctx context.Context, text string) (string, error) {
	editor := s.editorProgram()
	if editor == usualEditor && !s.cfg.Terminal {
		return "", hint(errors.New("nobody is there to edit"), "in scripts, EDITOR names a program that changes the file which it is given; \"configure filter\" and \"configure set\" need none")
	}
	f, err := os.CreateTemp("", "crm-*.crm")
	if err != nil {
		return "", err
	}
	defer os.Remove(f.Name())
	_, err = io.WriteString(f, text)
	if e := f.Close(); err == nil {
		err = e
	}
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", editor+` "$1"`, "crm", f.Name())
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, s.out, s.err
	if err := s.aside(cmd.Run); err != nil {
		return "", failf("program-failed", "editor %q: %w", editor, err)
	}
	data, err := os.ReadFile(f.Name())
	return string(data), err
}

// runDot draws a graph.
func runDot(ctx context.Context, graph, format, file string) error {
	cmd := exec.CommandContext(ctx, "dot", "-T"+format, "-o", file)
	cmd.Stdin = strings.NewReader(graph)
	if _, err := boundedOutput(cmd); err != nil {
		return failf("program-failed", "dot -T%s: %w (is graphviz installed?)", format, err)
	}
	return nil
}

// systemctl has the service manager do something with the daemon: start, enable, disable.
func systemctl(ctx context.Context, verb string) error {
	program, err := exec.LookPath("systemctl")
	if err != nil {
		return hint(fmt.Errorf("this machine has no systemctl to %s quorated with", verb), "run quorated under your service manager")
	}
	if out, err := exec.CommandContext(ctx, program, verb, "quorated").CombinedOutput(); err != nil {
		if why := lastLogError(ctx); why != "" && verb == "start" {
			return failf("not-running", "systemctl %s quorated: the daemon ended: %s", verb, why)
		}
		return failf("program-failed", "systemctl %s quorated: %w: %s", verb, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// lastLogError is why the daemon ended, as the journal has it; "" = it has nothing.
func lastLogError(ctx context.Context) (why string) {
	program, err := exec.LookPath("journalctl")
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, metadataTime)
	defer cancel()
	out, err := boundedOutput(exec.CommandContext(ctx, program, "--no-pager", "-q", "-o", "cat", "-u", "quorated", "-n", "10")) // with --since it would be the first ten
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(out)) {
		if said, found := strings.CutPrefix(line, "quorated: "); found {
			why = strings.TrimSpace(said)
		}
	}
	return why
}

// writeNew writes a file that is made when it does not exist.
func writeNew(name, text string) error { return os.WriteFile(name, []byte(text), 0o600) }

// journal returns the log of the daemon on this node.
func journal(ctx context.Context, from, to time.Time) ([]byte, error) {
	program, err := exec.LookPath("journalctl")
	if err != nil {
		return nil, failf("no-service-manager", "this machine has no journalctl")
	}
	args := []string{"--no-pager", "-q", "-o", "short-iso-precise", "-u", "quorated", "-n", "20000"}
	for _, limit := range []struct {
		name string
		at   time.Time
	}{{"--since", from}, {"--until", to}} {
		if !limit.at.IsZero() {
			args = append(args, limit.name, limit.at.Format(time.DateTime))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 3*metadataTime)
	defer cancel()
	out, err := boundedOutput(exec.CommandContext(ctx, program, args...))
	if err != nil {
		return nil, failf("program-failed", "journalctl: %w", err)
	}
	return out, nil
}

// cmdWeb has quorate-web serve the page, or print the metrics.
func (s *Shell) cmdWeb(c *call) error {
	args := append([]string{c.cmd.name}, c.args...)
	if s.opts.host != "" {
		args = append([]string{c.cmd.name, "--host", s.opts.host}, c.args...)
	} else if s.opts.socket != "" {
		args = append([]string{c.cmd.name, "--socket", s.opts.socket}, c.args...)
	}
	return s.handOver(c.ctx, args)
}

// webProgram returns the path of quorate-web, which lies beside this program.
func webProgram() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	self, err = filepath.EvalSymlinks(self)
	if err != nil {
		return "", err
	}
	return filepath.Join(filepath.Dir(self), "quorate-web"), nil
}

// handOver has quorate-web do a command.
func (s *Shell) handOver(ctx context.Context, args []string) error {
	program, err := webProgram()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.cfg.In, s.out, s.err
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	// The helper ends with this process, however that ends. The signal comes when the thread ends that started it (prctl(2), PR_SET_PDEATHSIG).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := cmd.Run(); err != nil && ctx.Err() == nil { // to interrupt it is how it ends
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			return &errorList{} // it has said why
		}
		return hint(err, "an installation has it beside crm; \"make build\" makes it")
	}
	return nil
}
