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

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/lab/twin"
)

const (
	// remoteServices is how many services run on the remote node that is measured.
	remoteServices = 10
	// remoteIdleSample is three intervals of their monitors.
	remoteIdleSample = 30 * time.Second
	// remoteDefinition has the default timing. The same machine fails again and again.
	remoteDefinition = "[cluster]\nname = \"lab\"\nnode-quarantine = \"0\"\n"
)

// remoteScenario has services that prefer the remote node n4. Pacemaker notices the loss of such a node by the monitor of
// its connection, so that has about the times of Quorate's failure detection.
func remoteScenario() (*twin.Scenario, error) {
	var text strings.Builder
	text.WriteString("remote\nprimitive n4 ocf:pacemaker:remote params server=10.77.0.4 " +
		"op monitor interval=1s timeout=2s op start timeout=4s\n")
	for i := range remoteServices {
		fmt.Fprintf(&text, "primitive s%d ocf:twin:Service params service=s%[1]d op monitor interval=10s\n", i)
		fmt.Fprintf(&text, "location at-%d s%[1]d 100: n4\n", i)
	}
	return twin.Parse("measured", text.String()+"steps\n")
}

// compareRemote takes the same figures of a remote node of this build and of one of Pacemaker, and prints them with their
// ratios. Each run has a new cluster.
func compareRemote(ctx context.Context, cfg MeasureConfig) error {
	if cfg.Peer || cfg.Release != "" || len(cfg.Cases) > 0 {
		return errors.New("remote nodes are compared by themselves, without parts, the peer or a release")
	}
	if why := PeerNeeds(); why != "" {
		return errors.New(why)
	}
	began := time.Now()
	setting, err := surroundings(cfg.Dir)
	if err != nil {
		return err
	}
	own, other := &contender{name: "Quorate"}, &contender{name: peerVersion()}
	for range cmp.Or(cfg.Times, compareTimes) {
		for _, fault := range []remoteFault{{"poweroff", "a power-off"}, {"freeze", "a freeze"}} {
			if err := own.remoteRun(ctx, &cfg, stackQuorate, fault); err != nil {
				return err
			}
			if err := other.remoteRun(ctx, &cfg, stackPacemaker, fault); err != nil {
				return err
			}
		}
	}
	table := fmt.Sprintf("3 members and a remote node, %s, taken in %v.\n\n%s", setting, time.Since(began).Round(time.Second), ratioTable(own, other))
	_, _ = fmt.Fprintf(cfg.Out, "\n%s", table)
	if cfg.Document == "" {
		return nil
	}
	return writeSection(cfg.Document, "remote", table)
}

// remoteFault is a way to lose the remote node: the verb of its step, and its name in the table.
type remoteFault struct{ verb, name string }

// remoteRun measures a new cluster at rest, and then its recovery from the loss of its remote node.
func (c *contender) remoteRun(ctx context.Context, cfg *MeasureConfig, stack string, fault remoteFault) error {
	s, err := remoteScenario()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(cfg.Dir, "quorate-measure-")
	if err != nil {
		return err
	}
	p, err := newPlayer(ctx, cfg.Bin, s, stack, dir, remoteDefinition)
	if err != nil {
		return err
	}
	err = p.measureRemote(ctx, s, fault, func(name, unit string, value float64) {
		c.note(name, unit, value)
		_, _ = fmt.Fprintf(cfg.Out, "%s: %s: %.3g %s\n", c.name, name, value, unit)
	})
	p.Close()
	if err != nil {
		return fmt.Errorf("%s: %w (kept in %s)", c.name, err, dir)
	}
	return os.RemoveAll(dir)
}

// note adds a value to the row of that name.
func (c *contender) note(name, unit string, value float64) {
	for _, f := range c.rows {
		if f.name == name {
			f.values = append(f.values, value)
			return
		}
	}
	c.rows = append(c.rows, &figure{name: name, unit: unit, values: []float64{value}})
}

func (p *player) measureRemote(ctx context.Context, s *twin.Scenario, fault remoteFault, note func(name, unit string, value float64)) error {
	if err := p.begin(ctx, s, peerRelease()); err != nil {
		return err
	}
	if _, err := p.record(ctx, s.Steps[0]); err != nil {
		return err
	}
	remote := p.node("n4")
	if n := len(p.startTimes(remote)); n != remoteServices {
		return fmt.Errorf("%d of %d services run on the remote node", n, remoteServices)
	}
	if fault.verb == "poweroff" {
		shares, err := idleShares(remoteIdleSample, remote.stackProcesses(), p.stackProcesses())
		if err != nil {
			return err
		}
		note("processor time of the idle remote node", "% of a core", shares[0])
		note("the same with that of the three members", "% of a core", shares[1])
	}
	began := time.Now()
	if _, err := p.carryOut(ctx, twin.Step{Verb: fault.verb, Args: []string{remote.name}}); err != nil {
		return err
	}
	var starts []time.Time
	for ; len(starts) < remoteServices; starts = p.startTimes(p.members()...) {
		if time.Since(began) > restLimit {
			return fmt.Errorf("%d of %d services are recovered after %v", len(starts), remoteServices, restLimit)
		}
		if err := p.pause(ctx); err != nil {
			return err
		}
	}
	if remote.on() {
		return errors.New("services were recovered from a node that was not fenced")
	}
	note("recovery from "+fault.name, "s", slices.MaxFunc(starts, time.Time.Compare).Sub(began).Seconds())
	return nil
}

// startTimes returns when each service that is active on one of the machines was started.
func (p *player) startTimes(machines ...*machine) (times []time.Time) {
	for _, m := range machines {
		files, _ := filepath.Glob(filepath.Join(p.dir, "services", m.name, "[^.]*")) // the pattern is well formed
		for _, file := range files {
			if info, err := os.Stat(file); err == nil && info.Size() > 0 {
				times = append(times, info.ModTime())
			}
		}
	}
	return times
}

// idleShares returns the share of a core in percent that each set of processes takes, without their children. It reads
// their clocks, since the steps of 10 ms in /proc are too coarse for a process that hardly runs.
func idleShares(over time.Duration, sets ...[]int) ([]float64, error) {
	shares := make([]float64, len(sets))
	add := func(sign float64) error {
		for i, pids := range sets {
			for _, pid := range pids {
				var spent unix.Timespec
				clock := int32(^pid<<3 | 2) // what clock_getcpuclockid(3) returns
				if err := unix.ClockGettime(clock, &spent); err != nil {
					return fmt.Errorf("the clock of process %d: %w", pid, err)
				}
				shares[i] += sign * 100 * float64(spent.Nano()) / float64(over)
			}
		}
		return nil
	}
	if err := add(-1); err != nil {
		return nil, err
	}
	time.Sleep(over)
	return shares, add(1)
}
