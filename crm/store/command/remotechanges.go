package command

import (
	"iter"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// This file says what has become of remote nodes between two states, for events, alerts and the commands that wait.

// Present reports whether the node has been connected, and is neither lost nor stopped since. It stays so while its connection moves.
func (r *RemoteNode) Present() bool { return !r.Vacant() && !r.Absent }

// Awaits reports whether a resource is the connection to a remote node that is down. The cluster tries to start it for as long as that lasts.
func (s *State) Awaits(resource string) bool {
	known := s.Remote(resource)
	return known != nil && known.Absent && known.Launcher == ""
}

// ChangedRemotes yields the remote nodes that differ between two states, by name: as they were and as they are. One of the two is nil for
// a node that was added or removed.
func ChangedRemotes(before, after *State) iter.Seq2[*RemoteNode, *RemoteNode] {
	return func(yield func(was, is *RemoteNode) bool) {
		old, now := before.Remotes, after.Remotes
		if len(old) > 0 && len(old) == len(now) && &old[0] == &now[0] {
			return
		}
		for len(old)+len(now) > 0 {
			var was, is *RemoteNode
			switch {
			case len(old) > 0 && len(now) > 0 && (old[0] == now[0] || old[0].Node.Name == now[0].Node.Name):
				was, is, old, now = old[0], now[0], old[1:], now[1:]
			case len(now) == 0 || len(old) > 0 && old[0].Node.Name < now[0].Node.Name:
				was, old = old[0], old[1:]
			default:
				is, now = now[0], now[1:]
			}
			if was != is && !yield(was, is) {
				return
			}
		}
	}
}

// GuestFencing returns the fencing of a guest or container that ran in the state before and has been stopped since, or nil. The history
// of fencings has no such record, since no device takes part.
func (s *State) GuestFencing(before *State, name string) *FencingRecord {
	was, is := before.Remote(name), s.Remote(name)
	if was.Vacant() || was.Launcher == "" || is != nil && is.Node.Incarnation == was.Node.Incarnation {
		return nil
	}
	// It may have been disconnected in order while its launcher still runs.
	for i := range before.Document.Status.Nodes {
		host := &before.Document.Status.Nodes[i]
		old, now := host.Resource(was.Launcher), s.Document.Status.Node(host.Name).Resource(was.Launcher)
		if old != nil && old.Active() && now != nil && !cycledSince(now, old) {
			return nil
		}
	}
	return &FencingRecord{Target: name, Op: "stop", By: was.Relay, Device: was.Launcher, OK: true, Index: s.Index}
}

// cycledSince reports whether a history has a successful stop or start that an older one lacks.
func cycledSince(now, old *cib.ResourceHistory) bool {
	return slices.ContainsFunc(now.Operations, func(op cib.HistoryOp) bool {
		known := slices.ContainsFunc(old.Operations, func(x cib.HistoryOp) bool { return x.CallID == op.CallID })
		return !known && (op.Operation == cib.OpStop || op.Operation == cib.OpStart) && op.RC == rcOK && op.Status == StatusDone
	})
}
