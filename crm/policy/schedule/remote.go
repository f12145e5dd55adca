package schedule

import (
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
)

// behindConnections orders what happens on remote and guest nodes around the start and stop of their
// connections (docs/policy/orderings.md 4.7). Nodes that can be reached no more are fenced.
func (s *scheduler) behindConnections() {
	for i := len(s.c.Actions) - 1; i >= 0; i-- {
		a := s.c.Actions[i]
		r := a.Resource
		if r == nil {
			continue
		}
		if r.Connection && a.Task == clearFailures {
			s.orderBefore(a, r, start, model.Seq)
			continue
		}
		if a.Node == nil || a.Pseudo || !a.Node.IsRemoteKind() || a.Node.Connection == nil {
			continue
		}
		conn := a.Node.Connection
		if s.staysConnected(a.Node) {
			continue
		}
		if a.Task == migrateFrom && a.Node.Live { // the source must not send the resource off before the target can take it
			for _, step := range r.Others {
				if step.Task == migrateTo || step == a {
					s.afterStartOf(conn, step, 0)
				}
			}
			continue
		}
		if a.Task == start {
			for _, down := range r.Others {
				if down.Task == stop && down.Node != a.Node {
					// If the connection cannot be made, the resource had better stay where it is.
					s.orderAfter(conn, start, down, model.Seq)
				}
			}
		}
		if a.Node.IsGuestKind() && conn.Launcher != nil {
			s.onGuest(a, conn)
		} else {
			s.onRemote(a, conn)
		}
	}
}

// staysConnected reports whether a remote node keeps a connection, whether that moves or not. Its operations outlast a move, so they need
// no order. With one, a live migration to the node and a move of its connection would wait for each other.
func (s *scheduler) staysConnected(n *model.Node) bool {
	conn := n.Connection
	if !n.Resumable || n.Kind != model.RemoteNode || !n.Online || n.Unclean || conn.Failed {
		return false
	}
	return action.ConnectionState(s.c, n) == action.StateAlive
}

func (s *scheduler) afterStartOf(conn *model.Resource, a *model.Action, more model.Effects) {
	s.orderAfter(conn, start, a, model.Gate|model.GuestOK|more)
}

// monitorAfterStartOf has a recurring monitor begin anew with the connection. A live cluster does that itself, for those that are still wanted.
func (s *scheduler) monitorAfterStartOf(conn *model.Resource, a *model.Action) {
	if a.Node.Resumable {
		s.afterStartOf(conn, a, 0)
	} else {
		s.afterStartOf(conn, a, model.PullThen)
	}
}

func (s *scheduler) beforeStopOf(a *model.Action, conn *model.Resource, more model.Effects) {
	s.orderBefore(a, conn, stop, model.GuestOK|more)
}

func (s *scheduler) onGuest(a *model.Action, conn *model.Resource) {
	l := conn.Launcher
	if l.Failed {
		action.Fence(s.c, a.Node, "container failed", false)
	}
	switch {
	case a.Interval > 0:
		if a.Task != cancel {
			s.monitorAfterStartOf(conn, a)
		}
	case a.Task == start, a.Task == promote:
		s.afterStartOf(l, a, model.PullThen)
		s.afterStartOf(conn, a, 0)
	case a.Task == stop, a.Task == demote, a.Task == migrateTo, a.Task == migrateFrom:
		if !l.Failed {
			s.beforeStopOf(a, conn, 0)
		}
	default:
		s.afterStartOf(conn, a, 0)
	}
}

func (s *scheduler) onRemote(a *model.Action, conn *model.Resource) {
	state := action.ConnectionState(s.c, a.Node)
	switch {
	case a.Interval > 0:
		s.monitorAfterStartOf(conn, a)
	case a.Task == start, a.Task == promote:
		if state == action.StateFailed {
			s.afterStartOf(conn, a, model.PullThen)
		} else {
			s.afterStartOf(conn, a, 0)
		}
	case a.Task == stop, a.Task == migrateTo, a.Task == migrateFrom:
		switch {
		case state == action.StateAlive:
			s.beforeStopOf(a, conn, model.PullFirst)
		case state == action.StateFailed:
			// Only fencing stops what runs behind a connection that cannot come back.
			action.FenceUnreachable(s.c, a.Node, "resources are active but connection is unrecoverable")
		case conn.Next == model.RoleStopped:
			s.beforeStopOf(a, conn, model.PullFirst)
		default:
			s.afterStartOf(conn, a, 0)
		}
	case a.Task == demote:
		if state == action.StateResting || state == action.StateUnknown {
			s.afterStartOf(conn, a, 0)
		}
	default:
		if a.Task == monitor && state == action.StateFailed {
			action.FenceUnreachable(s.c, a.Node, "resources are in unknown state and connection is unrecoverable")
		}
		if conn.Current() != nil && state == action.StateStopped {
			s.beforeStopOf(a, conn, model.Gate)
		} else {
			s.afterStartOf(conn, a, 0)
		}
	}
}
