package unpack

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
)

// leftRunning is a resource that may run on a node which has stopped in order.
type leftRunning struct {
	r *model.Resource
	n *model.Node
	h *cib.ResourceHistory
}

// stoppedInOrder reports whether a node of the cluster is offline without having been lost.
func stoppedInOrder(n *model.Node) bool {
	return n.Kind == model.ClusterNode && !n.Online && n.State != nil && n.State.Expected == "down"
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
	if !x.h.Claimed || !stoppedInOrder(x.n) {
		return
	}
	if x.r.Managed && !x.n.Maintenance && !x.u.c.Options.FencingEnabled {
		x.r.Managed, x.r.Blocked = false, true
	}
	x.u.leftRunning = append(x.u.leftRunning, leftRunning{x.r, x.n, x.h})
}

// holdSuccessors keeps a service from starting under a new name while it may run under its old one on a node that is offline and
// will not be fenced. A resource counts as that service if it has the same agent and parameters, and has not run anywhere yet.
func (u *unpacker) holdSuccessors() {
	for _, old := range u.leftRunning {
		if !old.r.Removed || old.r.Managed {
			continue
		}
		entry := &old.h.Operations[len(old.h.Operations)-1]
		for _, r := range u.c.All {
			same := r.Kind == cib.Primitive && !r.Removed && r.Class == old.r.Class && r.Provider == old.r.Provider && r.Type == old.r.Type
			if !same || len(r.Active) > 0 || action.StartDigest(u.c, r, old.n) != entry.OpDigest {
				continue
			}
			if !slices.ContainsFunc(u.c.Nodes, func(n *model.Node) bool { return ranOn(r, n) }) {
				u.holdBack(r, model.Origin{Kind: model.OriginClaim, ID: old.n.Name, Text: "it was left running there as " + old.r.ID})
			}
		}
	}
}
