package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Bounds that keep a comparison with the peer below five minutes.
const (
	compareTimes = 3
	idleSample   = 10 * time.Second // one interval of the monitors
	placeLimit   = 45 * time.Second
)

// contender is one side of a comparison, with the figures that were taken of it.
type contender struct {
	name string
	report
}

// compare takes the same figures of this build and of the peer or a release, one after the other, and prints them with
// their ratios.
func compare(ctx context.Context, cfg MeasureConfig) error {
	if cfg.Peer && cfg.Release != "" {
		return errors.New("compare with the peer or with a release, one at a time")
	}
	if len(cfg.Cases) > 0 {
		return errors.New("a comparison with a release takes no parts")
	}
	cfg.Times = cmp.Or(cfg.Times, compareTimes)
	own, other := cfg, cfg
	own.Peer = false
	section, name, take := "peer", "", besidePeer
	if cfg.Peer {
		if why := PeerNeeds(); why != "" {
			return errors.New(why)
		}
		name = peerVersion()
	} else {
		if _, err := os.Stat(filepath.Join(cfg.Release, "quorated")); err != nil {
			return fmt.Errorf("the folder of a release: %w", err)
		}
		section, name, take = "release", filepath.Base(cfg.Release), besideRelease
		other.Bin = cfg.Release
	}
	began := time.Now()
	setting, err := surroundings(cfg.Dir)
	if err != nil {
		return err
	}
	sides := []*contender{{"Quorate", report{cfg: &own}}, {name, report{cfg: &other}}}
	var failed []error
	for _, profile := range []string{"default", "fast"} {
		for _, side := range sides {
			side.cfg.Profile = profile
			fmt.Fprintf(cfg.Out, "%s, timing %s\n", side.name, profile)
			failed = append(failed, withBench(ctx, side.cfg, 1, "10s", false, func(b *bench) error {
				take(&side.report, b)
				return nil
			}))
		}
	}
	table := fmt.Sprintf("%d machines, %s, taken in %v.\n\n%s", cfg.Nodes, setting, time.Since(began).Round(time.Second), ratioTable(sides[0], sides[1]))
	fmt.Fprintf(cfg.Out, "\n%s", table)
	err = errors.Join(slices.Concat(failed, sides[0].failed, sides[1].failed)...)
	if err == nil && cfg.Document != "" {
		err = writeSection(cfg.Document, section, table)
	}
	return err
}

// ratioTable has the medians of both sides. Less is better in all rows, so a ratio above 1 says that ours is ahead.
func ratioTable(own, other *contender) string {
	table := fmt.Sprintf("| what | unit | %s | %s | ratio | runs |\n|---|---|---|---|---|---|\n", own.name, other.name)
	for _, ours := range own.rows {
		theirs := &figure{}
		if at := slices.IndexFunc(other.rows, func(f *figure) bool { return f.name == ours.name }); at >= 0 {
			theirs = other.rows[at]
		}
		ratio := "–"
		if ours.median() > 0 && len(theirs.values) > 0 && !ours.unfinished {
			ratio = theirs.text(theirs.median() / ours.median())
		}
		table += fmt.Sprintf("| %s | %s | %s | %s | %s | %d |\n", ours.name, ours.unit,
			ours.text(ours.median()), theirs.text(theirs.median()), ratio, min(len(ours.values), len(theirs.values)))
	}
	return table
}

// text prints a number that follows from the figure's values.
func (f *figure) text(v float64) string {
	number := fmt.Sprintf("%.3g", v)
	if v >= 100 {
		number = fmt.Sprintf("%.0f", v)
	}
	switch {
	case len(f.values) == 0:
		return "failed"
	case f.unfinished:
		return "> " + number
	}
	return number
}

// compared takes a row of a comparison. No run is repeated, so that both sides have the same number.
func (r *report) compared(b *bench, name, unit string, times int, one func() (float64, error)) {
	f := r.add(name, unit, 0, 0)
	f.once = true
	r.take(b, f, times, func(int) (float64, error) { return one() })
}

func besideRelease(r *report, b *bench) {
	for _, victim := range []string{"a follower", "the leader"} {
		r.compared(b, fmt.Sprintf("failover of %s, timing %s", victim, r.cfg.Profile), "s", r.cfg.Times,
			func() (float64, error) { return b.down(victim == "the leader", false) })
	}
}

func besidePeer(r *report, b *bench) {
	failover := func() (float64, error) { return b.down(false, false) }
	if r.cfg.Profile == "fast" {
		r.compared(b, "failover, timing fast against a token of 300 ms", "s", r.cfg.Times, failover)
		return
	}
	r.compared(b, "forming a cluster, to its first resource active", "s", 1, func() (float64, error) { return b.formed.Seconds(), nil })
	r.compared(b, "failover, default timing", "s", r.cfg.Times, failover)
	r.compared(b, "move by `crm_resource --move`", "ms", r.cfg.Times, b.moveByTool)
	r.compared(b, "a call of `attrd_updater` with a new value", "ms", r.cfg.Times, func() (float64, error) {
		return b.calls(30, "attrd_updater --name lab --update")
	})
	r.compared(b, "a configuration change by `crm_resource`", "ms", r.cfg.Times, func() (float64, error) {
		return b.calls(10, "crm_resource --resource s0 --meta --set-parameter lab --parameter-value")
	})
	if _, err := b.grow(100, "10s", 3*time.Minute); err != nil {
		r.failed = append(r.failed, err)
		return
	}
	r.compared(b, "processor time of an idle node, 100 resources", "% of a core", 1, func() (float64, error) {
		share, _, err := coreShare(b.stackProcesses(), idleSample)
		return share / float64(len(b.nodes)), err
	})
	r.compared(b, "memory of that node (PSS)", "MB", 1, b.stackMemory)
	r.compared(b, "placing 1,000 more resources", "s", 1, func() (float64, error) {
		took, err := b.grow(1100, scaleInterval, placeLimit)
		if errors.Is(err, errUnfinished) {
			r.rows[len(r.rows)-1].unfinished = true
			return took.Seconds(), nil
		}
		return took.Seconds(), err
	})
}

// script runs a shell script on a machine, with the tools of the measured system under Pacemaker's names.
func (b *bench) script(m *machine, text string) error {
	h, err := m.powered()
	if err != nil {
		return err
	}
	if _, isPeer := b.sys.(*peer); !isPeer {
		text = "PATH='" + b.dir + "':$PATH; " + text
	}
	_, err = h.exec(time.Minute, "sh", "-ec", text)
	return err
}

// moveByTool moves the first resource, and returns the milliseconds from the command to its start elsewhere.
func (b *bench) moveByTool() (float64, error) {
	from := b.holder()
	to := b.other(from)
	began := time.Now()
	if err := b.script(to, "crm_resource --resource s0 --move --node "+to.name); err != nil {
		return 0, err
	}
	last, err := b.elsewhere([]string{"s0"}, from, 30*time.Second)
	if err != nil {
		return 0, err
	}
	return last.Sub(began).Seconds() * 1000, b.script(to, "crm_resource --resource s0 --clear")
}

// calls runs a command n times in a row on a follower, each time with a new value as its last argument, and returns
// the milliseconds that one call takes.
func (b *bench) calls(n int, command string) (float64, error) {
	leader, err := b.sys.leader(b.ctx)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	var script strings.Builder
	for i := range n {
		fmt.Fprintf(&script, "%s %d\n", command, began.UnixMicro()+int64(i))
	}
	err = b.script(b.other(leader), script.String())
	return time.Since(began).Seconds() * 1000 / float64(n), err
}

var errUnfinished = errors.New("not all resources became active in time")

// grow defines n resources in all, and returns how long it took until they were active, or until the limit.
func (b *bench) grow(n int, interval string, limit time.Duration) (time.Duration, error) {
	b.n = n
	began := time.Now()
	if err := b.sys.define(n, interval); err != nil {
		return 0, err
	}
	for b.running() < n {
		if took := time.Since(began); took > limit {
			return took, fmt.Errorf("%w: %d of %d after %v", errUnfinished, b.running(), n, limit)
		}
		select {
		case <-b.ctx.Done():
			return 0, b.ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
	return time.Since(began), nil
}

// stackProcesses lists the daemons of the measured system on all machines.
func (c *cluster) stackProcesses() (pids []int) {
	for _, m := range c.nodes {
		pids = append(pids, m.stackProcesses()...)
	}
	return pids
}

// stackProcesses lists the daemons of the measured system on a machine: the oldest process of each program, which
// leaves out those that were forked for an agent, and the node process.
func (m *machine) stackProcesses() (pids []int) {
	h, err := m.powered()
	if err != nil {
		return nil
	}
	list := h.processes()
	slices.SortFunc(list, func(a, b process) int { return cmp.Compare(a.pid, b.pid) })
	seen := map[string]bool{}
	for _, p := range list {
		name, line := filepath.Base(p.args[0]), strings.Join(p.args, " ")
		if !seen[line] && (name == "quorated" || name == "corosync" || strings.HasPrefix(name, "pacemaker")) {
			seen[line] = true
			pids = append(pids, p.pid)
		}
	}
	return pids
}

// stackMemory is the mean of the nodes' proportional set sizes in megabytes. Resident sizes would count shared
// libraries once for each process.
func (b *bench) stackMemory() (float64, error) {
	sum := 0.0
	for _, pid := range b.stackProcesses() {
		size, err := megabytesIn(fmt.Sprintf("/proc/%d/smaps_rollup", pid), "Pss")
		if err != nil {
			return 0, err
		}
		sum += size
	}
	return sum / float64(len(b.nodes)), nil
}
