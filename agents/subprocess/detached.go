package subprocess

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/quorate/quorate/agents"
)

// detachedPrefix begins the name of a file in the journal that stands for a start that has timed out. The mark of the run follows, and the
// file holds the name of the resource.
const detachedPrefix = "detached-"

// detached are the starts that have timed out, of which processes may be left. A database that takes long to recover must not be killed in
// the middle of that: the agent's stop ends it in order. Only what is there after the stop is killed, since it could still bring the service up.
type detached struct {
	dir string // of the journal, in which they outlive this process; "" = none

	mu    sync.Mutex          // guards marks
	marks map[string][]string // by resource
}

// load reads what an earlier process has left.
func (d *detached) load() error {
	d.marks = map[string][]string{}
	if d.dir == "" {
		return nil
	}
	entries, err := os.ReadDir(d.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		mark, ok := strings.CutPrefix(e.Name(), detachedPrefix)
		if !ok || !isMark(mark) {
			continue
		}
		resource, err := os.ReadFile(filepath.Join(d.dir, e.Name()))
		if err != nil {
			return err
		}
		d.marks[string(resource)] = append(d.marks[string(resource)], mark)
	}
	return nil
}

func (d *detached) add(resource, mark string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.dir != "" {
		if err := os.WriteFile(filepath.Join(d.dir, detachedPrefix+mark), []byte(resource), 0o600); err != nil {
			return err
		}
	}
	d.marks[resource] = append(d.marks[resource], mark)
	return nil
}

func (d *detached) of(resource string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.marks[resource]
}

func (d *detached) forget(resource string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, mark := range d.marks[resource] {
		if d.dir != "" {
			_ = os.Remove(filepath.Join(d.dir, detachedPrefix+mark)) // a file that stays names no process
		}
	}
	delete(d.marks, resource)
}

// killMark kills the processes of a run that has ended, and returns how many did not die.
func (l *Launcher) killMark(mark string) int {
	l.mu.Lock()
	dir := l.group.dir
	l.mu.Unlock()
	if dir == "" {
		return l.KillRun("", mark)
	}
	return l.KillRun(dir+"/"+mark, mark)
}

// endDetached kills what is left of the starts of a resource once a result says that it is not active. The result is an error if that fails.
func (l *Launcher) endDetached(req *agents.Request, res *agents.Result) {
	marks := l.detached.of(req.Resource)
	if len(marks) == 0 || !res.Ended(req) {
		return
	}
	left := 0
	for _, mark := range marks {
		left += l.killMark(mark)
	}
	if left > 0 {
		res.Status, res.RC = agents.StatusError, agents.RCGeneric
		res.Reason = fmt.Sprintf("%d processes of a start that timed out did not die of SIGKILL", left)
		return
	}
	l.detached.forget(req.Resource)
}
