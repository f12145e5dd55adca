package unpack

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
)

// unaskedProbe is a probe for which the agent could not be asked, and of whose resource nothing else is known on the node.
type unaskedProbe struct {
	r *model.Resource
	e *cib.HistoryOp
	n *model.Node
}

// unasked takes such a probe into account. The node can run nothing of the resource. Whether something runs there is not known, which is
// no reason to fence it: the others wait (settleUnasked).
func (x *entries) unasked(e *cib.HistoryOp) {
	if x.r.Role == model.RoleUnknown {
		x.r.Role = model.RoleStopped // so that it is not probed again and again; the node does that when it can
	}
	x.u.failedOp(x.n, x.r, e)
	x.u.score(unit(x.r), x.n, model.MinInfinity, x.origin(e))
	x.u.unaskedProbes = append(x.u.unaskedProbes, unaskedProbe{x.r, e, x.n})
}

// settleUnasked keeps what may be active on a node that could not be asked from being started elsewhere. If that node has gone offline
// since and a service stays down for it, only fencing can settle the question. It would be of no use while the service also waits
// for a node that is online, as it does when a definition names a secret that no node has.
func (u *unpacker) settleUnasked() {
	waitsAnyway := map[string]bool{}
	for _, p := range u.unaskedProbes {
		waitsAnyway[p.r.ConfigID] = waitsAnyway[p.r.ConfigID] || p.n.Online
	}
	for _, p := range u.unaskedProbes {
		down := u.holdBack(p.r, model.Origin{Kind: model.OriginClaim, ID: p.n.Name, Text: p.e.ExitReason})
		if down && !waitsAnyway[p.r.ConfigID] && !p.n.Online && !p.n.Maintenance && p.r.Managed && u.target[p.r] != model.RoleStopped && u.c.Options.FencingEnabled {
			action.Fence(u.c, p.n, p.r.ID+" may be active there", false)
		}
	}
}

// holdBack keeps a resource that may be active on another node from getting a new place, and reports whether that leaves the service
// down. The resource continues where it runs and may be restarted there. Instances of a clone do not mind each other, but none is
// promoted while another may be.
func (u *unpacker) holdBack(r *model.Resource, why model.Origin) (down bool) {
	clone := anonymousClone(r)
	if clone == nil {
		down = len(r.Active) == 0
		for _, n := range u.c.Nodes {
			if !r.ActiveOn(n) && (len(r.Active) > 0 || !ranOn(r, n)) {
				u.score(unit(r), n, model.MinInfinity, why)
			} else if n.Online {
				down = false
			}
		}
		return down
	}
	if !clone.Clone.Promotable {
		return false
	}
	for _, instance := range clone.Children {
		if !promoted(instance) && (instance.Next == model.RoleUnknown || instance.Next > model.RoleUnpromoted) {
			instance.Next = model.RoleUnpromoted
		}
	}
	return !slices.ContainsFunc(clone.Children, promoted)
}

// ranOn reports whether the cluster has started or stopped a resource on a node since that node joined.
func ranOn(r *model.Resource, n *model.Node) bool {
	h := n.State.Resource(cmp.Or(r.HistoryID, r.ID))
	return h != nil && slices.ContainsFunc(h.Operations, func(e cib.HistoryOp) bool {
		return e.Operation == cib.OpStart || e.Operation == cib.OpStop || e.Operation == cib.OpMigrateFrom
	})
}

func promoted(r *model.Resource) bool {
	return r.Role == model.RolePromoted || slices.ContainsFunc(r.Children, promoted)
}
