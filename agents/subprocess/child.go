package subprocess

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Child is a long-lived program that this process keeps: the node process.
type Child struct {
	PID  int
	proc *os.Process
	l    *Launcher
}

// ChildSpec describes a Child.
type ChildSpec struct {
	Path  string
	Name  string // argument 0; "" = Path
	Args  []string
	Env   []string
	Files []*os.File // descriptors from 3 on; 0 is /dev/null, 1 and 2 are inherited
	User  *Credential
	Dir   string // "" = "/"
}

// StartChild starts a program in its own process group, in this process's control group, with standard
// output and error of this process. It is not killed when this process dies; the node process sees the end of
// its connection then, and ends itself.
func (l *Launcher) StartChild(spec ChildSpec) (*Child, error) {
	if !filepath.IsAbs(spec.Path) {
		return nil, fmt.Errorf("program %q: the path must be absolute", spec.Path)
	}
	null, err := os.Open(os.DevNull)
	if err != nil {
		return nil, err
	}
	defer null.Close()
	attr := &os.ProcAttr{
		Dir:   spec.Dir,
		Env:   spec.Env,
		Files: append([]*os.File{null, os.Stdout, os.Stderr}, spec.Files...),
		Sys:   &syscall.SysProcAttr{Setpgid: true},
	}
	if attr.Env == nil {
		attr.Env = []string{} // nil would mean: inherit
	}
	if attr.Dir == "" {
		attr.Dir = "/"
	}
	if u := spec.User; u != nil {
		attr.Sys.Credential = &syscall.Credential{Uid: u.UID, Gid: u.GID, Groups: u.Groups}
	}
	l.starting.Lock()
	defer l.starting.Unlock()
	if l.closed {
		return nil, ErrClosed
	}
	proc, err := os.StartProcess(spec.Path, append([]string{cmp.Or(spec.Name, spec.Path)}, spec.Args...), attr)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Path, err)
	}
	l.mains[proc.Pid] = true
	return &Child{PID: proc.Pid, proc: proc, l: l}, nil
}

// Wait returns when the child has ended: its exit code, or -1 and the signal.
func (c *Child) Wait() (exit int, sig syscall.Signal, err error) {
	state, err := c.proc.Wait()
	c.l.starting.Lock()
	delete(c.l.mains, c.PID)
	c.l.starting.Unlock()
	if err != nil {
		return -1, 0, fmt.Errorf("wait for process %d: %w", c.PID, err)
	}
	status, _ := state.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		return -1, status.Signal(), nil
	}
	return status.ExitStatus(), 0, nil
}

// Signal sends a signal to the child itself. Signalling one that has ended is no error.
func (c *Child) Signal(sig os.Signal) error {
	err := c.proc.Signal(sig)
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}
