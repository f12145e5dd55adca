package editor

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Live is the cluster of this node.
type Live struct {
	Client *client.Client
	// Metadata returns what an agent says of itself; nil = the daemon is asked.
	Metadata func(ctx context.Context, agent string) (*agents.Metadata, error)
	// Sealed is told which passwords and keys of a change were sealed into the secret store; nil = nobody is.
	Sealed func([]Typed)

	agents map[string]*agents.Metadata // asked so far
}

var _ Backend = (*Live)(nil)

// promptTime bounds what a prompt waits for.
const promptTime = 300 * time.Millisecond

// Name implements Backend.
func (b *Live) Name(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, promptTime)
	defer cancel()
	l, err := b.Client.Local(ctx)
	if err != nil {
		return "offline"
	}
	if l.Node == "" {
		return "live"
	}
	return "live/" + l.Node
}

// Load implements Backend.
func (b *Live) Load(ctx context.Context) (*Snapshot, error) { return b.Fetch(ctx, false) }

// Fetch is Load, or with stale what this node has without asking the leader.
func (b *Live) Fetch(ctx context.Context, stale bool) (*Snapshot, error) {
	return snapshot(b.Client.State(ctx, stale))
}

// Overview is Fetch for a short display of the cluster, which needs little of a large state.
func (b *Live) Overview(ctx context.Context, stale bool) (*Snapshot, error) {
	st, err := b.Client.Overview(ctx, stale)
	var e *client.Error
	if errors.As(err, &e) && e.Reply.Code == api.CodeBad { // a daemon of the first release
		return b.Fetch(ctx, stale)
	}
	return snapshot(st, err)
}

// Configuration is Fetch without the status, which is most of a large state.
func (b *Live) Configuration(ctx context.Context, stale bool) (*Snapshot, error) {
	return b.configuration(ctx, client.Scope{}, stale)
}

func snapshot(st *command.State, err error) (*Snapshot, error) {
	if err != nil {
		return nil, err
	}
	if st.Document == nil {
		return nil, ErrNoCluster
	}
	return &Snapshot{Doc: st.Document, State: st}, nil
}

// configuration implements Backend: quick is what this node has without asking the leader.
func (b *Live) configuration(ctx context.Context, scope client.Scope, quick bool) (*Snapshot, error) {
	if !quick {
		scope = client.Scope{}
	}
	st, err := b.Client.Configuration(ctx, scope, quick)
	if err != nil {
		return nil, err
	}
	if st.ClusterID == "" {
		return nil, ErrNoCluster
	}
	return &Snapshot{Doc: st.Document, State: st, old: quick}, nil
}

// Commit implements Backend.
func (b *Live) Commit(ctx context.Context, base *Snapshot, changes []cib.Change, opts Options) error {
	if err := b.checkLevel(ctx, base, changes); err != nil {
		return err
	}
	closed, secrets, told, err := b.seal(ctx, base, changes)
	switch {
	case err == nil:
		changes = closed
	case !opts.Force:
		return err
	}
	if len(changes) == 0 {
		return nil
	}
	now, original := base, changes
	if len(secrets) > 0 && secrets[0].Check == nil { // the nodes do not all know secrets within a change yet
		for i := range secrets {
			if _, err := b.Client.Propose(ctx, &command.Entry{Kind: command.KindSecretSet, SecretSet: &secrets[i]}); err != nil {
				return err
			}
		}
		secrets = nil
	}
	for try := 0; ; try++ {
		_, err := b.Client.Propose(ctx, &command.Entry{Kind: command.KindConfig, Config: &command.Config{
			Changes: changes, Based: Based(now, changes), Message: opts.Message, Force: opts.Force, Secrets: secrets}})
		if err == nil && len(told) > 0 && b.Sealed != nil {
			b.Sealed(told)
		}
		var e *client.Error
		if err == nil || !errors.As(err, &e) || e.Reply.Code != api.CodeConflict || try >= maxTries {
			return err
		}
		// Somebody changed an object that we touch or rely on. What does not overlap is merged.
		if now, err = b.Load(ctx); err != nil {
			return err
		}
		merged, both := Merge(base.Doc, now.Doc, original)
		if len(both) > 0 {
			return &ConflictError{both}
		}
		if changes = merged; len(changes) == 0 {
			return nil
		}
		doc, err := cib.Apply(now.Doc, changes)
		if err != nil {
			return err
		}
		var invalid *InvalidError
		if errors.As(Check(now.Doc, doc), &invalid) {
			invalid.Merged = true
			return invalid
		}
	}
}

// checkLevel refuses changes that are too new for the cluster. The daemon does so, too, unless it is an older one, which
// drops the fields that it does not know without a word.
func (b *Live) checkLevel(ctx context.Context, base *Snapshot, changes []cib.Change) error {
	e := &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: changes}}
	if base.State.CheckLevel(e) == nil {
		return nil
	}
	now, err := b.Load(ctx) // the level may have been raised since
	if err != nil {
		return err
	}
	return now.State.CheckLevel(e)
}

// Based lists the revisions of the objects that the changes touch and refer to.
func Based(s *Snapshot, changes []cib.Change) map[string]uint64 {
	out := make(map[string]uint64, len(changes))
	for i := range changes {
		out[changes[i].Key()] = s.State.Objects.Of(changes[i].Key())
	}
	if !slices.ContainsFunc(changes, func(c cib.Change) bool { return c.Object != nil && c.Object.Refers() }) {
		return out
	}
	doc, err := cib.Apply(s.Doc, changes)
	if err != nil {
		return out
	}
	// Where each resource stands: its top-level object is what a reference relies on.
	owner := make(map[string]string)
	for _, r := range doc.Config.Resources {
		key := cib.ObjectKey(cib.KindResource, r.ID)
		cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{r}}, func(x, _ *cib.Resource) { owner[x.ID] = key })
	}
	changed := make(map[string]bool, len(changes))
	for i := range changes {
		changed[changes[i].Key()] = true
	}
	cib.EachReference(&doc.Config, func(r cib.Reference) {
		if !changed[cib.ObjectKey(r.Kind, r.ID)] {
			return
		}
		if key := owner[r.To]; key != "" && (r.Target == cib.ToResource || r.Target == cib.ToTemplate) {
			if _, had := out[key]; !had {
				out[key] = s.State.Objects.Of(key)
			}
		}
	})
	return out
}
