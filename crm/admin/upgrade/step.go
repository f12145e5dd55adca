package upgrade

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/store/command"
)

// Step is the upgrade of one node: it is emptied, somebody exchanges its daemon, and it may run services again.
type Step struct {
	Client *client.Client
	Node   string
	// Limit bounds the wait for the services to move, and again that for the new daemon.
	Limit time.Duration
	// Force accepts that services without a second place are down meanwhile.
	Force bool
	// InStandby is called when the services begin to move, and Empty when the daemon may be exchanged.
	InStandby func(moves []string)
	Empty     func()
}

// Run carries the step out on a cluster with the state st. The standby ends also when the step fails or ctx ends.
func (s *Step) Run(ctx context.Context, st *command.State, leader string) (err error) {
	n, err := Check(st, leader, s.Node)
	switch {
	case err != nil:
		return err
	case len(n.Stops) > 0 && !s.Force:
		return admin.Failf("services-down", "%s", n.Refused).
			Next("give them a second place, or accept it with \"crm -F cluster upgrade node %s\"", s.Node)
	case len(n.Stops) == 0 && n.Refused != "":
		return admin.Failf("wrong-state", "%s", n.Refused)
	}
	if n.Online {
		if err := s.standby(ctx, command.Attribute{Value: "on"}, st.Feature >= command.Level5); err != nil {
			return err
		}
		defer func() {
			if undo := s.standby(ctx, command.Attribute{Delete: true}, false); undo != nil {
				err = errors.Join(err, fmt.Errorf("%s is still in standby: %w; end it with: crm node online %[1]s", s.Node, undo))
			}
		}()
		if st.Feature < command.Level5 {
			if err := s.stillAlone(ctx); err != nil {
				return err
			}
		}
		s.InStandby(n.Moves)
		if err := editor.WaitFor(ctx, s.Client, s.Limit, nil); err != nil {
			return err
		}
	}
	s.Empty()
	return s.awaitNewDaemon(ctx, st.Member(s.Node))
}

// stillAlone checks again, with the standby in place, that the node may be taken down. A cluster below feature level 5 does not
// do that itself. Of two calls at the same time at least the later one sees the other, and gives up.
func (s *Step) stillAlone(ctx context.Context) error {
	st, err := s.Client.State(ctx, false)
	if err != nil {
		return err
	}
	if err := st.CheckRelease(s.Node); err != nil {
		return admin.Failf("wrong-state", "%w", err)
	}
	return nil
}

// standby writes the transient attribute also when ctx ends, so that it is known whether there is something to take back. With
// release the cluster refuses it unless the node may be taken down.
func (s *Step) standby(ctx context.Context, a command.Attribute, release bool) error {
	ctx, done := editor.TakingBack(ctx)
	defer done()
	a.Node, a.Name = s.Node, "standby"
	e := &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{a}}
	if release {
		e.Release = s.Node
	}
	_, err := s.Client.Propose(ctx, e)
	return err
}

// awaitNewDaemon waits until the node is online with another process than before.
func (s *Step) awaitNewDaemon(ctx context.Context, before *command.Member) error {
	ctx, cancel := context.WithTimeout(ctx, s.Limit)
	defer cancel()
	err := admin.Poll(ctx, func() (bool, error) {
		now, err := s.Client.State(ctx, false)
		if err != nil {
			return false, nil // it may be this node's daemon that is exchanged
		}
		m := now.Member(s.Node)
		if m == nil {
			return false, admin.Failf("wrong-state", "node %s was removed", s.Node)
		}
		return m.Online && m.Incarnation != before.Incarnation, nil
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return admin.Failf("interrupted", "interrupted before %s was back with a new daemon; services may run there again", s.Node)
	case errors.Is(err, context.DeadlineExceeded):
		err = admin.Failf("timed-out", "its daemon was not restarted within %v; services may run there again", s.Limit)
	}
	return fmt.Errorf("%s did not come back with a new daemon: %w", s.Node, err)
}
