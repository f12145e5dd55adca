package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
)

// StopAll stops what was started on this machine, the newest first, each with what it was started with, and demotes
// what is promoted before that. It is for a node that is in no cluster any more, and needs none. The error names what may still run.
func (r *Runner) StopAll(ctx context.Context, timeout time.Duration) error {
	var failed []error
	for i, name := range r.cfg.Started.active() {
		d := r.cfg.Started.get(name)
		if !d.known() {
			failed = append(failed, fmt.Errorf("%s: it is not known how it was started", name))
			continue
		}
		started := d.Start.Request
		run := func(op agents.Operation) (*agents.Request, agents.Result) {
			req := agents.Request{ID: fmt.Sprintf("stop-all:%d:%s", i, op), Resource: name, Agent: started.Agent, Operation: op, Timeout: timeout, Node: started.Node}
			return &req, r.run(ctx, req)
		}
		// Agents may refuse to stop a promoted instance. Whatever comes of the demotion, the stop is tried.
		if started.Meta["promoted_max"] != "" || started.Meta["master_max"] != "" {
			_, probe := run(agents.OpMonitor)
			if probe.Status == agents.StatusDone && probe.RC == agents.RCNotRunning {
				continue
			}
			if probe.RC != agents.RCOK && probe.RC != agents.RCDegraded {
				run(agents.OpDemote)
			}
		}
		if req, res := run(agents.OpStop); !res.Ended(req) {
			failed = append(failed, fmt.Errorf("%s: %s", name, res.Describe()))
		}
	}
	return errors.Join(failed...)
}

// active lists the resources that were started and not stopped, the newest first.
func (s *Started) active() []string {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	type one struct {
		name string
		at   time.Time
	}
	var list []one
	for name, d := range s.records {
		if d.Stopped {
			continue
		}
		var at time.Time // of a record that cannot be looked at: it is stopped last
		if info, err := os.Stat(filepath.Join(s.cfg.Dir, name)); err == nil {
			at = info.ModTime()
		}
		list = append(list, one{name, at})
	}
	slices.SortFunc(list, func(a, b one) int {
		if c := b.at.Compare(a.at); c != 0 {
			return c
		}
		return -slices.Compare([]byte(a.name), []byte(b.name))
	})
	var names []string
	for _, o := range list {
		names = append(names, o.name)
	}
	return names
}
