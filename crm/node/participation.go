package node

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// participation knows who takes part in the log. That a member is heard does not say so: it may refuse the others or be refused by them,
// for its certificate, its raft id or what its disk has lost. The leader hears each member at each of raft's heartbeats,
// and each member hears the leader.
type participation struct {
	heard map[membership.RaftID]membership.Instant // newest message of raft, or stream
	said  map[membership.RaftID]membership.Instant // newest message of raft
	since membership.Instant                       // from when silence counts: this node leads, and was not paused itself
	leads bool                                     // or judges like one that does
	term  uint64                                   // in which it led last
	// fresh are processes of members that have not spoken yet. They do not join before: what takes no part gets nothing to do.
	fresh map[membership.RaftID]bool
}

func newParticipation() participation {
	return participation{heard: map[membership.RaftID]membership.Instant{}, said: map[membership.RaftID]membership.Instant{}, fresh: map[membership.RaftID]bool{}}
}

// began notes a new process of a member.
func (p *participation) began(id membership.RaftID, now membership.Instant) {
	if id == 0 {
		return
	}
	p.excuse(id, now) // it has time to say something
	p.fresh[id] = true
}

// spoke notes a message of raft.
func (p *participation) spoke(id membership.RaftID, now membership.Instant) {
	p.excuse(id, now)
	p.said[id] = now
}

// excuse lets the silence of a member count from now on.
func (p *participation) excuse(id membership.RaftID, now membership.Instant) {
	if id == 0 {
		return
	}
	delete(p.fresh, id)
	p.heard[id] = now
}

// met notes a stream to a member: a process that was never heard before has time to say something. A new stream to one that was
// silent proves nothing.
func (p *participation) met(id membership.RaftID, now membership.Instant) {
	if p.heard[id] == 0 {
		p.excuse(id, now)
	}
}

// paused excuses everybody.
func (p *participation) paused(now membership.Instant) { p.since = now }

// silent reports whether nothing came from a member for so long.
func (p *participation) silent(id membership.RaftID, now membership.Instant, d time.Duration) bool {
	return now.Sub(max(p.heard[id], p.since)) >= d
}

// followed reports whether a majority of the voters has answered this leader within a time. Unlike judge it gives a new process no time: that would put
// off the stop of the services here with each restart of another node.
func (m *members) followed(within time.Duration) bool {
	voters, count := m.n.votes.conf.Voters, 0
	for _, id := range voters {
		if id == m.n.cfg.RaftID || m.n.now.Sub(max(m.part.said[id], m.part.since)) < within {
			count++
		}
	}
	return count >= quorum.Needed(len(voters))
}

// judge tells membership who takes no part, while this node leads. One of two voters also does so while nobody leads: both call for
// elections then, and without the other there will be none.
func (m *members) judge() {
	role, votes := m.n.con.role, &m.n.votes
	leads := role.State == replica.Leader || role.Leader == 0 && len(votes.conf.Voters) == 2 && votes.missesNothing()
	if elected := role.State == replica.Leader && role.Term != m.part.term; elected || leads && !m.part.leads {
		m.part.since = m.n.now
	}
	if role.State == replica.Leader {
		m.part.term = role.Term
	}
	if !leads && !m.part.leads {
		return
	}
	m.part.leads = leads
	conf := &votes.conf
	for _, list := range [][]membership.RaftID{conf.Voters, conf.Learners} {
		for _, id := range list {
			if id != m.n.cfg.RaftID {
				speaks := role.State == replica.Leader || slices.Contains(conf.Voters, id) // the others answer a leader only
				m.core.SetPart(m.nodeID(id), !leads || !speaks || !m.part.silent(id, m.n.now, m.limits.MemberSilent), m.n.now)
			}
		}
	}
}
