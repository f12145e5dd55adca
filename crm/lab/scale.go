package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api/client"
)

// scaleInterval is that of the monitors in large clusters: what is measured is the cluster, not its agents.
const scaleInterval = "5m"

// scaleLimit is how long a large cluster may take for anything.
const scaleLimit = 10 * time.Minute

// scale measures a cluster with so many resources: what it costs to place them all, and what a change or a fault costs then.
func scale(resources int, limit float64, also func(r *report, b *bench)) func(r *report, b *bench) {
	return func(r *report, b *bench) {
		spent := r.add(fmt.Sprintf("%d resources placed: processor time of all node processes", resources), "s", limit, 0)
		took := r.add("the same: time until all are active and nothing is left to do", "s", 0, 0)
		spent.once = true
		r.take(b, spent, 1, func(int) (float64, error) {
			b.n = resources
			cpu, wall, err := b.fill()
			took.values = append(took.values, wall.Seconds())
			return cpu.Seconds(), err
		})
		fmt.Fprintln(r.cfg.Out, took.row(r.cfg.Profile))
		if also != nil && len(spent.values) > 0 {
			also(r, b)
		}
	}
}

// fill gives an empty cluster its resources, and waits until they are active.
func (b *bench) fill() (cpu, wall time.Duration, err error) {
	l, err := b.leader(b.ctx)
	if err != nil {
		return 0, 0, err
	}
	def := strings.ReplaceAll(stamped(len(b.nodes), b.n, b.profile.name, scaleInterval, false), "BASE", b.dir)
	file := filepath.Join(b.dir, "large.toml")
	if err := os.WriteFile(file, []byte(def), 0o600); err != nil {
		return 0, 0, err
	}
	before, err := b.spent(l)
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	if out, err := b.command(l, "apply", "--yes", file); err != nil {
		return 0, 0, fmt.Errorf("%w: %s", err, out)
	}
	if err := b.done(); err != nil {
		return 0, 0, err
	}
	wall = time.Since(began)
	after, err := b.spent(l)
	s := after.minus(before)
	return s.leader + s.followers, wall, err
}

// command runs the shell for a machine.
func (b *bench) command(m *machine, args ...string) (string, error) {
	cmd := exec.CommandContext(b.ctx, filepath.Join(b.dir, "crm"), append([]string{"--socket", filepath.Join(m.root, "run", "api.sock")}, args...)...)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// running is how many resources are active, by the folders of their stamps.
func (b *bench) running() int {
	n := 0
	for _, m := range b.nodes {
		if entries, err := os.ReadDir(filepath.Join(b.dir, "stamps", m.name)); err == nil {
			n += len(entries)
		}
	}
	return n
}

// done waits until all resources are active and the cluster has nothing to do. It asks seldom, so as to cost little.
func (b *bench) done() error {
	ctx, cancel := context.WithTimeout(b.ctx, scaleLimit)
	defer cancel()
	for {
		n := b.running()
		if n >= b.n {
			if l, err := b.leader(ctx); err == nil {
				if local, err := l.local(ctx); err == nil && local.Idle {
					return nil
				}
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d of %d resources are active after %v", n, b.n, scaleLimit)
		case err := <-b.errs:
			return err
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// oneMore measures what a single change costs in a large cluster.
func oneMore(r *report, b *bench) {
	r.take(b, r.add(fmt.Sprintf("one more resource in a cluster of %d, from the shell's start to active", b.n), "s", 0.3, 0), r.few, func(int) (float64, error) {
		l, err := b.leader(b.ctx)
		if err != nil {
			return 0, err
		}
		name := fmt.Sprintf("s%d", b.n)
		began := time.Now()
		if out, err := b.command(l, "configure", "primitive", name, "ocf:quorate:Stamp", "params", "base="+b.dir, "op", "monitor", "interval="+scaleInterval, "timeout=10s"); err != nil {
			return 0, fmt.Errorf("%w: %s", err, out)
		}
		b.n++
		var active time.Time
		err = b.poll(b.ctx, time.Minute, name+" to be active", func() error {
			for _, m := range b.nodes {
				if info, err := os.Stat(filepath.Join(b.dir, "stamps", m.name, name)); err == nil {
					active = info.ModTime()
					return nil
				}
			}
			return errors.New("it is nowhere")
		})
		return active.Sub(began).Seconds(), err
	})
	r.take(b, r.add("crm status there", "s", 0.2, 0), r.cfg.Times, func(int) (float64, error) {
		began := time.Now()
		out, err := b.command(b.nodes[0], "status")
		if err != nil {
			return 0, fmt.Errorf("%w: %s", err, out)
		}
		return time.Since(began).Seconds(), nil
	})
}

// loseThird measures the loss of a node in a large cluster, and its return.
func loseThird(r *report, b *bench) {
	back := r.add("the node starts again: time to its first answer that is up to date", "s", 1, 0)
	third := r.add(fmt.Sprintf("node with a third of %d resources loses power, to all active again", b.n), "s", 4, 0)
	third.once = true // what has moved stays, so the node comes back to none of it
	r.take(b, third, 1, func(int) (float64, error) {
		l, err := b.leader(b.ctx)
		if err != nil {
			return 0, err
		}
		victim := b.other(l)
		began := time.Now()
		if err := b.powerCut(victim); err != nil {
			return 0, err
		}
		names := b.lost(victim)
		returned := sync.OnceValues(func() (time.Duration, error) { return b.comesBack(victim) })
		go returned()           // it gets power while the others still start what it had
		for b.running() < b.n { // counting them costs less than asking for the time of each
			if time.Since(began) > scaleLimit {
				return 0, fmt.Errorf("%d of %d resources are active", b.running(), b.n)
			}
			time.Sleep(10 * time.Millisecond)
		}
		last, err := b.elsewhere(names, nil, time.Minute) // the node may be back in time to get some
		if err != nil {
			return 0, err
		}
		took, err := returned()
		if err != nil {
			return 0, err
		}
		back.values = append(back.values, took.Seconds())
		return last.Sub(began).Seconds(), nil
	})
	fmt.Fprintln(r.cfg.Out, back.row(r.cfg.Profile))
}

// comesBack waits until the fence device has switched a machine on, and takes the time from then to its first answer that is up to date.
func (b *bench) comesBack(m *machine) (time.Duration, error) {
	if err := b.poll(b.ctx, time.Minute, "the machine to have power", func() error {
		if !m.on() {
			return errors.New("it is off")
		}
		return nil
	}); err != nil {
		return 0, err
	}
	start := time.Now()
	err := b.poll(b.ctx, time.Minute, "an answer of "+m.name, func() error {
		_, err := m.client.Configuration(b.ctx, client.Scope{Resource: "s0"}, false)
		return err
	})
	return time.Since(start), err
}
