package node

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// measurePace tells the replica how long the fastest majority of the voters takes for a round trip and for a save.
func (n *Node) measurePace() {
	var trips, saves []time.Duration
	for _, id := range n.votes.conf.Voters {
		switch {
		case id == n.cfg.RaftID:
			trips = append(trips, 0)
			saves = append(saves, 0) // the replica times its own saves
		case n.mem.hears(id):
			trips = append(trips, n.mem.core.RoundTrip(n.mem.nodeID(id)))
			saves = append(saves, n.reportOf(id).save)
		}
	}
	needed := quorum.Needed(len(n.votes.conf.Voters))
	if len(trips) < needed {
		return
	}
	slices.Sort(trips)
	slices.Sort(saves)
	n.con.rep.SetPace(replica.Pace{RoundTrip: trips[needed-1], Save: saves[needed-1]})
}

// canElect reports whether this node has a vote and is able to give it.
func (n *Node) canElect() bool {
	return slices.Contains(n.votes.conf.Voters, n.cfg.RaftID) && n.con.rep.Sound() && !n.stalled()
}

// wantsFenced reports whether this node would have a peer fenced if it were the leader, or is fencing it by itself.
func (n *Node) wantsFenced(view *membership.View, p *membership.NodeView) bool {
	s := n.con.state
	m := s.MemberByID(uint16(p.Node))
	if m == nil || !m.Online || slices.Contains(view.Isolate, p.Node) {
		return true
	}
	if n.survivor.contends() && n.survivor.target == membership.RaftID(m.RaftID) {
		return true
	}
	return slices.ContainsFunc(s.Pending, func(q command.Pending) bool {
		return q.Task == "stonith" && q.FenceOp != string(fencing.On) && q.Target == m.Name
	})
}

// electing reports whether this node belongs to a majority that has no leader only because its election is not over.
// That is no loss of quorum: no other majority can exist that would start this node's resources. A voter counts only while it
// reports that it hears this node, knows no leader and does not want this node fenced.
func (n *Node) electing() bool {
	if n.stalled() {
		return false
	}
	if role := n.con.role; role.State == replica.Leader {
		// It has won, and its first entry is being stored.
		return !role.Acting && n.votes.majority() && n.mem.followed(n.mem.limits.MemberSilent)
	}
	majority := func(voters []membership.RaftID) bool {
		count := 0
		for _, id := range voters {
			if id == n.cfg.RaftID && n.con.role.Leader == 0 && n.canElect() || n.reportOf(id).electing {
				count++
			}
		}
		return count >= quorum.Needed(len(voters))
	}
	conf := &n.votes.conf
	return majority(conf.Voters) && (len(conf.Outgoing) == 0 || majority(conf.Outgoing))
}

// holdForElection returns until when the resources keep running without a leader because of an election: the quorum
// timeout begins when it is over. The lease of a watchdog knows nothing of this, since only a leader can promise that
// nobody waits for the watchdog.
func (n *Node) holdForElection(leaderHeard bool) membership.Instant {
	switch {
	case leaderHeard:
		n.electionHold = 0
	case n.electing():
		n.electionHold = n.now.Add(n.mem.quorum)
	}
	return n.electionHold
}

// betterLeader returns a voter that would lead better than this slow node and can take over now; 0 means that there is none.
func (n *Node) betterLeader() membership.RaftID {
	own := n.ownReport()
	voters := n.votes.conf.Voters
	var better []membership.RaftID
	for _, id := range voters {
		r := n.reportOf(id)
		faster := r.save == 0 || 2*r.save < own.save
		if id != n.cfg.RaftID && n.mem.hears(id) && !r.starved && faster {
			better = append(better, id)
		}
	}
	// Where each commit needs this disk, another leader would wait for it just as long, and so would its election.
	if own.save > 0 && len(better) < quorum.Needed(len(voters)) {
		return 0
	}
	for _, id := range better {
		if n.mem.succeeds(id) && n.con.rep.CanSucceed(id) && n.mem.core.Applied(n.mem.nodeID(id)) >= n.votes.since {
			return id
		}
	}
	return 0
}
