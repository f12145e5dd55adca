package node

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const (
	// manyLearners is the number of members without a vote from which on the idle ones get the log in batches.
	manyLearners = 16
	// learnerLag bounds for how long messages are kept, and learnerBatch how many for one member.
	learnerLag   = 400 * time.Millisecond
	learnerBatch = 64
)

// idleLearners lets those members go first that a transition needs. A failover is a series of entries, each of which
// costs the leader two messages to every member, and every member a save. So while the leader has work under way, it
// keeps what it sends to members that neither vote nor have a part in that work, and sends it in one batch. To raft
// that is a slow network: nothing is lost or changes its order.
type idleLearners struct {
	members  map[uint64]*idleLearner // by raft id; empty where there are few
	named    map[string]*idleLearner
	revision uint64 // of the configuration that members goes by
	busy     bool
	due      membership.Instant // when all that is kept is released; 0 = nothing is kept
	released []*raftpb.Message  // for the next Output
}

type idleLearner struct {
	kept     []*raftpb.Message
	involved membership.Instant // until when nothing is kept
}

// batchForLearners replaces the raft messages of an Output with those that are to be sent now.
func (n *Node) batchForLearners(out *Output) {
	b, s := &n.learners, n.con.state
	if out.MembersChanged || s.Revision != b.revision {
		b.configure(s, n.Members().Learners)
	}
	b.work(n.now, n.leadsWork())
	if out.StateChanged && b.busy {
		b.dispatched(n.now, s.Pending)
	}
	for _, m := range out.Messages {
		b.pass(n.now, m)
	}
	out.Messages, b.released = b.released, nil
}

// leadsWork reports whether this node leads many learners, and has a decision or a transition under way.
func (n *Node) leadsWork() bool {
	return len(n.learners.members) > 0 && n.leader != nil && !n.leader.Idle()
}

// learnersReady reports whether messages that were kept are to be sent now.
func (n *Node) learnersReady() bool {
	return len(n.learners.released) > 0 || n.learners.isDue(n.now, n.leadsWork())
}

// configure takes the members without a vote. One that is not online is catching up, and waits for each message.
func (b *idleLearners) configure(s *command.State, learners []membership.RaftID) {
	old := b.members
	b.members, b.named, b.revision = map[uint64]*idleLearner{}, map[string]*idleLearner{}, s.Revision
	for _, id := range learners {
		m := s.MemberByRaftID(uint64(id))
		if len(learners) < manyLearners || m == nil || !m.Online {
			continue
		}
		x := old[m.RaftID]
		delete(old, m.RaftID)
		if x == nil {
			x = &idleLearner{}
		}
		b.members[m.RaftID], b.named[m.Name] = x, x
	}
	b.releaseAll(old)
}

func (b *idleLearners) release(x *idleLearner) {
	b.released = append(b.released, x.kept...)
	x.kept = nil
}

func (b *idleLearners) releaseAll(members map[uint64]*idleLearner) {
	for _, id := range slices.Sorted(maps.Keys(members)) {
		b.release(members[id])
	}
}

// involve says that a member waits for the log; nil is one for which nothing is ever kept.
func (b *idleLearners) involve(now membership.Instant, x *idleLearner) {
	if x != nil {
		x.involved = now.Add(learnerLag)
		b.release(x)
	}
}

// dispatched involves the members that are to carry out an action.
func (b *idleLearners) dispatched(now membership.Instant, pending []command.Pending) {
	for i := range pending {
		b.involve(now, b.named[pending[i].Node])
	}
}

// received involves a member that asks for something, or lacks entries.
func (b *idleLearners) received(now membership.Instant, m *raftpb.Message) {
	if t := m.GetType(); t != raftpb.MsgAppResp && t != raftpb.MsgHeartbeatResp || m.GetReject() {
		b.involve(now, b.members[m.GetFrom()])
	}
}

// pass releases a message, or keeps it.
func (b *idleLearners) pass(now membership.Instant, m *raftpb.Message) {
	x := b.members[m.GetTo()]
	if x == nil {
		b.released = append(b.released, m)
		return
	}
	x.kept = append(x.kept, m)
	routine := m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgHeartbeat
	if !b.busy || now < x.involved || len(x.kept) >= learnerBatch || !routine {
		b.release(x)
	} else if b.due == 0 {
		b.due = now.Add(learnerLag)
	}
}

func (b *idleLearners) isDue(now membership.Instant, busy bool) bool {
	return b.due != 0 && (!busy || now >= b.due)
}

// work says whether this node leads and has work under way, and releases what is due.
func (b *idleLearners) work(now membership.Instant, busy bool) {
	b.busy = busy
	if b.isDue(now, busy) {
		b.due = 0
		b.releaseAll(b.members)
	}
}
