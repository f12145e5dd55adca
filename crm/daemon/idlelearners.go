package daemon

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const (
	// manyBystanders is the number of members without a vote from which on they get the log in lots.
	manyBystanders = 16
	// bystanderLag bounds for how long messages are kept, and bystanderLot how many for one member.
	bystanderLag = 400 * time.Millisecond
	bystanderLot = 64
)

// idleLearners lets those go first whom a transition needs. A failover is a row of entries, each of which costs the leader two messages to every
// member, and every member a save. So while the leader has work under way, what it sends to members that neither vote nor have a part
// in that work is kept, and goes in one lot. To raft that is a slow network: nothing is lost or changes its order. It belongs to the loop's
// goroutine.
type idleLearners struct {
	send    func(*raftpb.Message)
	members map[uint64]*idleLearner // by raft id; empty where there are few
	named   map[string]*idleLearner
	busy    bool
	due     membership.Instant // when all that is kept goes; 0 = nothing is
}

type idleLearner struct {
	kept     []*raftpb.Message
	involved membership.Instant // until when nothing is kept
}

// configure takes the members without a vote. One that is not online is catching up, and waits for each message.
func (b *idleLearners) configure(s *command.State, learners []membership.RaftID) {
	old := b.members
	b.members, b.named = map[uint64]*idleLearner{}, map[string]*idleLearner{}
	for _, id := range learners {
		if m := s.MemberByRaftID(uint64(id)); len(learners) >= manyBystanders && m != nil && m.Online {
			x := old[m.RaftID]
			if delete(old, m.RaftID); x == nil {
				x = &idleLearner{}
			}
			b.members[m.RaftID], b.named[m.Name] = x, x
		}
	}
	for _, x := range old {
		b.flush(x)
	}
}

func (b *idleLearners) flush(x *idleLearner) {
	for _, m := range x.kept {
		b.send(m)
	}
	x.kept = nil
}

// involve says that the member waits for the log; nil = it is no bystander.
func (b *idleLearners) involve(now membership.Instant, x *idleLearner) {
	if x != nil {
		x.involved = now.Add(bystanderLag)
		b.flush(x)
	}
}

// dispatched involves who is to carry out an action.
func (b *idleLearners) dispatched(now membership.Instant, pending []command.Pending) {
	for i := 0; len(b.named) > 0 && i < len(pending); i++ {
		b.involve(now, b.named[pending[i].Node])
	}
}

// received involves who asks for something, or lacks entries.
func (b *idleLearners) received(now membership.Instant, m *raftpb.Message) {
	if t := m.GetType(); t != raftpb.MsgAppResp && t != raftpb.MsgHeartbeatResp || m.GetReject() {
		b.involve(now, b.members[m.GetFrom()])
	}
}

// pass sends a message, or keeps it.
func (b *idleLearners) pass(now membership.Instant, m *raftpb.Message) {
	x := b.members[m.GetTo()]
	if x == nil {
		b.send(m)
		return
	}
	x.kept = append(x.kept, m)
	if t := m.GetType(); !b.busy || now < x.involved || len(x.kept) >= bystanderLot || t != raftpb.MsgApp && t != raftpb.MsgHeartbeat {
		b.flush(x)
	} else if b.due == 0 {
		b.due = now.Add(bystanderLag)
	}
}

// work says whether this node leads and has work under way, and sends what is due.
func (b *idleLearners) work(now membership.Instant, busy bool) {
	if b.busy = busy; b.due == 0 || busy && now < b.due {
		return
	}
	b.due = 0
	for _, x := range b.members {
		b.flush(x)
	}
}
