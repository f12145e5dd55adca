package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api/client"
)

// crowdSize is that of a cluster that is measured as processes.
type crowdSize struct {
	nodes, resources int
	// probes has each resource looked for on each node. With many, that starves daemons which share one machine.
	probes bool
}

// liveCrowd is a cluster of real daemons on the loopback of the lab's own network: the lab's switch cannot carry the heartbeats of so many.
type liveCrowd struct {
	daemons demo
	*bench  // its machines have names and clients, and no namespaces
}

// measure says what nodes cost as processes, most of them without a vote.
func (size crowdSize) measure(r *report, b *bench) {
	ctx, cancel := context.WithCancel(b.ctx)
	defer cancel()
	dir := filepath.Join(b.dir, "crowd")
	c := &liveCrowd{newDemo(DemoConfig{Bin: b.bin, Examples: dir}, dir), &bench{cluster: &cluster{dir: dir, bin: b.bin, profile: b.profile}, ctx: ctx, n: size.resources}}
	defer func() {
		for _, m := range c.nodes {
			b.report(c.daemons.kill(m.name))
		}
	}()
	if err := c.found(size); err != nil {
		r.failed = append(r.failed, err)
		fmt.Fprintf(r.cfg.Out, "failed: %v\n", err)
		return
	}
	var voters, workers []*machine
	for _, m := range c.nodes {
		if slices.Contains(c.voters, m.name) {
			voters = append(voters, m)
		} else {
			workers = append(workers, m)
		}
	}
	take := func(what, unit string, limit float64, of []*machine, one func(m *machine) (float64, error)) {
		f := r.add(fmt.Sprintf("%d live nodes: %s", len(c.nodes), what), unit, limit, 0)
		f.once = true
		r.take(b, f, min(r.few, len(of)), func(i int) (float64, error) { return one(of[i]) })
	}
	idle := func(m *machine) (float64, error) {
		ours, _, err := coreShare(c.daemons.processes(m.name), 20*time.Second)
		return ours, err
	}
	time.Sleep(20 * time.Second) // until the work of joining is over
	memory := func(m *machine) (float64, error) {
		own, files, err := footprint(c.daemons.processes(m.name))
		return own + files, err
	}
	if size.resources > size.nodes { // their monitors are no idling
		take(fmt.Sprintf("memory of a member without a vote, %d resources", size.resources), "MB", 0, workers, memory)
		take("the same without mapped files (program and log)", "MB", 0, workers, func(m *machine) (float64, error) {
			own, _, err := footprint(c.daemons.processes(m.name))
			return own, err
		})
		take("the most that its node process took, while they were placed", "MB", 0, workers, func(m *machine) (most float64, err error) {
			for _, pid := range c.daemons.processes(m.name) {
				peak, err := megabytes(pid, "VmHWM")
				if err != nil {
					return 0, err
				}
				most = max(most, peak)
			}
			return most, nil
		})
		return
	}
	take("idle voter", "% of a core", 5, voters, idle)
	take("idle member without a vote", "% of a core", 0, workers, idle)
	take("memory of its two processes", "MB", 0, workers, memory)
	take("fencings while all joined and idled", "", 0, voters[:1], func(m *machine) (float64, error) {
		s, err := m.client.State(ctx, false)
		if err != nil {
			return 0, err
		}
		return float64(len(s.Fencing)), nil
	})
	take("one killed, to its resources active elsewhere", "s", 1.9, workers, c.lose)
}

// found makes the cluster, and waits until its resources are active and monitored. Fencing is on while the nodes join.
func (c *liveCrowd) found(size crowdSize) error {
	agent := strings.ReplaceAll(stampAgent, "$HOSTNAME", "$OCF_RESKEY_CRM_meta_on_node") // all have one host name
	if err := errors.Join(run("ip", "link", "set", "lo", "up"), agentFiles(filepath.Join(c.dir, "agents"), filepath.Join(c.bin, "quorate-lab")), stampFiles(c.dir, agent)); err != nil {
		return err
	}
	l, err := net.Listen("unix", filepath.Join(c.dir, "power.sock"))
	if err != nil {
		return err
	}
	nothing := func(string) error { return nil }
	power := &PowerSwitch{Off: c.daemons.kill, On: nothing, Log: nothing, IsOn: func(node string) (bool, error) { return len(c.daemons.processes(node)) > 0, nil }}
	go power.Serve(c.ctx, l)
	for i := range size.nodes {
		if err := c.add(i); err != nil {
			return err
		}
	}
	file := filepath.Join(c.dir, "lab.toml")
	def := strings.NewReplacer("BASE", c.dir, "[cluster]\n", fmt.Sprintf("[cluster]\nenable-startup-probes = %v\n", size.probes)).Replace(stamped(len(c.nodes), c.n, c.profile.name, scaleInterval, false))
	if err := os.WriteFile(file, []byte(def), 0o600); err != nil {
		return err
	}
	if _, err := c.daemons.crm("n1", "apply", "--yes", file); err != nil {
		return err
	}
	if err := c.active(3 * time.Minute); err != nil {
		return err
	}
	return c.poll(c.ctx, 3*time.Minute, "the monitors to have begun", func() error {
		local, err := c.nodes[0].local(c.ctx)
		if err != nil {
			return err
		}
		leader := c.node(local.Leader)
		if leader == nil {
			return errors.New("nobody leads")
		}
		if local, err = leader.local(c.ctx); err != nil {
			return err
		}
		if c.voters = local.Voters; !local.Idle {
			return errors.New("the leader has more to do")
		}
		return nil
	})
}

// add starts one more daemon, which founds the cluster or joins it.
func (c *liveCrowd) add(i int) error {
	m := &machine{name: fmt.Sprint("n", i+1)}
	m.client = client.New(filepath.Join(c.daemons.root(m.name), "run", "api.sock"))
	c.nodes = append(c.nodes, m)
	if err := os.MkdirAll(filepath.Join(c.dir, "stamps", m.name), 0o755); err != nil {
		return err
	}
	return c.daemons.enter(c.ctx, c.bin, "lab", "n1", m.name, fmt.Sprint("127.0.1.", i+1))
}

// lose ends the processes of a node, and returns the seconds until its resources are active elsewhere.
func (c *liveCrowd) lose(m *machine) (float64, error) {
	began := time.Now()
	if err := c.daemons.kill(m.name); err != nil {
		return 0, err
	}
	names := c.lost(m)
	if len(names) == 0 {
		return 0, fmt.Errorf("%s ran nothing", m.name)
	}
	time.Sleep(2 * c.profile.dead) // to look all the time would cost more than the failover; the stamps have the time
	last, err := c.elsewhere(names, m, time.Minute)
	return last.Sub(began).Seconds(), err
}

// footprint is the memory in megabytes that processes of one program take on a machine: what each has of its own (RssAnon in proc(5)),
// and the mapped files of the one that has most of them, since they share the program's pages.
func footprint(pids []int) (own, files float64, err error) {
	for _, pid := range pids {
		anon, err1 := megabytes(pid, "RssAnon")
		file, err2 := megabytes(pid, "RssFile")
		if err := errors.Join(err1, err2); err != nil {
			return 0, 0, err
		}
		own, files = own+anon, max(files, file)
	}
	return own, files, nil
}
