package admin

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Connection is the Cluster of a client: the daemon behind the API, or a file.
type Connection struct {
	Backend editor.Backend
	// Force overwrites what somebody else changed meanwhile.
	Force bool
	// Timeout bounds each request, but not WaitFor. Zero leaves that to the context.
	Timeout time.Duration
}

var _ Cluster = (*Connection)(nil)

// Connect returns the connection to the daemon of a client.
func Connect(c *client.Client) *Connection { return &Connection{Backend: &editor.Live{Client: c}} }

func (c *Connection) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if c.Timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.Timeout)
}

// Fetch is a method of editor.Live that fetches the state, or a part of it.
type Fetch func(b *editor.Live, ctx context.Context, stale bool) (*editor.Snapshot, error)

// Read implements Cluster.
func (c *Connection) Read(ctx context.Context) (*View, error) {
	return c.ReadBy(ctx, (*editor.Live).Fetch)
}

// ReadBy is Read with no more of the state than fetch gets.
func (c *Connection) ReadBy(ctx context.Context, fetch Fetch) (*View, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	b, live := c.Backend.(*editor.Live)
	if !live {
		snap, err := c.Backend.Load(ctx)
		if err != nil {
			return nil, err
		}
		return FileView(snap.Doc), nil
	}
	l, err := b.Client.Local(ctx)
	if err != nil {
		return nil, err
	}
	if l.Quorate && l.Leader != "" {
		snap, err := fetchFromLeader(ctx, b, fetch)
		if err == nil {
			return NewView(snap.State, l, l.Leader), nil
		}
		if !errors.Is(err, errLeaderGone) && Code(err) != api.CodeNoQuorum {
			return nil, err
		}
		// What the node knew before it waited for the leader may be old.
		if l, err = b.Client.Local(ctx); err != nil {
			return nil, err
		}
	}
	snap, err := fetch(b, ctx, true)
	if err != nil {
		return nil, err
	}
	return NewView(snap.State, l, ""), nil
}

var errLeaderGone = errors.New("the leader with quorum is gone")

// fetchFromLeader fetches the newest state. A leader that is cut off while it is asked would have the caller wait for many
// seconds, just when somebody wants to know what is wrong: the question ends once this node knows of no leader with quorum.
func fetchFromLeader(ctx context.Context, b *editor.Live, fetch Fetch) (*editor.Snapshot, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		look := time.NewTicker(250 * time.Millisecond)
		defer look.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-look.C:
			}
			if l, err := b.Client.Local(ctx); err == nil && (!l.Quorate || l.Leader == "") {
				cancel(errLeaderGone)
			}
		}
	}()
	snap, err := fetch(b, ctx, false)
	if err != nil && errors.Is(context.Cause(ctx), errLeaderGone) {
		return nil, errLeaderGone
	}
	return snap, err
}

// Change implements Cluster.
func (c *Connection) Change(ctx context.Context, message string, scope client.Scope, edit func(doc *cib.Document) error) error {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	_, err := editor.Change(ctx, c.Backend, editor.Options{Message: message, Force: c.Force, Scope: scope}, edit)
	return err
}

// Propose implements Cluster.
func (c *Connection) Propose(ctx context.Context, e *command.Entry) error {
	b, live := c.Backend.(*editor.Live)
	if !live {
		return ErrNeedsCluster
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	_, err := b.Client.Propose(ctx, e)
	return err
}

// WaitFor implements Cluster.
func (c *Connection) WaitFor(ctx context.Context, limit time.Duration, resources []string) error {
	b, live := c.Backend.(*editor.Live)
	if !live {
		return ErrNeedsCluster
	}
	return b.WaitFor(ctx, limit, resources)
}
