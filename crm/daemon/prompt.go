package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/attribute"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
)

// This file serves the requests of agents' tools (server.Prompt), which must not wait for a leader that is not there.

// noteLeader publishes since when no leader answers.
func (l *loop) noteLeader() {
	switch answers := l.n.LeaderAnswers(); {
	case answers:
		l.leaderless.Store(0)
	case l.leaderless.Load() == 0:
		l.leaderless.Store(int64(max(l.now(), 1)))
	}
}

// leaderMissing reports whether no leader has answered for at least the given time.
func (l *loop) leaderMissing(grace time.Duration) bool {
	since := l.leaderless.Load()
	return since != 0 && time.Duration(int64(l.now())-since) >= grace
}

// whileLeader calls f with a context that ends when no leader has answered for timing.ToolWait, which is enough for an
// orderly election. If that is so already, it fails without calling f.
func (l *loop) whileLeader(ctx context.Context, f func(context.Context) error) error {
	if l.leaderMissing(timing.ToolWait) {
		return server.ErrNoQuorum
	}
	ctx, cancel := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		look := time.NewTicker(retryPause)
		defer look.Stop()
		for !l.leaderMissing(timing.ToolWait) {
			select {
			case <-ctx.Done():
				return
			case <-look.C:
			}
		}
		cancel()
	}()
	err := f(ctx)
	cancel()
	<-watched
	if errors.Is(err, context.Canceled) && l.leaderMissing(0) {
		return server.ErrUnknown
	}
	return err
}

// View returns the state as agents' tools see it.
func (l *loop) View(ctx context.Context, c server.Confirmation) (*command.State, error) {
	confirm := func(ctx context.Context) error {
		_, err := l.State(ctx, true)
		return err
	}
	switch {
	case c == server.Confirmed:
		if err := l.whileLeader(ctx, confirm); err != nil {
			return nil, server.ErrNoQuorum
		}
	case c == server.IfPrompt && !l.leaderMissing(0):
		ctx, cancel := context.WithTimeout(ctx, timing.ToolWait)
		defer cancel()
		_ = confirm(ctx) // without an answer the node's own state counts
	}
	view := make(chan *command.State, 1)
	l.post(func() { view <- l.n.View() })
	select {
	case s := <-view:
		return s, nil
	case <-l.quit:
		return nil, server.ErrNoQuorum
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// readState is loop.State, or loop.View for a tool.
func (l *loop) readState(ctx context.Context, linear bool) (*command.State, error) {
	switch {
	case !server.Prompt(ctx):
		return l.State(ctx, linear)
	case linear:
		return l.View(ctx, server.IfPrompt)
	}
	return l.View(ctx, server.Unconfirmed)
}

// propose has a client's entry applied. A tool's write to an attribute of this node may be accepted without the log:
// its index is 0 then.
func (d *instance) propose(ctx context.Context, e *command.Entry) (index uint64, out command.Outcome, err error) {
	if !server.Prompt(ctx) || e.Kind == command.KindConfig && d.loop.corrects(e) {
		return d.commit(ctx, e)
	}
	if own, err := d.loop.ownWrite(ctx, e); err != nil {
		return 0, out, err
	} else if own {
		return d.writeOwn(ctx, e)
	}
	err = d.loop.whileLeader(ctx, func(ctx context.Context) (err error) {
		index, out, err = d.commit(ctx, e)
		return err
	})
	return index, out, err
}

// ownWrite reports whether an entry is one for writeOwn.
func (l *loop) ownWrite(ctx context.Context, e *command.Entry) (bool, error) {
	s, err := l.State(ctx, false)
	if e.Kind == command.KindConfig {
		s, err = l.View(ctx, server.Unconfirmed)
	}
	if err != nil {
		return false, err
	}
	_, own := attribute.OwnWrite(s, l.name, e)
	return own, nil
}

// writeOwn hands a write to the node's backlog, and records who made it.
func (d *instance) writeOwn(ctx context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	l := d.loop
	record, err := d.changes.begin(ctx, e, true)
	if err != nil {
		return 0, command.Outcome{}, err
	}
	if e.Kind == command.KindAttributes {
		defer l.attributes.joinAttribute()()
	}
	r, err := l.request(ctx, server.ErrUnknown, func() (replica.RequestID, error) { return l.n.WriteOwn(l.now(), time.Now(), e) })
	switch {
	case errors.Is(err, node.ErrNotOwn) && e.Config != nil: // the node has changed meanwhile, so the client starts again
		r.Outcome.Err, err = &command.ConflictError{Object: e.Config.Changes[0].Key()}, nil
	case errors.Is(err, node.ErrNotOwn):
		err = server.ErrNoQuorum
	case errors.Is(err, attribute.ErrFull):
		r.Outcome.Err, err = err, nil
	}
	record(r.Index, r.Outcome.Err, err)
	return r.Index, r.Outcome, err
}
