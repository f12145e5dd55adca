package replica

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/membership"
)

// Output is the work that results from the inputs since the last Ready; the package says in which order it is done.
type Output struct {
	Err      error
	Messages []*raftpb.Message
	// Snapshots are messages which need the data of the newest stored snapshot; see SnapshotMessage.
	Snapshots []SnapshotMessage
	Save      *Save
	Restore   *raftpb.Snapshot
	Committed []Entry
	Reads     []RequestID
	// Dropped are requests of this node that are no longer watched. A dropped proposal may have been
	// lost, or be committed later; asking again with the same id is safe if applying it twice is. A dropped read was not answered.
	Dropped []Drop
	// Role is set when it has changed.
	Role *Role
	// TakeSnapshot, when above zero, is the applied index as of which the owner should take a snapshot of the state machine, that
	// is after Committed and before the next input, and give it to SnapshotTaken when it is encoded.
	TakeSnapshot uint64
	// Notes are raft's own log lines, at most 64 of them, for debugging.
	Notes []string
}

// Drop is a request that is no longer watched.
type Drop struct {
	Request RequestID
	Read    bool
	Reason  error // ErrNoLeader, ErrBusy or ErrRequestTimeout, or ErrLeaderChanged
}

// HasReady reports whether Ready has something to give.
func (r *Replica) HasReady() bool {
	if r.err != nil {
		return false
	}
	if r.surviving != notSurviving {
		return r.surviving == surviveAsked && !r.saving
	}
	if r.replay <= r.replayTo || r.unsettled() || r.trust.replaced || r.rn.HasReady() || len(r.outbox) > 0 || r.restore != nil || len(r.drops) > 0 ||
		r.must && !r.saving || r.role != r.roleSent || r.first || len(r.notes) > 0 || r.wantsSnapshot() {
		return true
	}
	if n := len(r.proposals); n > 0 && !r.proposals[n-1].sent {
		if _, wait := r.gathers(); !wait {
			return true
		}
	}
	for _, q := range r.reads {
		if !q.sent && r.mayRead() || q.index != 0 && q.index <= r.applied {
			return true
		}
	}
	return false
}

func (r *Replica) wantsSnapshot() bool {
	return r.snapAsked == 0 && r.applied > r.snapIndex && len(r.conf.GetVoters()) > 0 && r.queue.Snapshot == nil && r.install == nil &&
		(r.snapWanted || r.applied-r.snapIndex >= r.cfg.SnapshotEntries || r.snapBytes >= r.cfg.SnapshotBytes || r.snapReplay >= r.cfg.SnapshotReplay)
}

// Ready gives the work that has come up. The package says what to do with it.
func (r *Replica) Ready() Output {
	var out Output
	if err := r.guard("ready", func() error { return r.ready(&out) }); err != nil {
		r.err = err
		return Output{Err: err}
	}
	if out.Save != nil {
		r.saveBegan = r.now
	}
	return out
}

func (r *Replica) ready(out *Output) (err error) {
	if r.surviving != notSurviving {
		if r.surviving == surviveAsked && !r.saving {
			out.Save, err = r.survivorSave()
		}
		return err
	}
	if r.trust.replaced {
		return ErrOverruled
	}
	if r.replay <= r.replayTo {
		// Entries that were applied before the restart come again first. Their changes of the members are in
		// the configuration already.
		ents, err := r.cfg.Storage.Entries(r.replay, r.replayTo+1, maxApplied)
		if err != nil {
			return fmt.Errorf("replica: replay entry %d: %w", r.replay, err)
		}
		for _, e := range ents {
			out.Committed = append(out.Committed, r.replayed(e))
		}
		r.replay += uint64(len(ents))
		return nil
	}
	r.ask()
	if out.Save, err = r.settle(); err != nil {
		return err
	}
	r.flush(false)
	var apply []*raftpb.Message
	if r.rn.HasReady() {
		rd := r.rn.Ready()
		for _, m := range rd.Messages {
			switch m.GetType() {
			case raftpb.MsgStorageAppend:
				if err := r.enqueue(m); err != nil {
					return err
				}
			case raftpb.MsgStorageApply:
				apply = append(apply, m)
			default:
				r.outbox = append(r.outbox, m)
			}
		}
		for _, s := range rd.ReadStates {
			r.readState(s)
		}
	}
	if r.restore != nil {
		out.Restore, r.restore = r.restore, nil
	}
	for _, m := range apply {
		for _, e := range m.GetEntries() {
			out.Committed = append(out.Committed, r.apply(e))
		}
		for _, resp := range m.GetResponses() {
			if err := r.rn.Step(resp); err != nil {
				return fmt.Errorf("replica: applied: %w", err)
			}
		}
	}
	r.refresh()
	r.earlyReads()
	for _, m := range r.outbox {
		if m.GetType() != MsgStanding && r.trust.standing != overruled && (r.refused[membership.RaftID(m.GetTo())] != nil || m.GetTo() == phantom || !r.passes(m, true)) {
			continue
		}
		if m.GetType() == raftpb.MsgSnap {
			out.Snapshots = append(out.Snapshots, SnapshotMessage{To: membership.RaftID(m.GetTo()), message: m})
		} else {
			out.Messages = append(out.Messages, m)
		}
	}
	r.outbox = nil
	if r.must && !r.saving {
		out.Save = r.takeSave()
	}
	r.reads = slices.DeleteFunc(r.reads, func(q *request) bool {
		if q.index == 0 || q.index > r.applied {
			return false
		}
		out.Reads = append(out.Reads, q.id)
		delete(r.readIDs, q.id)
		return true
	})
	out.Dropped, r.drops = r.drops, nil
	if r.first || r.role != r.roleSent {
		role := r.role
		out.Role, r.roleSent, r.first = &role, role, false
	}
	if r.wantsSnapshot() {
		term, err := r.cfg.Storage.Term(r.applied)
		if err != nil {
			return fmt.Errorf("replica: term of the applied entry %d: %w", r.applied, err)
		}
		r.snapAsked, r.snapTerm, r.snapConf = r.applied, term, r.conf
		out.TakeSnapshot = r.applied
	}
	out.Notes, r.notes = r.notes, nil
	return nil
}

// enqueue merges what raft wants appended into the next save.
func (r *Replica) enqueue(m *raftpb.Message) error {
	q := &r.queue
	if m.Term != nil {
		q.HardState = &raftpb.HardState{Term: new(m.GetTerm()), Vote: new(m.GetVote()), Commit: new(m.GetCommit())}
		if m.GetTerm() != r.queued.term || m.GetVote() != r.queued.vote {
			r.must = true
		}
		r.queued.term, r.queued.vote = m.GetTerm(), m.GetVote()
		if mutant.LostVotes {
			q.HardState.Vote = new(uint64(0))
		}
	}
	if s := m.GetSnapshot(); s.GetMetadata().GetIndex() > 0 {
		// It covers all entries that wait, and a snapshot that was made here.
		q.Snapshot, q.Install, q.Entries, q.CompactTo = s, true, nil, 0
		r.queued.last = s.GetMetadata().GetIndex()
		r.confAhead = nil
		r.must = true
	}
	if ents := m.GetEntries(); len(ents) > 0 {
		first := ents[0].GetIndex()
		keep := len(q.Entries)
		for keep > 0 && q.Entries[keep-1].GetIndex() >= first {
			keep--
		}
		q.Entries = append(q.Entries[:keep:keep], ents...)
		r.ahead(ents)
		r.queued.last = ents[len(ents)-1].GetIndex()
		r.must = true
	}
	// Responses vouch for the term, the vote and the entries; the commit index may be forgotten. So they wait for those, and
	// where all of that is durable they go at once: a follower saves nothing to confirm a new commit index.
	if mutant.NoSync {
		own := func(m *raftpb.Message) bool { return m.GetTo() == uint64(r.cfg.ID) }
		r.outbox = append(r.outbox, slices.DeleteFunc(slices.Clone(m.GetResponses()), own)...)
		m.Responses = slices.DeleteFunc(m.GetResponses(), func(m *raftpb.Message) bool { return !own(m) })
	}
	switch {
	case r.must:
		r.waiting = append(r.waiting, m.GetResponses()...)
	case r.saving:
		r.saved = append(r.saved, m.GetResponses()...)
	default:
		return r.deliver(m.GetResponses())
	}
	return nil
}

// deliver takes responses whose condition is met: to raft those for itself, the others to the next output.
func (r *Replica) deliver(msgs []*raftpb.Message) error {
	r.yield(msgs)
	for _, m := range msgs {
		if m.GetTo() != uint64(r.cfg.ID) {
			r.outbox = append(r.outbox, m)
		} else if err := r.rn.Step(m); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) {
			return err
		}
	}
	return nil
}
