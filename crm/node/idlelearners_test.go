package node

import (
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

func TestIdleLearners(t *testing.T) {
	s := &command.State{}
	var learners []membership.RaftID
	for id := uint64(2); id < 20; id++ {
		s.Members = append(s.Members, command.Member{Name: fmt.Sprint("n", id), NodeID: uint16(id), RaftID: id, Online: id != 19})
		learners = append(learners, membership.RaftID(id))
	}
	var b idleLearners
	// A message is known by a number, whose tens are the receiver.
	pass := func(kind raftpb.MessageType, numbers ...uint64) {
		for _, n := range numbers {
			b.pass(0, &raftpb.Message{Type: &kind, To: new(n / 10), Index: &n})
		}
	}
	expect := func(what string, want ...uint64) {
		t.Helper()
		var sent []uint64
		for _, m := range b.released {
			sent = append(sent, m.GetIndex())
		}
		if !slices.Equal(sent, want) {
			t.Errorf("%s: sent %v, want %v", what, sent, want)
		}
		b.released = nil
	}
	b.configure(s, learners)
	pass(raftpb.MsgApp, 20)
	expect("no work", 20)
	b.work(0, true)
	pass(raftpb.MsgApp, 10, 21, 22, 30, 40, 50, 60, 190)
	expect("a voter, and one that joins", 10, 190)
	b.dispatched(0, []command.Pending{{Node: "n1"}, {Node: "n3"}})
	pass(raftpb.MsgApp, 31)
	expect("an action", 30, 31)
	b.received(0, &raftpb.Message{Type: new(raftpb.MsgAppResp), From: new(uint64(2))})
	b.received(0, &raftpb.Message{Type: new(raftpb.MsgProp), From: new(uint64(4))})
	expect("a proposal", 40)
	pass(raftpb.MsgReadIndexResp, 51)
	expect("a read", 50, 51)
	b.configure(s, slices.Delete(learners, 4, 5))
	expect("a new voter", 60)
	b.work(membership.Instant(learnerLag-1), true)
	expect("not yet")
	b.work(membership.Instant(learnerLag), true)
	expect("the time is up", 21, 22)
	pass(raftpb.MsgApp, 23)
	b.work(0, false)
	expect("the work is done", 23)
	b.configure(s, learners[:3])
	b.work(0, true)
	pass(raftpb.MsgApp, 24)
	expect("few members", 24)
}
