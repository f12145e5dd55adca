package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/membership"
)

// In raft only a leader hands out its log. When most voters come back from older copies, what they have lost may be only with members that cannot
// lead, and none must lead without it. So each borrows the log of the one that has most, in the messages of a leader, and then stands as if it
// had lost nothing. To let that member lead instead would make two sets of voters.

const (
	// lent is the context of a MsgApp or MsgSnap that comes from no leader.
	lent = "lent"
	// borrowAgain is the pause between two requests; the answer to each may be a snapshot.
	borrowAgain = time.Second
)

// lender is the member whose log this replica borrows if that has no vote; 0 = none. Whether it has one, the lender judges: an older copy may
// not know.
func (r *Replica) lender() membership.RaftID {
	for _, id := range r.witnesses() {
		if r.trust.heard[id].end == r.trust.debt {
			return id
		}
	}
	return 0
}

// borrows reports whether this replica needs the log of its lender. Once it has known a leader, it may have confirmed entries that this would replace.
func (r *Replica) borrows() bool {
	t := &r.trust
	return t.standing == behind && t.lender != 0 && !t.led
}

// borrow asks for the next part when it is time: a MsgStanding of kindBorrow, which also says up to where its log is committed.
func (r *Replica) borrow() {
	if !r.borrows() || r.now < r.trust.askAt {
		return
	}
	r.trust.askAt = r.now.Add(borrowAgain)
	if end, ok := r.end(); ok {
		r.outbox = append(r.outbox, &raftpb.Message{Type: MsgStanding.Enum(), From: new(uint64(r.cfg.ID)), To: new(uint64(r.trust.lender)),
			Term: new(r.durable.term), Index: &end.index, LogTerm: &end.term, Commit: new(r.Committed()),
			Context: append(binary.BigEndian.AppendUint64([]byte{kindBorrow}, uint64(r.cfg.Incarnation)), oldCopy)})
	}
}

// lend answers that. A member that votes by now stands for election instead.
func (r *Replica) lend(ask *raftpb.Message) {
	end, ok := r.end()
	voters := r.conf.GetVoters()
	if !ok || !slices.Contains(voters, ask.GetFrom()) || slices.Contains(voters, uint64(r.cfg.ID)) || end.term > ask.GetTerm() || !(position{ask.GetLogTerm(), ask.GetIndex()}).less(end) {
		return
	}
	after := ask.GetIndex()
	term, err := r.cfg.Storage.Term(after)
	if err != nil || term != ask.GetLogTerm() {
		after = min(ask.GetCommit(), end.index)
		term, err = r.cfg.Storage.Term(after)
	}
	m := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: ask.To, To: ask.From, Term: ask.Term, Context: []byte(lent)}
	if err == nil {
		m.Type, m.Index, m.LogTerm, m.Commit = raftpb.MsgApp.Enum(), &after, &term, new(r.Committed())
		if m.Entries, err = r.cfg.Storage.Entries(after+1, end.index+1, r.cfg.MaxMessageBytes); err != nil {
			return // it asks again
		}
	}
	r.outbox = append(r.outbox, m)
}

func isLent(m *raftpb.Message) bool {
	return (m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgSnap) && string(m.GetContext()) == lent
}

// takeLent gives raft a part of the borrowed log, and has it forget at once that the sender seemed to lead.
func (r *Replica) takeLent(m *raftpb.Message) error {
	if !r.borrows() || m.GetFrom() != uint64(r.trust.lender) || m.GetTerm() != r.role.Term || r.conflicts(m) {
		return nil
	}
	if err := r.rn.Step(m); err != nil {
		return err
	}
	return r.rn.ForgetLeader()
}
