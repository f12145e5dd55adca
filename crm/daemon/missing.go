package daemon

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// missingEvery is how often a node checks that it still has what its resources need. A check opens each agent and secret file once.
const missingEvery = 2 * time.Second

// maxMissing bounds how many are reported.
const maxMissing = 20

// localReferences are the kinds of secrets that a node can check without asking another machine or running a program.
var localReferences = []string{"file", "credential"}

// neededOn lists the configured agents that have run on a node, and the secrets that it has to have itself.
func neededOn(doc *cib.Document, node string) (programs []agents.Ref, secrets []string) {
	st := doc.Status.Node(node)
	if st == nil || len(st.History) == 0 {
		return nil, nil
	}
	probed := map[agents.Ref]bool{}
	for i := range st.History {
		h := &st.History[i]
		if slices.ContainsFunc(h.Operations, func(o cib.HistoryOp) bool { return o.Status == int(agents.StatusDone) }) {
			probed[agents.Ref{Class: h.Class, Provider: h.Provider, Type: h.Type}] = true
		}
	}
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		ref := agents.Ref{Class: r.Class, Provider: r.Provider, Type: r.Type}
		if r.Bundle != nil {
			ref = agents.Ref{Class: agents.ClassOCF, Provider: "heartbeat", Type: r.Bundle.Engine}
		}
		if probed[ref] && ref != (agents.Ref{Class: agents.ClassOCF, Provider: "pacemaker", Type: "remote"}) { // connections need no program
			delete(probed, ref)
			programs = append(programs, ref)
		}
	})
	return programs, slices.DeleteFunc(cib.SecretReferences(&doc.Config), func(ref string) bool {
		kind, _, _ := cib.ParseReference(ref)
		return !slices.Contains(localReferences, kind)
	})
}

// missingWatch reports the agents and secrets that have gone from this node since their resources were probed. Nothing else
// would notice that on a node which only stands by. It changes no decision: a package upgrade removes files for a moment.
type missingWatch struct {
	d *instance
	// failing is what the last check could not find. It is reported when the next one cannot either.
	failing command.Missing

	index    uint64 // of the state of which programs and secrets are
	programs []agents.Ref
	secrets  []string
}

// watchMissing keeps the attribute command.MissingAttribute of this node up to date until ctx ends.
func (d *instance) watchMissing(ctx context.Context) {
	w := missingWatch{d: d}
	tick := time.NewTicker(missingEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := w.check(ctx); err != nil && ctx.Err() == nil {
			d.log.Debug("missing agents and secrets", "error", err)
		}
	}
}

func (w *missingWatch) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, missingEvery)
	defer cancel()
	d := w.d
	s, err := d.loop.State(ctx, false)
	if err != nil {
		return err
	}
	if m := s.Member(d.name); m == nil || !m.Online {
		return nil
	}
	if s.Index != w.index {
		w.index = s.Index
		w.programs, w.secrets = neededOn(s.Document, d.name)
	}
	failing := command.Missing{}
	note := func(what string, err error) {
		if err != nil && len(failing) < maxMissing {
			failing[what] = agents.CleanLine(err.Error(), agents.MaxReason)
		}
	}
	for _, ref := range w.programs {
		note(ref.String(), d.client.CheckRunnable(ctx, agents.Request{ID: "check", Resource: "check", Agent: ref, Operation: agents.OpStart, Timeout: missingEvery}))
	}
	for _, ref := range w.secrets {
		note(ref, d.client.Resolvable(ctx, ref, nil))
	}
	if err := ctx.Err(); err != nil {
		return err // a runner that hangs is reported as such
	}
	reported, missing := command.MissingOn(s.Document, d.name), maps.Clone(failing)
	maps.DeleteFunc(missing, func(what, _ string) bool { return w.failing[what] == "" && reported[what] == "" })
	w.failing = failing
	if maps.Equal(missing, reported) {
		return nil
	}
	text, err := json.Marshal(missing)
	if err != nil {
		return err
	}
	_, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: time.Now().UnixMilli(),
		Attributes: []command.Attribute{{Node: d.name, Name: command.MissingAttribute, Value: string(text), Delete: len(missing) == 0}}})
	if err != nil {
		return err
	}
	return out.Err
}
