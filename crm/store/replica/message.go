package replica

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/membership"
)

// SnapshotMessage is a snapshot to be sent over a connection of its own. The owner reports its end with SnapshotSent.
type SnapshotMessage struct {
	To      membership.RaftID
	message *raftpb.Message
}

// With gives the whole message, with the newest stored snapshot. Neither argument nor result may be changed.
func (s SnapshotMessage) With(snapshot *raftpb.Snapshot) *raftpb.Message {
	m := s.message
	return &raftpb.Message{Type: m.Type, To: m.To, From: m.From, Term: m.Term, Context: m.Context, Snapshot: snapshot}
}

// Step takes a message from a peer. An error says why it was not taken; nothing needs to be done about it.
func (r *Replica) Step(now membership.Instant, m *raftpb.Message) error {
	from := membership.RaftID(m.GetFrom())
	if err := r.checkMessage(m); err != nil {
		return err
	}
	if r.refused[from] != nil && m.GetType() != MsgStanding {
		return fmt.Errorf("%w: %w", ErrPeerRefused, r.refused[from])
	}
	return r.guard("step", func() error {
		r.advance(now)
		if r.surviving != notSurviving {
			return nil // as if the network had lost it
		}
		if m.GetType() == MsgStanding {
			r.stepStanding(m)
			word := r.trust.heard[from]
			if r.trust.standing != asking || !word.leads() || r.refused[from] != nil {
				return nil
			}
			// The good word of an acting leader counts as a heartbeat that commits nothing: its next one may be half a second away.
			r.prefer()
			m = &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: m.From, To: m.To, Term: &word.term}
		}
		if isLent(m) {
			return r.takeLent(m)
		}
		r.trust.touched[from] = r.now
		if r.trust.standing == overruled || r.trust.standing >= behind && r.conflicts(m) {
			r.overruled(m)
			return nil
		}
		if !r.passes(m, false) {
			return nil
		}
		if m.GetType() == raftpb.MsgHeartbeat && m.GetCommit() > r.durable.last && m.GetTerm() >= r.role.Term && r.install == nil && r.queue.Snapshot == nil {
			r.lostLog()
			return nil
		}
		if t := m.GetType(); (t == raftpb.MsgProp || t == raftpb.MsgReadIndex) && r.role.State != Leader {
			// Raft would forward it again under its first sender's name. One hop is enough, the sender
			// learns of the change of leader itself, and so a message always comes from the peer that it names.
			return nil
		}
		if m.GetType() == raftpb.MsgReadIndex && !r.mayRead() && len(r.conf.GetVoters()) == 1 {
			if len(r.early) < maxEarlyReads {
				r.early = append(r.early, m)
			}
			return nil
		}
		r.observeMessage(m)
		err := r.rn.Step(m)
		switch m.GetType() {
		case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
			if st := r.rn.BasicStatus(); st.Lead == m.GetFrom() {
				r.silent = 0
			}
		}
		r.refresh()
		if errors.Is(err, raft.ErrProposalDropped) || errors.Is(err, raft.ErrStepPeerNotFound) {
			return nil // as if the network had lost it
		}
		return err
	})
}

// checkMessage refuses what raft would panic on or take for a local message.
func (r *Replica) checkMessage(m *raftpb.Message) error {
	bad := func(format string, a ...any) error {
		return fmt.Errorf("%w: %s from %d: %s", ErrMessage, m.GetType(), m.GetFrom(), fmt.Sprintf(format, a...))
	}
	if m == nil {
		return fmt.Errorf("%w: nil", ErrMessage)
	}
	if m.GetTo() != uint64(r.cfg.ID) {
		return bad("it is for %d, this is %d", m.GetTo(), r.cfg.ID)
	}
	if m.GetFrom() == 0 || m.GetFrom() == uint64(r.cfg.ID) || raft.IsLocalMsgTarget(m.GetFrom()) {
		return bad("sender is not a peer")
	}
	if len(m.GetResponses()) != 0 {
		return bad("it has responses")
	}
	switch m.GetType() {
	case raftpb.MsgProp:
		if len(m.GetEntries()) == 0 {
			return bad("it has no entries")
		}
		for _, e := range m.GetEntries() {
			// Changes of the members are proposed by the leader itself.
			if e == nil || e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 || len(e.GetData()) > r.cfg.MaxProposalBytes+envelopeLen {
				return bad("entry is not a proposal of at most %d bytes", r.cfg.MaxProposalBytes)
			}
		}
		return nil
	case raftpb.MsgReadIndex:
		if len(m.GetEntries()) != 1 || len(m.GetEntries()[0].GetData()) != readContextLen {
			return bad("it has no request context")
		}
		return nil
	case raftpb.MsgReadIndexResp:
		if len(m.GetEntries()) != 1 {
			return bad("it has no request context")
		}
	case raftpb.MsgApp:
		index, term := m.GetIndex(), m.GetLogTerm()
		for _, e := range m.GetEntries() {
			if e.GetIndex() != index+1 || e.GetTerm() < term || e.GetTerm() > m.GetTerm() || e.GetTerm() == 0 {
				return bad("entry %d of term %d follows entry %d of term %d", e.GetIndex(), e.GetTerm(), index, term)
			}
			if t := e.GetType(); t != raftpb.EntryNormal && t != raftpb.EntryConfChangeV2 && t != raftpb.EntryConfChange {
				return bad("entry %d has the unknown type %d", e.GetIndex(), t)
			}
			index, term = e.GetIndex(), e.GetTerm()
		}
	case raftpb.MsgSnap:
		meta := m.GetSnapshot().GetMetadata()
		if meta.GetIndex() == 0 || meta.GetTerm() == 0 || len(meta.GetConfState().GetVoters()) == 0 {
			return bad("snapshot has no index, term or voters")
		}
		if err := checkConfState(meta.GetConfState()); err != nil {
			return bad("configuration of the snapshot: %v", err)
		}
	case raftpb.MsgAppResp, raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp,
		raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgTimeoutNow, raftpb.MsgTransferLeader:
	case MsgStanding:
		return nil
	default:
		return bad("peers do not send this")
	}
	if m.GetTerm() == 0 {
		return bad("it has no term")
	}
	return nil
}

// Unreachable says that messages to the peer were lost, or its connection is down: the leader then probes before it sends more.
func (r *Replica) Unreachable(now membership.Instant, id membership.RaftID) {
	_ = r.guard("unreachable", func() error {
		r.advance(now)
		if id != r.cfg.ID {
			r.rn.ReportUnreachable(uint64(id))
		}
		return nil
	})
}

// SnapshotSent reports the end of a SnapshotMessage; each must be reported once. Until then nothing else is sent to the peer.
func (r *Replica) SnapshotSent(now membership.Instant, to membership.RaftID, ok bool) {
	_ = r.guard("snapshot sent", func() error {
		r.advance(now)
		status := raft.SnapshotFinish
		if !ok {
			status = raft.SnapshotFailure
		}
		r.rn.ReportSnapshot(uint64(to), status)
		return nil
	})
}
