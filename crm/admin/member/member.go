// Package member takes nodes out of the cluster, recovers one that has lost its quorum for good, and waits for quorum.
package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/store/command"
)

// Remove removes a node from the cluster for good.
func Remove(ctx context.Context, cl *client.Client, name string) error {
	_, err := cl.Propose(ctx, &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: name}})
	return err
}

// removalTime bounds the removal of the nodes that a recovery has left behind.
const removalTime = 30 * time.Second

// Recover has a node without quorum continue without others, which the caller has seen to be off. It reports whether
// they had to be removed from the cluster, too.
func Recover(ctx context.Context, cl *client.Client, dead []string) (removed bool, err error) {
	reply, err := cl.Recover(ctx, api.RecoverRequest{Dead: dead})
	if err != nil || !reply.Remove {
		return false, err
	}
	// They could continue with what they have stored. Once they are removed they are refused, and end.
	ctx, cancel := context.WithTimeout(ctx, removalTime)
	defer cancel()
	for _, name := range dead {
		var last error
		err := admin.Poll(ctx, func() (bool, error) { // refused until the cluster has recorded that the node is off
			last = Remove(ctx, cl, name)
			return last == nil, nil
		})
		if err != nil {
			return false, fmt.Errorf("this node continues, but %s is not removed: %w; do it with: crm cluster remove %[1]s", name, cmp.Or(last, err))
		}
	}
	return true, nil
}

// LeaveTime is how long a daemon may take to end after its node was removed.
const LeaveTime = 10 * time.Second

// Leave removes the node that says l of itself from the cluster, and ends its daemon.
func Leave(ctx context.Context, cl *client.Client, l *api.Local) error {
	err := Remove(ctx, cl, l.Node)
	switch refused := admin.Code(err) == api.CodeRefused; {
	case refused && len(l.Peers) == 0:
		return fmt.Errorf("%w; to give the cluster up, stop it with \"crm cluster stop\", and empty its state folder, /var/lib/quorate", err)
	case refused:
		return err
	case err == nil:
		err = cl.Stop(ctx)
	}
	if err == nil {
		return nil
	}
	// The daemon ends by itself when it sees or hears of its removal, so either request may find it gone.
	ctx, cancel := context.WithTimeout(ctx, LeaveTime)
	defer cancel()
	out := func() (bool, error) {
		l, gone := cl.Local(ctx)
		return errors.Is(gone, client.ErrNotRunning) || gone == nil && l.Node == "" && l.Waits != "", nil // or it runs on, and tells of its removal
	}
	if admin.Poll(ctx, out) != nil {
		return err
	}
	return nil
}

// AwaitQuorum waits until the node answers and has quorum.
func AwaitQuorum(ctx context.Context, cl *client.Client, limit time.Duration) error {
	end := time.Now().Add(limit)
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	why := client.ErrSilent
	if err := admin.Poll(ctx, func() (bool, error) {
		began := time.Now()
		l, err := cl.Local(ctx)
		switch {
		case err != nil && (ctx.Err() != nil || !time.Now().Before(end)): // the time is over, which says nothing of a daemon that was only just asked
			if time.Since(began) > admin.PollTime {
				why = client.ErrSilent
			}
		case err != nil:
			why = err
		case l.Cluster == "" && l.ClusterID == "":
			why = editor.ErrNoCluster
		case l.Leader == "" || !l.Quorate:
			why = admin.Failf(api.CodeNoQuorum, "there is no quorum yet")
			if l.Waits != "" {
				why = fmt.Errorf("%w: %s", why, l.Waits)
			}
		default:
			return true, nil
		}
		return false, nil
	}); err != nil {
		return fmt.Errorf("waited %v: %w", limit, why)
	}
	return nil
}
