package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

var agentCases = []labCase{
	{name: "stop-hangs", help: "an agent does not stop its resource and ignores SIGTERM", run: stopHangs, least: 2},
	{name: "monitor-hangs", help: "a monitor hangs with a child, and both ignore SIGTERM", run: monitorHangs, long: true, least: 2},
	{name: "flood", help: "a monitor writes 1 GB and leaves a process that keeps its output open", run: flood, long: true, least: 2},
	{name: "flapping-monitor", help: "a monitor fails every second time on one machine; migration-threshold is 3", run: flappingMonitor, long: true, least: 2},
}

// behave has the agent of a resource misbehave on one machine from now on; "" = it behaves.
func (t *trial) behave(m *machine, resource string, how behaviour) error {
	o := oracle{base: t.dir, node: m.name, resource: resource}
	if err := os.MkdirAll(filepath.Dir(o.order()), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(o.order(), []byte(how), 0o644); err != nil {
		return err
	}
	return t.write(Record{Kind: KindFault, Node: m.name, Resource: resource, Detail: "agent: " + string(how)})
}

// stopTimeout is that of the lab's resources.
const stopTimeout = 5 * time.Second

// stopHangs wants the machine fenced soon after the time-out, and the resource elsewhere only then.
func stopHangs(t *trial) error {
	m, resources, err := t.victim(false)
	if err != nil {
		return err
	}
	if err := t.behave(m, resources[0], stopsNever); err != nil {
		return err
	}
	at := mono()
	if _, err := t.crm(m, "node", "standby", m.name); err != nil {
		return err
	}
	if err := t.waitHeld(30*time.Second, []string{m.name}); err != nil {
		return err
	}
	if err := t.recovered(at, resources, stopTimeout+t.recoveryLimit()+5*time.Second); err != nil {
		return err
	}
	if n, err := t.offs(at); err != nil || n != 1 {
		return errors.Join(err, fmt.Errorf("%s was switched off %d times, want once", m.name, n))
	}
	if err := t.behave(m, resources[0], ""); err != nil {
		return err
	}
	if err := t.waitAll(20 * time.Second); err != nil {
		return err
	}
	_, err = t.crm(m, "node", "online", m.name)
	return err
}

// monitorHangs wants the whole process tree of the monitor gone after its time-out, and the resource recovered on the spot.
func monitorHangs(t *trial) error {
	m, resources, err := t.victim(false)
	if err != nil {
		return err
	}
	at := mono()
	if err := t.behave(m, resources[0], monitorsNever); err != nil {
		return err
	}
	if err := t.poll(t.ctx, 10*time.Second, "the monitor to hang", func() error { return t.stuck(m, 2) }); err != nil {
		return err
	}
	if err := t.behave(m, resources[0], ""); err != nil {
		return err
	}
	if err := t.poll(t.ctx, 30*time.Second, "the resource to be started again", func() error {
		records, err := t.since(at)
		if err == nil && !slices.ContainsFunc(records, func(r Record) bool { return r.Kind == KindUp && r.Resource == resources[0] }) {
			err = errors.New("it was not")
		}
		return err
	}); err != nil {
		return err
	}
	if err := t.stuck(m, 0); err != nil {
		return err
	}
	return t.noFencingSince(at)
}

// stuck wants so many processes of hanging agents on a machine.
func (t *trial) stuck(m *machine, want int) error {
	h, err := m.powered()
	if err != nil {
		return err
	}
	n := 0
	for _, p := range h.processes() {
		if len(p.args) > 1 && (p.args[1] == "oracle" && len(p.args) > 2 && p.args[2] == "monitor" || p.args[1] == "oracle-stuck") {
			n++
		}
	}
	if n < want || want == 0 && n > 0 {
		return fmt.Errorf("%s has %d processes of monitors, want %d", m.name, n, want)
	}
	return nil
}

// memoryRise is how much more memory a daemon may take while an agent writes without end.
const memoryRise = 16 << 20

func flood(t *trial) error {
	m, resources, err := t.victim(false)
	if err != nil {
		return err
	}
	h, err := m.powered()
	if err != nil {
		return err
	}
	pids := h.daemon(false)
	memory := func() (n int, err error) {
		for _, pid := range pids {
			data, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
			if err != nil {
				return 0, err
			}
			var size, resident int
			if _, err := fmt.Sscan(string(data), &size, &resident); err != nil {
				return 0, err
			}
			n += resident * os.Getpagesize()
		}
		return n, nil
	}
	// A busy machine takes longer for a gigabyte than the usual time-out.
	if _, err := t.crm(m, "configure", "set", resources[0]+".monitor.timeout", "60s"); err != nil {
		return err
	}
	if err := t.sleep(time.Second); err != nil {
		return err
	}
	// Between fork and exec an agent looks like a second runner, with all its memory: only what lasts is the daemon.
	pids = slices.DeleteFunc(h.daemon(false), func(pid int) bool { return !slices.Contains(pids, pid) })
	t.clients.end() // their writes fill the log, by more the longer the gigabyte takes
	before, err := memory()
	if err != nil {
		return err
	}
	at := mono()
	if err := t.behave(m, resources[0], floods); err != nil {
		return err
	}
	worst, ended := 0, 0
	for ordered, end := mono(), time.Now().Add(2*time.Minute); ended < 2 && time.Now().Before(end); {
		records, err := t.since(at)
		if err != nil {
			return err
		}
		ended = len(slices.DeleteFunc(records, func(r Record) bool { return r.Op != "monitor" || r.Resource != resources[0] || r.Began < ordered }))
		now, err := memory()
		if err != nil {
			return err
		}
		worst = max(worst, now-before)
		if err := t.sleep(100 * time.Millisecond); err != nil {
			return err
		}
	}
	if err := t.behave(m, resources[0], ""); err != nil {
		return err
	}
	t.figure("more memory", float64(worst)/(1<<20), "MiB")
	if worst > memoryRise {
		return fmt.Errorf("the daemon took %d MiB more while an agent wrote without end", worst>>20)
	}
	if ended < 2 {
		return fmt.Errorf("%d monitors ended while each left a process with its output open: the first one hangs", ended)
	}
	return t.undisturbed(at)
}

// flappingMonitor wants the resource away from the machine after exactly three failures, and not back.
func flappingMonitor(t *trial) error {
	m, resources, err := t.victim(false)
	if err != nil {
		return err
	}
	name := resources[0]
	if _, err := t.crm(m, "resource", "meta", name, "set", "migration-threshold", "3"); err != nil {
		return err
	}
	at := mono()
	if err := t.behave(m, name, flaps); err != nil {
		return err
	}
	if err := t.poll(t.ctx, 40*time.Second, name+" to move away", func() error {
		held, err := t.holders()
		if err == nil && (held[name] == "" || held[name] == m.name) {
			err = fmt.Errorf("it is on %q", held[name])
		}
		return err
	}); err != nil {
		return err
	}
	if err := t.sleep(5 * time.Second); err != nil {
		return err
	}
	records, err := t.since(at)
	if err != nil {
		return err
	}
	ups := 0
	for _, r := range records {
		if r.Kind == KindUp && r.Resource == name {
			ups++
		}
	}
	// Two failures end in a new start on the spot, the third one elsewhere.
	if ups != 3 {
		return fmt.Errorf("%s was started %d times, want 3", name, ups)
	}
	for _, asked := range t.nodes {
		text, err := t.crm(asked, "resource", "failcount", name, "show", m.name)
		if err != nil {
			return err
		}
		if !strings.Contains(text, "value=3") {
			return fmt.Errorf("the fail count by the word of %s is %q, want 3", asked.name, strings.TrimSpace(text))
		}
	}
	if err := t.behave(m, name, ""); err != nil {
		return err
	}
	if err := t.noFencingSince(at); err != nil {
		return err
	}
	_, err = t.crm(m, "resource", "cleanup", name)
	return err
}
