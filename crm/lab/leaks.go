package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Invariant I18: after a fault the daemons give back what they took for it.

const (
	// leakWait is how long after the end of a fault they have for that.
	leakWait = time.Minute
	// leakLook is the time between two looks. An agent that runs has descriptors and a process; what leaks is there at every look.
	leakLook = 70 * time.Millisecond
	// baseLooks is how many looks make the base.
	baseLooks = 8
	// leakShare is how much more than before is no leak.
	leakShare = 0.1
	// workMemory is what a daemon may have more, in megabytes, than one that has never had a client: it keeps the newest entries of
	// the log and old configurations, and Go's runtime takes minutes to give free memory back (https://go.dev/doc/gc-guide).
	workMemory = 32
)

// holding is what the daemon of a machine holds.
type holding struct {
	memory      float64 // resident and its own (RssAnon in proc(5)), in megabytes
	descriptors int
	goroutines  int       // of the node process
	daemons     int       // its own processes
	strays      []process // those that are neither the machine's, nor the daemon, nor a resource; children that were not waited for
}

// holding looks at a machine once.
func (m *machine) holding(ctx context.Context) (u holding, err error) {
	h, err := m.powered()
	if err != nil {
		return u, err
	}
	m.client.CloseIdle()
	backstop := false
	for _, p := range h.processes() {
		switch {
		case filepath.Base(p.args[0]) == "quorated" && slices.Contains(p.args, "watchdog") && !backstop:
			backstop = true // one comes with the software watchdog
		case filepath.Base(p.args[0]) == "quorated":
			// A process that has ended meanwhile holds nothing.
			memory, _ := megabytes(p.pid, "RssAnon")
			open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.pid))
			u.memory, u.descriptors, u.daemons = u.memory+memory, u.descriptors+len(open), u.daemons+1
			u.strays = append(u.strays, zombies(p.pid)...)
		case p.pid != h.init.Process.Pid && !slices.Contains(p.args, "oracle-hold"):
			u.strays = append(u.strays, p)
		}
	}
	if u.daemons == 0 {
		return u, fmt.Errorf("no daemon runs on %s", m.name)
	}
	l, err := m.local(ctx)
	m.client.CloseIdle()
	if err == nil && l.Health != nil {
		u.goroutines = l.Health.Goroutines
	}
	return u, err
}

// zombies are the children of a process that have ended and that it has not waited for.
func zombies(parent int) (list []process) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, file := range threads {
		children, _ := os.ReadFile(file)
		for child := range strings.FieldsSeq(string(children)) {
			if status, _ := os.ReadFile("/proc/" + child + "/status"); strings.Contains(string(status), "\nState:\tZ") {
				p := process{args: []string{"<defunct>"}}
				fmt.Sscan(child, &p.pid)
				list = append(list, p)
			}
		}
	}
	return list
}

// lasting is what two looks have in common.
func (u holding) lasting(next holding) holding {
	if u.daemons == 0 {
		return next
	}
	gone := func(p process) bool {
		return !slices.ContainsFunc(next.strays, func(q process) bool { return q.pid == p.pid })
	}
	return holding{min(u.memory, next.memory), min(u.descriptors, next.descriptors), min(u.goroutines, next.goroutines), min(u.daemons, next.daemons), slices.DeleteFunc(u.strays, gone)}
}

// beyond says what is held that was not before.
func (u holding) beyond(base holding) error {
	switch {
	case len(u.strays) > 0:
		return fmt.Errorf("the process %q is left", strings.Join(u.strays[0].args, " "))
	case u.daemons > base.daemons:
		return fmt.Errorf("the daemon has %d processes, and had %d", u.daemons, base.daemons)
	case float64(u.descriptors) > float64(base.descriptors)*(1+leakShare):
		return fmt.Errorf("the daemon has %d descriptors, and had %d", u.descriptors, base.descriptors)
	case float64(u.goroutines) > float64(base.goroutines)*(1+leakShare):
		return fmt.Errorf("the node process has %d goroutines, and had %d", u.goroutines, base.goroutines)
	case u.memory > base.memory*(1+leakShare)+workMemory:
		return fmt.Errorf("the daemon has %.1f MB of memory, and had %.1f", u.memory, base.memory)
	}
	return nil
}

// look takes one more look at all machines; held is what lasts, by machine.
func (t *trial) look(held []holding) error {
	for i, m := range t.nodes {
		u, err := m.holding(t.ctx)
		if err != nil {
			return err
		}
		held[i] = held[i].lasting(u)
	}
	return t.sleep(leakLook)
}

// baseHolding is the most that a machine holds before the fault: afterwards any of them may lead.
func (t *trial) baseHolding() (base holding, err error) {
	held := make([]holding, len(t.nodes))
	for range baseLooks {
		if err := t.look(held); err != nil {
			return base, err
		}
	}
	for _, u := range held {
		base = holding{memory: max(base.memory, u.memory), descriptors: max(base.descriptors, u.descriptors), goroutines: max(base.goroutines, u.goroutines), daemons: max(base.daemons, u.daemons)}
	}
	return base, nil
}

// noLeaks waits until no machine holds more than base allows.
func (t *trial) noLeaks(base holding) error {
	base.descriptors += t.equipped
	held := make([]holding, len(t.nodes))
	err := t.poll(t.ctx, leakWait, "the daemons to give back what they took", func() error {
		if err := t.look(held); err != nil {
			return err
		}
		for i, u := range held {
			if err := u.beyond(base); err != nil {
				return fmt.Errorf("on %s %w", t.nodes[i].name, err)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("I18: %w", err)
	}
	for _, u := range held {
		t.figure("memory kept", u.memory-base.memory, "MB")
		t.figure("descriptors kept", float64(u.descriptors-base.descriptors), "")
		t.figure("goroutines kept", float64(u.goroutines-base.goroutines), "")
	}
	return nil
}
