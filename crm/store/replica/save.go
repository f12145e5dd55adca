package replica

import (
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/membership"
)

// Save is everything that one replica wants on stable storage, as one value: the storage writes it in one
// transaction, all of it or nothing, and the owner then calls [Replica.Saved]. The zero fields of a Save
// change nothing. A Save owns nothing: its entries and messages are shared with raft and must not be
// changed by anybody.
type Save struct {
	// HardState is the term, the vote and the commit index; nil when they are as in the last Save.
	HardState *raftpb.HardState
	// Entries are to be appended in order. Stored entries with an index at or above that of the first are
	// replaced.
	Entries []*raftpb.Entry
	// Snapshot, when not nil, is to be stored with its data before the transaction that names it. With
	// Install set it came from the leader: it replaces the whole log, and the applied index and
	// configuration become those of the snapshot. Without, it was made here from applied entries.
	Snapshot *raftpb.Snapshot
	Install  bool
	// Overrule, together with Install, says that the log is that of a history which the others have given up: of what was stored only the
	// term and the vote still hold.
	Overrule bool
	// CompactTo, when above zero, says that entries up to and including this index are no longer
	// needed. It never exceeds the index of the newest snapshot.
	CompactTo uint64
	// Applied is the index of the last entry given out for applying, and ConfState the configuration as of
	// exactly that index; the two are stored together because a configuration that is older or newer than
	// the applied index makes raft apply a change twice or not at all. Applied is 0 and ConfState nil when
	// unchanged.
	Applied   uint64
	ConfState *raftpb.ConfState
	// Peers replaces the stored list of what peers have shown, when not nil. Sorted by raft id.
	Peers []PeerMark
	// Doubted, when not nil, says whether the log is known to lack what it had once; see Config.Doubted.
	Doubted *bool
}

// PeerMark is the most that a peer has shown of its own stable storage.
type PeerMark struct {
	ID membership.RaftID
	// Term and Index: it had stored this term, and in this term a log up to this index.
	Term, Index uint64
	// Floor: it had stored the log up to this index and all of that was committed, so it can never have less.
	Floor uint64
}

// takeSave completes the queue and hands it out.
func (r *Replica) takeSave() *Save {
	s := r.queue
	r.queue, r.must = Save{}, false
	r.saved, r.waiting = r.waiting, nil
	r.saving = true
	if s.Install {
		r.install = s.Snapshot
	} else if r.applied > r.savedApply || r.confChanged {
		s.Applied, s.ConfState = r.applied, r.conf
		r.savedApply, r.confChanged = r.applied, false
	}
	if r.marked {
		s.Peers, r.marked = r.markList(), false
	}
	r.pending.term, r.pending.last = r.queued.term, r.queued.last
	return &s
}

// Saved says that the save under way is durable. Calling it without one is an error of the owner.
func (r *Replica) Saved(now membership.Instant) error {
	return r.guard("saved", func() error {
		r.advance(now)
		if !r.saving {
			return errors.New("replica: no save is under way")
		}
		r.saving = false
		r.durable = r.pending
		r.lastSave = r.now.Sub(r.saveBegan)
		msgs := r.saved
		r.saved = nil
		switch r.surviving {
		case surviveSaved:
			return r.survived()
		case surviveAsked:
			return nil // the answers are dropped: they belong to the configuration that Survive ends
		}
		if r.trust.barring {
			return r.barred()
		}
		if r.trust.replacing {
			r.trust.replaced = true
			return nil
		}
		if s := r.install; s != nil {
			r.install = nil
			m := s.GetMetadata()
			r.restore = s
			r.applied, r.savedApply, r.conf = m.GetIndex(), m.GetIndex(), m.GetConfState()
			r.snapIndex, r.snapBytes, r.snapReplay, r.snapAsked, r.snapWanted = m.GetIndex(), 0, 0, 0, false
		}
		if err := r.deliver(msgs); err != nil {
			return err
		}
		r.refresh()
		return nil
	})
}

// SnapshotTaken gives the encoded state machine as of the index of TakeSnapshot; nil data says that it could not be
// encoded, and it is asked for again with a later index. An answer that has been overtaken by a snapshot of the leader is ignored.
func (r *Replica) SnapshotTaken(now membership.Instant, index uint64, data []byte) {
	_ = r.guard("snapshot taken", func() error {
		r.advance(now)
		if r.snapAsked == 0 || index != r.snapAsked {
			return nil
		}
		r.snapAsked = 0
		if data == nil || r.queue.Snapshot != nil || r.install != nil || index <= r.snapIndex {
			return nil
		}
		r.queue.Snapshot = &raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{
			Index: new(index), Term: new(r.snapTerm), ConfState: r.snapConf,
		}}
		if index > r.cfg.KeepEntries {
			r.queue.CompactTo = index - r.cfg.KeepEntries
		}
		r.snapIndex, r.snapBytes, r.snapReplay, r.snapWanted = index, 0, 0, false
		r.must = true
		return nil
	})
}
