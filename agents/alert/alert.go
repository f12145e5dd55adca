// Package alert runs alert agents: programs that the configuration names by their path, and that are told of an event by
// variables of their environment (crm/node/alert says which). They take no arguments and have no metadata.
//
// They run as the user of the node process, never as root, as Pacemaker's run as hacluster: who may write the configuration must not
// be root by it. The file and all folders above it must belong to root and be writable by nobody else, as those of other agents.
//
// An Agent may be used by several goroutines at once.
package alert

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

// maxDirectories bounds the remembered folders; a configuration has some alerts, in one or two folders.
const maxDirectories = 64

// Config says how alert agents are run.
type Config struct {
	Launcher *subprocess.Launcher
	Owner    subprocess.Owner
	Pins     *subprocess.Pins // what may run; nil = everything
	Host     agents.Host
	User     *subprocess.Credential // nil = as this process
	Grace    time.Duration          // SIGTERM to SIGKILL; 0 = the launcher's default
}

// Agent is the class of alert agents.
type Agent struct {
	cfg Config

	mu   sync.Mutex
	dirs map[string]*subprocess.Directory // with the hashes of what is in them
}

var _ agents.Agent = (*Agent)(nil)

// New makes the class.
func New(cfg Config) *Agent { return &Agent{cfg: cfg, dirs: map[string]*subprocess.Directory{}} }

func (a *Agent) find(ref agents.Ref) (subprocess.Program, error) {
	if err := ref.Validate(); err != nil {
		return subprocess.Program{}, fmt.Errorf("%w: %w", subprocess.ErrRefused, err)
	}
	dir, name := filepath.Split(ref.Type)
	a.mu.Lock()
	d := a.dirs[dir]
	if d == nil {
		var err error
		if d, err = subprocess.NewDirectory(dir, a.cfg.Owner, a.cfg.Pins); err != nil {
			a.mu.Unlock()
			return subprocess.Program{}, err
		}
		if len(a.dirs) >= maxDirectories {
			clear(a.dirs)
		}
		a.dirs[dir] = d
	}
	a.mu.Unlock()
	return d.Find(name)
}

// Run implements agents.Agent.
func (a *Agent) Run(ctx context.Context, req agents.Request, secrets map[string]agents.Secret) (agents.Result, agents.Execution) {
	if err := req.Validate(); err != nil {
		return agents.Refused(req, agents.StatusInvalid, agents.RCInvalidParameter, err.Error()), agents.Execution{}
	}
	program, err := a.find(req.Agent)
	if err != nil {
		return subprocess.FindResult(req, err), agents.Execution{}
	}
	env := agents.BaseEnvironment(a.cfg.Host)
	maps.Copy(env, req.Params)
	for name, secret := range secrets {
		env[name] = secret.Reveal()
	}
	return a.cfg.Launcher.RunAgent(ctx, req, program, subprocess.Spec{Env: agents.FlattenEnvironment(env), User: a.cfg.User, Grace: a.cfg.Grace}, secrets, agents.MaxOutput)
}

// Metadata implements agents.Agent: there is none.
func (a *Agent) Metadata(context.Context, agents.Ref) ([]byte, error) {
	return nil, errors.New("alert agents have no metadata")
}

// List implements agents.Agent: they may be anywhere.
func (a *Agent) List(context.Context) ([]agents.Ref, error) { return nil, nil }
