package daemon

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/store/command"
)

// ableEvery is how often a node looks whether it can run again what it could not: an administrator has put a secret or an agent
// right, and expects to see it soon.
const ableEvery = 5 * time.Second

// unrunnable has the resources that this node cannot run, because their agent or a secret cannot be had here. Once they can, what the
// cluster knows of them here is forgotten, and they are probed anew. Its methods may be called by several goroutines.
type unrunnable struct {
	d *instance

	mu     sync.Mutex                // guards what follows
	runs   map[string]agents.Request // probes and starts without a result, by id
	unable map[string]agents.Request // by resource
	wake   chan struct{}
}

func newUnrunnable(d *instance) *unrunnable {
	return &unrunnable{d: d, runs: map[string]agents.Request{}, unable: map[string]agents.Request{}, wake: make(chan struct{}, 1)}
}

// asked notes a run that is given to the runner.
func (a *unrunnable) asked(req *agents.Request) {
	if req.Agent.Class != agents.ClassFence && (req.Probe() || req.Operation == agents.OpStart || req.Operation == agents.OpMigrateFrom) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.runs[req.ID] = *req
	}
}

// answered notes the result of a run.
func (a *unrunnable) answered(r *agents.Result) {
	a.mu.Lock()
	defer a.mu.Unlock()
	req, found := a.runs[r.ID]
	if !found {
		return
	}
	delete(a.runs, r.ID)
	if !r.Unable {
		delete(a.unable, req.Resource)
		return
	}
	a.unable[req.Resource] = req
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// Run looks again at what this node cannot run, until ctx ends. With nothing to look at it sleeps.
func (a *unrunnable) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.wake:
		}
		// The results that told of it have to be recorded first.
		for pause := time.Second; ; pause = ableEvery {
			a.pause(ctx, pause)
			if ctx.Err() != nil || a.look(ctx) == 0 {
				break
			}
		}
	}
}

// pause returns after a time, or as soon as this node can read another stored secret.
func (a *unrunnable) pause(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	count := func(s *command.State) (n int) {
		for i := range s.Secrets {
			if s.Secrets[i].For(a.d.name) != nil {
				n++
			}
		}
		return n
	}
	s, err := a.d.loop.State(ctx, false)
	if err == nil {
		for before := count(s); err == nil && count(s) <= before; {
			s, err = a.d.loop.Wait(ctx, s.Index)
		}
	}
	if err != nil {
		<-ctx.Done()
	}
}

// look asks the runner about each resource, and returns how many are left.
func (a *unrunnable) look(ctx context.Context) int {
	a.mu.Lock()
	list := maps.Clone(a.unable)
	a.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(list)) {
		s, err := a.d.loop.State(ctx, false)
		if err != nil {
			return len(list)
		}
		req := list[name]
		if slices.ContainsFunc(s.Pending, func(p command.Pending) bool { return p.Resource == name && p.Node == a.d.name }) {
			continue
		}
		attachSecrets(&req, s, a.d.name)
		if err := a.d.client.CheckRunnable(ctx, req); err != nil {
			continue
		}
		_, out, err := a.d.loop.Propose(ctx, &command.Entry{Kind: command.KindForget, Actor: "cluster", Forget: &command.Forget{Resource: name, Node: a.d.name}})
		if err != nil || out.Err != nil {
			continue
		}
		a.d.log.Info("this node can run a resource again", "resource", name)
		a.mu.Lock()
		if a.unable[name].ID == req.ID {
			delete(a.unable, name)
		}
		a.mu.Unlock()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.unable)
}
