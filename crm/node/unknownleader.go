package node

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
)

// A member that comes back after long may not know this node, which joined since: it takes no connection from it. Who leads has to
// give it the log, in which it would find everybody. So a leader that such a member does not know hands over to a voter that it knows.

const (
	// strangeAfter is how long the leader waits for a member that others hear, and it never did.
	strangeAfter = 3 * time.Second
	// strangeAgain is the time between two such changes of the leader.
	strangeAgain = 15 * time.Second
)

// handOverIfUnknown hands leadership over where it keeps a member from coming back.
func (m *members) handOverIfUnknown() {
	if m.n.con.role.State != replica.Leader || !m.core.Any(membership.Cut) || m.n.now < m.strangeAt.Add(strangeAgain) && m.strangeAt != 0 {
		return
	}
	view := m.core.View()
	for i := range view.Members {
		p := &view.Members[i]
		if p.State != membership.Cut || p.Cause != membership.HeardElsewhere || p.Incarnation != 0 || m.n.now < p.Since.Add(strangeAfter) ||
			!m.n.votes.knows(m.raftID(p.Node)) {
			continue
		}
		for _, id := range m.n.votes.conf.Voters {
			node := m.nodeID(id)
			known := slices.ContainsFunc(m.core.Matrix(), func(r membership.Row) bool { return r.Node == node && r.HearsOn(p.Node) != 0 })
			if id == m.n.cfg.RaftID || !known || !m.hears(id) || m.n.con.rep.TransferLeader(m.n.now, id) != nil {
				continue
			}
			m.strangeAt = m.n.now
			m.n.note(Info, "leadership goes to a node that a returning member knows", "member", m.names[p.Node], "to", m.names[node])
			return
		}
	}
}
