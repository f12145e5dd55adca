package node

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/membership"
)

// A boot ends the authority of a node that is the only voter. While it was off, an administrator may have recovered the
// cluster on any other member, and its own log cannot show that. Raft lets it lead, so that the others can answer, but
// it decides nothing and takes no request until each of them has followed it or is known to be off.

// unconfirmed reports whether this node is the only voter, has booted, and still waits for other members.
func (s *survivor) unconfirmed() bool {
	if s.confirmed || !s.n.votes.sole() {
		return false
	}
	self := s.n.con.state.Member(s.n.cfg.Name)
	return self != nil && self.Boot != "" && s.n.cfg.Boot != "" && self.Boot != s.n.cfg.Boot
}

// unheardSinceBoot lists the members that such a node waits for. One that has never joined cannot have been recovered.
func (s *survivor) unheardSinceBoot() (list []membership.RaftID) {
	if !s.unconfirmed() {
		return nil
	}
	for i := range s.n.con.state.Members {
		m := &s.n.con.state.Members[i]
		if id := membership.RaftID(m.RaftID); !m.Removed && m.Boot != "" && id != s.n.cfg.RaftID && !s.followers[id] {
			list = append(list, id)
		}
	}
	return list
}

// confirm ends the wait when all have followed, and spares it a node that has had a leader with other voters since its boot.
func (s *survivor) confirm() {
	n := s.n
	switch {
	case s.confirmed:
	case n.votes.sole():
		s.confirmed = n.leader != nil && len(s.unheardSinceBoot()) == 0 // only a leader has applied its whole log
	default:
		s.confirmed = n.con.fresh
	}
}

// noteFollower takes a raft message from a member with the same history as this node.
func (s *survivor) noteFollower(m *raftpb.Message) {
	if t := m.GetType(); !s.confirmed && (t == raftpb.MsgHeartbeatResp || t == raftpb.MsgAppResp) && m.GetTerm() == s.n.con.role.Term {
		s.followers[membership.RaftID(m.GetFrom())] = true
	}
}
