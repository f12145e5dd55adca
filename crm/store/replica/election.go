package replica

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/membership"
)

// State is raft's state of a replica. The list is append-only.
type State uint8

const (
	Follower State = iota
	Candidate
	Leader
)

// String gives the state's name.
func (s State) String() string {
	return [...]string{"follower", "candidate", "leader"}[min(s, Leader)]
}

// Role is what this replica is in its term.
type Role struct {
	Term   uint64
	Leader membership.RaftID // 0 when none is known
	State  State
	// Acting: this replica leads and has applied an entry of its own term. Only then is it the leader in the sense of the
	// controller.
	Acting bool
}

// Role gives what this replica is now.
func (r *Replica) Role() Role { return r.role }

// refresh takes over raft's soft state and term after an input.
func (r *Replica) refresh() {
	st := r.rn.BasicStatus()
	n := Role{Term: st.GetTerm(), Leader: membership.RaftID(st.Lead)}
	switch st.RaftState {
	case raft.StateLeader:
		n.State = Leader
	case raft.StateCandidate, raft.StatePreCandidate:
		n.State = Candidate
	}
	n.Acting = n.State == Leader && r.acting == n.Term
	if n.State != r.role.State || n.Term != r.role.Term {
		r.silent, r.beat = 0, 0
	}
	changed := n.Leader != r.role.Leader || n.Term != r.role.Term
	r.role = n
	r.watchBallot()
	if n.Leader != 0 {
		r.campaignAt, r.attempts = 0, 0
		r.trust.led = true
	}
	if changed {
		r.leaderChanged()
	}
	r.setDeadline()
}

// LeaderLost says that membership holds this leader for dead, and which voters it can reach (this node may be
// among them). The replica forgets the leader, if it is still the one, and campaigns in its turn. The call is repeated when the reachable
// voters change. A leader ignores it: it steps down when it has no quorum.
func (r *Replica) LeaderLost(now membership.Instant, leader membership.RaftID, reachable []Voter) {
	_ = r.guard("leader lost", func() error {
		r.advance(now)
		if r.role.State == Leader || r.role.Leader != 0 && r.role.Leader != leader {
			return nil
		}
		if err := r.rn.ForgetLeader(); err != nil {
			return err
		}
		r.refresh()
		if !r.isVoter(r.cfg.ID) {
			return nil
		}
		candidates := r.takeRank(leader, reachable)
		// The gap lets every other candidate have its turn.
		r.campaignGap = time.Duration(max(candidates, 3)) * r.cfg.CampaignStagger
		r.attempts = 0
		r.campaignAt = r.now.Add(r.campaignLag())
		if _, open := r.ballotEnd(); r.rank == 0 && r.Sound() && !open {
			r.campaign()
		}
		return nil
	})
}

// ForgetLeader has a follower forget its leader without campaigning, so that it may vote for another node.
func (r *Replica) ForgetLeader(now membership.Instant) {
	_ = r.guard("forget leader", func() error {
		r.advance(now)
		if err := r.rn.ForgetLeader(); err != nil {
			return err
		}
		r.refresh()
		return nil
	})
}

// StillLeaderless repeats LeaderLost with the same voters, who may have applied more since. The turn that is planned stays.
func (r *Replica) StillLeaderless(now membership.Instant, reachable []Voter) {
	if r.campaignAt == 0 {
		r.LeaderLost(now, 0, reachable)
		return
	}
	r.takeRank(0, reachable)
}

func (r *Replica) isVoter(id membership.RaftID) bool {
	return slices.Contains(r.conf.GetVoters(), uint64(id)) || slices.Contains(r.conf.GetVotersOutgoing(), uint64(id))
}

// takeRank finds the place of this replica among the candidates, and returns how many they are.
func (r *Replica) takeRank(lost membership.RaftID, reachable []Voter) (candidates int) {
	r.rank, candidates = 0, 1
	for _, v := range reachable {
		if v.ID == r.cfg.ID || v.ID == lost || !r.isVoter(v.ID) {
			continue
		}
		candidates++
		if v.Applied > r.applied || v.Applied == r.applied && v.ID < r.cfg.ID {
			r.rank++
		}
	}
	return candidates
}

// campaignLag is how much later than the best placed candidate this replica has each of its turns.
func (r *Replica) campaignLag() time.Duration { return time.Duration(r.rank) * r.stagger() }

// Campaign makes this replica stand for election now, if it may. PreVote keeps it from disturbing a leader that a
// majority still hears.
func (r *Replica) Campaign(now membership.Instant) {
	_ = r.guard("campaign", func() error {
		r.advance(now)
		if !r.Sound() {
			return nil
		}
		return r.rn.Campaign()
	})
	if r.err == nil {
		r.refresh()
	}
}

// turn campaigns, unless a ballot is open or the disk is busy: a vote may be on its way, and a new campaign would make
// it worthless.
func (r *Replica) turn() {
	if end, open := r.ballotEnd(); open {
		r.campaignAt = min(end, r.now.Add(maxGap)) // the pace may change meanwhile
		return
	}
	if r.saving || r.must || !r.Sound() {
		r.plan()
		return
	}
	r.campaign()
}

// plan plans the next turn, each time twice as far away up to maxGap. The lag keeps candidates apart that came to the same moment
// once: nobody wins when each has its own vote.
func (r *Replica) plan() {
	r.campaignAt = r.now.Add(max(r.campaignGap, time.Millisecond) + r.pace.RoundTrip + r.campaignLag())
	r.campaignGap = min(2*r.campaignGap, maxGap)
}

// yield puts this replica's turn off when it has promised its vote to another candidate. Without that, candidates whose turns
// lie closer together than an election takes make each other's votes worthless again and again.
func (r *Replica) yield(responses []*raftpb.Message) {
	if r.campaignAt == 0 {
		return
	}
	for _, m := range responses {
		if t := m.GetType(); (t == raftpb.MsgPreVoteResp || t == raftpb.MsgVoteResp) && !m.GetReject() && m.GetTo() != uint64(r.cfg.ID) {
			r.campaignAt = max(r.campaignAt, r.now.Add(r.campaignGap+r.pace.RoundTrip+r.campaignLag()))
		}
	}
}

// campaign takes this replica's turn and plans the next one.
func (r *Replica) campaign() {
	r.attempts++
	r.campaignAt = 0
	_ = r.rn.Campaign()
	r.refresh()
	if r.role.Leader == 0 && r.attempts < maxAttempts {
		r.plan()
	}
}

// TransferLeader asks the leader, which must be this replica, to hand over to a voter. Proposals are dropped meanwhile. It
// is given up after the election timeout.
func (r *Replica) TransferLeader(now membership.Instant, to membership.RaftID) error {
	return r.guard("transfer", func() error {
		r.advance(now)
		if r.role.State != Leader {
			return ErrNotLeader
		}
		if to == r.cfg.ID || !slices.Contains(r.conf.GetVoters(), uint64(to)) {
			return fmt.Errorf("transfer leadership to %d: it must be another voter", to)
		}
		r.flush(true)
		r.rn.TransferLeader(uint64(to))
		r.refresh()
		return nil
	})
}
