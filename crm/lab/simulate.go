package lab

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/policy/generate"
)

// simulations measures crm_simulate on a large cluster of which nothing is known yet.
func simulations(r *report, b *bench) {
	size := generate.Size{Nodes: 1000, Resources: 10000, Mix: "mixed", State: "cold"}
	var doc bytes.Buffer
	file := filepath.Join(b.dir, "cold.xml")
	if err := errors.Join(generate.Load(&doc, size), os.WriteFile(file, doc.Bytes(), 0o600)); err != nil {
		r.failed = append(r.failed, err)
		return
	}
	for _, run := range []struct {
		option             string
		seconds, megabytes float64
	}{{"-R", 1, 200}, {"-S", 5, 700}} {
		took := r.add(fmt.Sprintf("crm_simulate %s, %d nodes with %d resources, cold", run.option, size.Nodes, size.Resources), "s", run.seconds, run.seconds)
		spent := r.add("the same: processor time", "s", run.seconds, run.seconds)
		memory := r.add("the same: most resident memory", "MB", run.megabytes, run.megabytes)
		took.once = true // so that the three rows are of the same runs
		r.take(b, took, r.few, func(int) (float64, error) {
			var said bytes.Buffer
			cmd := exec.CommandContext(b.ctx, filepath.Join(b.dir, "crm"))
			cmd.Args, cmd.Stderr = []string{"crm_simulate", run.option, "-x", file}, &said
			began := time.Now()
			if err := cmd.Run(); err != nil {
				return 0, fmt.Errorf("%w: %s", err, &said)
			}
			p := cmd.ProcessState
			spent.values = append(spent.values, (p.UserTime() + p.SystemTime()).Seconds())
			memory.values = append(memory.values, float64(p.SysUsage().(*syscall.Rusage).Maxrss)/1024) // in kB, see getrusage(2)
			return time.Since(began).Seconds(), nil
		})
		fmt.Fprintf(r.cfg.Out, "%s\n%s\n", spent.row(r.cfg.Profile), memory.row(r.cfg.Profile))
	}
}
