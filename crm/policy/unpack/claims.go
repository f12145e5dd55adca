package unpack

import (
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
)

// stoppedInOrder reports whether a node of the cluster is offline without having been lost.
func stoppedInOrder(n *model.Node) bool {
	return n.Kind == model.ClusterNode && !n.Online && n.State != nil && n.State.Expected == "down"
}

// disconnected reports whether a remote node of a live cluster is offline without having been lost.
func disconnected(n *model.Node) bool {
	return n.Kind == model.RemoteNode && !n.Online && (n.Resumable || n.Left)
}

// leftRunning reports whether a history, which may be nil, is of something that a node has left running without being lost.
func leftRunning(n *model.Node, h *cib.ResourceHistory) bool {
	return h != nil && (h.Claimed && stoppedInOrder(n) || disconnected(n))
}

// claimedHistory reads what a node has left running when it stopped, where fencing is off and the rest of the history of an offline
// node does not count (docs/policy/state.md 14).
func (u *unpacker) claimedHistory(n *model.Node, s *cib.NodeState) {
	for i := range s.History {
		if s.History[i].Claimed && stoppedInOrder(n) {
			u.resourceHistory(n, s, i)
		}
	}
}

// claimedOffline takes a resource into account that may be active on an offline node. Where fencing is on, that node is fenced like
// any other with an active resource. Without fencing nothing can stop the resource, so it is blocked.
func (x *entries) claimedOffline() {
	if !leftRunning(x.n, x.h) {
		return
	}
	if x.r.Managed && !x.n.Maintenance && !x.u.c.Options.FencingEnabled {
		x.r.Managed, x.r.Blocked = false, true
	}
}
