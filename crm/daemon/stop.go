package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// stopInOrder has this node, or with all every member that is online, leave. It returns when this node has left.
func (d *instance) stopInOrder(ctx context.Context, actor string, all bool) (api.StopReply, error) {
	record := map[string]any{"actor": actor, "name": d.name}
	if all {
		record["all"] = true
	}
	d.noteLast(ctx, "stop", addWho(record, server.Caller(ctx)))
	if all {
		if err := d.proposeStopAll(ctx, actor); err != nil {
			return api.StopReply{}, err
		}
	}
	d.loop.post(func() { d.loop.n.Leave(d.loop.now(), time.Now()) })
	select {
	case <-d.loop.quit:
		return d.loop.n.Stopped(), nil // the loop has ended, and with it all other use of the node
	case <-ctx.Done():
		return api.StopReply{}, ctx.Err()
	}
}

// stopInOrder returns when the cluster has released the remote node, or no member has come to do that.
func (r *remoteNode) stopInOrder(ctx context.Context, all bool) (api.StopReply, error) {
	if all {
		return api.StopReply{}, &server.StateError{Message: "a remote node cannot stop the cluster", Hint: "give the command on a member"}
	}
	r.leave()
	select {
	case <-r.ctx.Done():
	case <-ctx.Done():
		return api.StopReply{}, ctx.Err()
	}
	if err := context.Cause(r.ctx); !errors.Is(err, errLeft) {
		return api.StopReply{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.n.InUse() {
		return api.StopReply{}, &server.StateError{Message: "the daemon ends, but no member has connected to stop the resources here: they may still run",
			Hint: `"crm status" on a member shows them; the cluster fences this node for them`}
	}
	return api.StopReply{Node: r.id.Node}, nil
}

func (d *instance) proposeStopAll(ctx context.Context, actor string) error {
	s, err := d.loop.State(ctx, true)
	if err != nil {
		return err
	}
	if s.Feature < command.Level4 {
		return &server.RefusedError{Err: errors.New("below feature level 4 members may not obey a stop of the whole cluster: stop each by itself")}
	}
	e := command.StopAll(s)
	e.Actor = actor
	_, out, err := d.loop.Propose(ctx, e)
	if err == nil && out.Err != nil {
		return &server.RefusedError{Err: out.Err}
	}
	return err
}
