package lab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// attributes measures the tools with which agents set node attributes.
func attributes(r *report, b *bench) {
	for _, agents := range []int{16, 32} {
		rate := r.add(fmt.Sprintf("attribute changes by a process of attrd_updater each, %d at a time", agents), "1/s", 0, 0)
		rate.floor = true
		cost := r.add("processor time of one of these changes: all processes", "ms", 0, 0)
		tools := r.add("processor time of one of these changes: the tool's process and the shell that starts it", "ms", 0, 0)
		r.take(b, rate, r.few, func(int) (float64, error) {
			l, err := b.load(agents, b.agentLoop)
			if err != nil {
				return 0, err
			}
			cost.values = append(cost.values, l.spent.all().Seconds()*1000/float64(l.count))
			tools.values = append(tools.values, l.spent.commands.Seconds()*1000/float64(l.count))
			return float64(l.count) / l.took.Seconds(), b.counted(agents, l.count)
		})
		fmt.Fprintf(r.cfg.Out, "%s\n%s\n", cost.row(r.cfg.Profile), tools.row(r.cfg.Profile))
	}
	r.take(b, r.add("permanent attribute by one process of crm_attribute after the other, p50", "ms", 50, 0), r.few, func(int) (float64, error) {
		l, err := b.writes(1, 2*time.Second, b.setForever)
		return l.p50.Seconds() * 1000, err
	})
}

// agentScript calls attrd_updater as an agent does, each time with the next number, until it gets SIGTERM. Then it prints the last number.
const agentScript = `n=0; trap 'ended=1' TERM
until [ "$ended" ]; do n=$((n+1)); "$1" --name "$2" --update $n || exit; done
echo $n`

// agentLoop has a shell change one attribute for three seconds.
func (b *bench) agentLoop(m *machine, agent int) (changes int, err error) {
	var out strings.Builder
	name := registerName(agent)
	cmd := exec.CommandContext(b.ctx, "sh", "-c", agentScript, "agent", filepath.Join(b.dir, "attrd_updater"), name)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "QUORATE_ROOT="+m.root), &out, &out
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	defer time.AfterFunc(3*time.Second, func() { cmd.Process.Signal(syscall.SIGTERM) }).Stop()
	if err := cmd.Wait(); err != nil {
		return 0, fmt.Errorf("attrd_updater: %w: %s", err, strings.TrimSpace(out.String()))
	}
	return strconv.Atoi(strings.TrimSpace(out.String()))
}

// counted returns an error unless the last numbers of the agents, as a follower has them, add up to their changes.
func (b *bench) counted(agents, changes int) error {
	leader, err := b.leader(b.ctx)
	if err != nil {
		return err
	}
	s, err := b.nodes[(slices.Index(b.nodes, leader)+1)%len(b.nodes)].client.State(b.ctx, false)
	if err != nil {
		return err
	}
	sum := 0
	for i := range agents {
		values, _ := s.AttributeValues(registerName(i))
		for _, v := range values {
			n, _ := strconv.Atoi(v.Value)
			sum += n
		}
	}
	if sum != changes {
		return fmt.Errorf("attrd_updater has confirmed %d changes, and the cluster has counted to %d", changes, sum)
	}
	return nil
}

// setForever sets a permanent attribute by a process of crm_attribute.
func (b *bench) setForever(m *machine, key, value string) error {
	cmd := exec.CommandContext(b.ctx, filepath.Join(b.dir, "crm"))
	cmd.Args = []string{"crm_attribute", "--name", key, "--node", m.name, "--update", value, "--lifetime", "forever"}
	cmd.Env = append(os.Environ(), "QUORATE_ROOT="+m.root)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}
