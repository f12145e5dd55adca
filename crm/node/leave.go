package node

import (
	"slices"

	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
)

// released reports whether the log says that this node, which was asked to stop, may end: its leave is recorded, or it
// was asked before the cluster counted it in, and so was given nothing to run.
func (n *Node) released() bool {
	m := n.con.state.Member(n.cfg.Name)
	return n.leaving && (n.con.fresh || n.started) && (m == nil || m.Incarnation == 0)
}

// mayGo reports whether this node, which leaves in order, can go without taking the quorum from nodes that need it.
func (v *votes) mayGo() bool {
	view := v.n.mem.core.View()
	needed := slices.Contains(v.conf.Voters, v.n.cfg.RaftID) && v.few(&view) && slices.ContainsFunc(view.Members, v.needsVote)
	// When all stop, each node stays until the last is done, so that whoever has asked for it learns the outcome.
	if !needed && (!v.n.together || len(v.n.unfinished()) == 0) {
		return true
	}
	if v.goBy == 0 || v.n.othersStop() {
		v.goBy = v.n.now.Add(v.n.mem.limits.Leave)
	}
	return v.n.now >= v.goBy
}

// needsVote reports whether a peer has reason to wait for this node, which leaves. One that stays has to take the vote
// over. One that leaves, too, needs a majority until its leave is recorded, and the leader until it has heard of that:
// else it could not disarm its watchdog while it has services that are to run on.
func (v *votes) needsVote(p membership.NodeView) bool {
	switch {
	case !here(p.State):
		return false
	case !leaves(&p):
		return v.n.con.fresh && len(v.conf.Voters) > 1
	}
	mem := v.n.con.state.MemberByID(uint16(p.Node))
	return v.n.con.role.State == replica.Leader || mem != nil && mem.Online
}

// succeeds reports whether a voter is worth handing the leadership to when this node leaves. Where all leave, the leader
// stays, and goes last; only if its own leave is recorded already must another one take the decisions that are left.
func (m *members) succeeds(id membership.RaftID) bool {
	view := m.core.View()
	p, _ := view.Member(m.nodeID(id))
	mem := m.n.con.state.MemberByRaftID(uint64(id))
	return !m.bye || !leaves(&p) || m.n.released() && mem != nil && mem.Online
}
