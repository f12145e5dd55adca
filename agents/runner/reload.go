package runner

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/transition"
)

// reloading is how an agent takes over changed parameters. An agent says so by its metadata: it has the action reload-agent (reload
// in older ones), and marks parameters as reloadable (as not unique in older ones).
type reloading struct {
	operation agents.Operation // "" = it does not
	fixed     []string         // parameters that need a restart, sorted
}

// unfitToReload are the agents that say unique="0" of parameters which their reload does not take over, by resource-agents 4.12.
// Route with another table leaves the old route behind, nfsnotify has no code for the action, and the others only signal the
// program that runs, whose name and arguments are among those parameters.
var unfitToReload = map[string][]string{"heartbeat": {"Route", "dovecot", "mysql-proxy", "named", "nfsnotify", "postfix"}}

func reloadingOf(ref agents.Ref, text []byte) reloading {
	m, err := agents.ParseMetadata(text)
	if err != nil {
		return reloading{}
	}
	var r reloading
	for _, op := range []agents.Operation{agents.OpReloadAgent, agents.OpReload} {
		if _, found := m.Action(op); found && r.operation == "" {
			r.operation = op
		}
	}
	older := r.operation == agents.OpReload && (m.OCFVersion == "" || m.OCFVersion == "1.0") &&
		!slices.Contains(unfitToReload[ref.Provider], ref.Type) &&
		!slices.ContainsFunc(m.Parameters, func(p agents.Parameter) bool { return p.Reloadable })
	some := false
	for _, p := range m.Parameters {
		reloadable := p.Reloadable || older && p.NotUnique
		if some = some || reloadable; !reloadable {
			r.fixed = append(r.fixed, p.Name)
		}
	}
	if !some {
		return reloading{}
	}
	slices.Sort(r.fixed)
	return r
}

// restart returns what the history needs to tell whether a restart is needed: see agents.Definition.
func (r reloading) restart(params map[string]string) (names, digest string) {
	var attrs []transition.Attr
	for _, name := range r.fixed {
		if value, found := params[name]; found {
			attrs = append(attrs, transition.Attr{Name: name, Value: value})
		}
	}
	return " " + strings.Join(r.fixed, " ") + " ", transition.Digest(attrs)
}

// metadataWait is how long a result waits for the metadata of its agent. Without it a changed parameter means a restart.
const metadataWait = 3 * time.Second

// reloadings has what the metadata of agents say, so that it is read once and not for each operation.
type reloadings struct {
	mu    sync.Mutex
	known map[agents.Ref]*readMetadata
}

type readMetadata struct {
	text []byte
	says reloading
}

// maxReloadings bounds the agents that are remembered; an installation has some hundred.
const maxReloadings = 4096

func (c *reloadings) has(ref agents.Ref) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known[ref] != nil
}

// read is reloadingOf.
func (c *reloadings) read(ref agents.Ref, text []byte) reloading {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.known[ref]; m != nil && bytes.Equal(m.text, text) {
		return m.says
	}
	if len(c.known) >= maxReloadings || c.known == nil {
		c.known = map[agents.Ref]*readMetadata{}
	}
	m := &readMetadata{text, reloadingOf(ref, text)}
	c.known[ref] = m
	return m.says
}

// reloads returns a function that waits for what the agent of a request says in its metadata. Classes remember it, so that a program runs
// for it only once for each agent: the first time beside the operation, and later not before the answer is needed.
func (r *Runner) reloads(ctx context.Context, class agents.Agent, req agents.Request) func() reloading {
	switch req.Operation {
	case agents.OpStart, agents.OpMigrateFrom, agents.OpReloadAgent, agents.OpReload, agents.OpMonitor:
	default:
		return func() reloading { return reloading{} }
	}
	if req.Agent.Class != agents.ClassOCF || r.cfg.Started == nil {
		return func() reloading { return reloading{} }
	}
	answer := make(chan reloading, 1)
	ask := sync.OnceFunc(func() {
		r.wg.Go(func() {
			text, err := class.Metadata(ctx, req.Agent)
			if err != nil {
				r.log.Debug("metadata of an agent", "agent", req.Agent.String(), "error", err)
				answer <- reloading{}
				return
			}
			answer <- r.reloadings.read(req.Agent, text)
		})
	})
	if !r.reloadings.has(req.Agent) {
		ask()
	}
	return sync.OnceValue(func() (known reloading) {
		ask()
		patience := time.NewTimer(metadataWait)
		defer patience.Stop()
		select {
		case known = <-answer:
		case <-patience.C:
		}
		return known
	})
}
