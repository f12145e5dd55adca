package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// scratchDocument makes the file that stands in for the cluster: attributes and scores that agents set with their tools go there.
func scratchDocument(dir, node string) (string, error) {
	doc := &cib.Document{}
	doc.Config.Nodes = []cib.Node{{ID: "1", Name: node}}
	file := filepath.Join(dir, "cib.xml")
	return file, os.WriteFile(file, cibxml.Write(doc, cibxml.Options{}), 0o600)
}

// runAgent runs one operation of an agent as the cluster would, without the cluster. What it starts may run on: its output
// goes to a file, so that nobody waits for a daemon that keeps it open.
func runAgent(ctx context.Context, o *orphans, scratch, file string, host agents.Host, req agents.Request) contract.Answer {
	failed := func(err error) contract.Answer {
		return contract.Answer{RC: agents.RCUnknown, Output: err.Error()}
	}
	out, err := os.CreateTemp("", "crm-ra-test-")
	if err != nil {
		return failed(err)
	}
	defer out.Close()
	if err := os.Remove(out.Name()); err != nil {
		return failed(err)
	}
	ctx, cancel := context.WithTimeout(ctx, req.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, file, string(req.Operation))
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = "/", append(agents.Environment(host, req, nil), "CIB_file="+scratch), out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	began := time.Now()
	if err = o.start(cmd); err == nil {
		err = cmd.Wait()
	}
	a := contract.Answer{Took: time.Since(began), TimedOut: errors.Is(ctx.Err(), context.DeadlineExceeded)}
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return failed(err)
	}
	a.RC = agents.ExitCode(cmd.ProcessState.ExitCode())
	text := make([]byte, agents.MaxOutput)
	n, err := out.ReadAt(text, 0)
	if err != nil && err != io.EOF {
		return failed(err)
	}
	if a.Output = agents.ExitReason(text[:n]); a.Output == "" {
		lines := strings.Split(strings.TrimSpace(string(text[:n])), "\n")
		a.Output = agents.CleanLine(lines[len(lines)-1], agents.MaxReason)
	}
	return a
}

// orphans are the daemons that agents leave to this process. One that ends must be gone, not a zombie: agents wait for that.
type orphans struct {
	mu      sync.Mutex
	own     []int // children that somebody here waits for
	done    chan struct{}
	stopped sync.WaitGroup
}

// reapTime is how often ended orphans are looked for.
const reapTime = 50 * time.Millisecond

// adoptOrphans has daemons that agents start become children of this process, until end is called.
func adoptOrphans() (*orphans, error) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return nil, fmt.Errorf("watch the processes of agents: %w", err)
	}
	o := &orphans{done: make(chan struct{})}
	children, err := ownChildren()
	if err != nil {
		return nil, err
	}
	for _, c := range children {
		o.own = append(o.own, c.pid)
	}
	o.stopped.Go(func() {
		for tick := time.NewTicker(reapTime); ; {
			select {
			case <-o.done:
				tick.Stop()
				return
			case <-tick.C:
				o.reap()
			}
		}
	})
	return o, nil
}

func (o *orphans) end() {
	close(o.done)
	o.stopped.Wait()
}

// start starts a program that the caller waits for.
func (o *orphans) start(cmd *exec.Cmd) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	err := cmd.Start()
	if err == nil {
		o.own = append(o.own, cmd.Process.Pid)
	}
	return err
}

func (o *orphans) reap() {
	o.mu.Lock()
	defer o.mu.Unlock()
	children, err := ownChildren()
	if err != nil {
		return // tried again soon
	}
	for _, c := range children {
		if c.ended && !slices.Contains(o.own, c.pid) {
			_, _ = syscall.Wait4(c.pid, nil, syscall.WNOHANG, nil)
		}
	}
}

// left names the orphans that still run.
func (o *orphans) left() (names []string) {
	children, err := ownChildren()
	if err != nil {
		return []string{err.Error()}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range children {
		if !c.ended && !slices.Contains(o.own, c.pid) {
			names = append(names, c.name)
		}
	}
	return names
}

// child is a child of this process.
type child struct {
	pid   int
	name  string // PID (NAME)
	ended bool
}

func ownChildren() (list []child, err error) {
	self := strconv.Itoa(os.Getpid())
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		// proc_pid_stat(5): PID (NAME) STATE PARENT ...; a name may hold anything.
		data, err := os.ReadFile("/proc/" + e.Name() + "/stat")
		end := strings.LastIndexByte(string(data), ')')
		if err != nil || end < 0 {
			continue
		}
		if f := strings.Fields(string(data[end+1:])); len(f) > 1 && f[1] == self {
			list = append(list, child{pid: pid, name: string(data[:end+1]), ended: f[0] == "Z"})
		}
	}
	return list, nil
}
