package replica

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/membership"
)

// Errors that callers test for.
var (
	// ErrNoLeader: no leader is known, so the request was not taken. Ask again after the next change of Role.
	ErrNoLeader = errors.New("no leader is known")
	// ErrNotLeader: only the leader does this.
	ErrNotLeader = errors.New("this node is not the leader")
	// ErrBusy: too many requests wait already.
	ErrBusy = errors.New("too many requests are waiting")
	// ErrTooLarge: the proposal is above Config.MaxProposalBytes.
	ErrTooLarge = errors.New("proposal is too large")
	// ErrDuplicate: a request with this id is waiting already.
	ErrDuplicate = errors.New("a request with this id is waiting already")
	// ErrConfChangePending: a change of the configuration is not finished yet.
	ErrConfChangePending = errors.New("another change of the members is under way")
	// ErrRetired: this raft id must never vote again.
	ErrRetired = errors.New("this raft id is retired: the node must join again with an empty folder")
	// ErrPeerRefused: the sender has shown less than it had before; see ObservePeer.
	ErrPeerRefused = errors.New("message of a refused peer")
	// ErrMessage is wrapped by the errors about messages that no correct peer sends.
	ErrMessage = errors.New("invalid raft message")
)

// Voter is a reachable voter in LeaderLost.
type Voter struct {
	ID      membership.RaftID
	Applied uint64 // the applied index that it has last shown
}

// Founding gives the first save of a node that founds a cluster: the only voter, with this encoded state at index 1.
func Founding(id membership.RaftID, state []byte) *Save {
	return &Save{
		HardState: &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))},
		Snapshot: &raftpb.Snapshot{Data: state, Metadata: &raftpb.SnapshotMetadata{
			Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: []uint64{uint64(id)}},
		}},
		Install: true,
	}
}

const (
	maxNotes     = 64
	maxAttempts  = 8           // campaigns after one LeaderLost; then raft's own timeout takes over
	maxMarks     = 1024        // peers remembered; members come first
	maxGap       = time.Second // between two campaigns of one candidate, beyond what its pace asks for
	batchEntries = 1024
	maxApplied   = 4 << 20 // bytes of entries that one Output gives to be applied
)

// Replica drives one raft replica. Make it with New.
type Replica struct {
	cfg Config
	rn  *raft.RawNode
	err error

	now      membership.Instant
	lastTick membership.Instant // time up to which ticks were given
	started  bool
	silent   int // ticks since the leader was heard or the role changed; never fewer than raft counts
	beat     int // ticks since the last heartbeat as leader
	deadline membership.Instant

	campaignAt  membership.Instant // 0: no turn is planned
	campaignGap time.Duration
	rank        int // how many reachable voters have their turn before this one
	attempts    int
	ballot      ballot

	pace      Pace
	saveBegan membership.Instant // of the save under way
	lastSave  time.Duration      // how long the newest save took

	queue   Save              // to be saved next
	must    bool              // the queue must not wait for a reason to be saved
	waiting []*raftpb.Message // to be delivered when the queue is saved
	saving  bool
	saved   []*raftpb.Message // to be delivered when the save under way is done
	install *raftpb.Snapshot  // in the save under way
	outbox  []*raftpb.Message
	early   []*raftpb.Message // reads of other members that wait for mayRead
	restore *raftpb.Snapshot

	durable struct{ term, last uint64 } // what is known to be saved
	pending struct{ term, last uint64 } // the same once the save under way is done
	queued  struct{ term, vote, last uint64 }

	applied     uint64
	conf        *raftpb.ConfState
	confChanged bool
	confAhead   []uint64 // changes of the voters that are in the log and not applied, rising
	savedApply  uint64
	replay      uint64 // next stored entry to be given out again, up to replayTo
	replayTo    uint64
	replayConf  *raftpb.ConfState // as of the entry before replay

	snapIndex  uint64        // newest stored snapshot
	snapBytes  uint64        // data applied since
	snapReplay time.Duration // that it would take to apply it again
	snapAsked  uint64        // TakeSnapshot that waits for SnapshotTaken
	snapTerm   uint64
	snapConf   *raftpb.ConfState
	snapWanted bool // a peer needs a newer one

	proposals []*request
	byID      map[RequestID]*request
	reads     []*request
	readIDs   map[RequestID]bool
	readBatch uint64
	drops     []Drop

	role     Role
	roleSent Role
	first    bool // role was never given out
	acting   uint64

	surviving survival
	trust     trust

	marks    map[membership.RaftID]PeerMark
	marked   bool // since markedAt there are newer ones than those that were saved
	markedAt membership.Instant
	refused  map[membership.RaftID]*StalePeerError
	notes    []string
}

// New starts a replica on its storage. The owner has restored the state machine from the newest stored snapshot; the
// first outputs bring the stored entries which were applied after it. A storage with no snapshot and no
// configuration is that of a node that joins: it waits for the leader's snapshot.
func New(cfg Config) (*Replica, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	if cfg.Retired {
		return nil, ErrRetired
	}
	r := &Replica{
		cfg: cfg, byID: map[RequestID]*request{}, readIDs: map[RequestID]bool{}, first: true,
		marks: map[membership.RaftID]PeerMark{}, refused: map[membership.RaftID]*StalePeerError{},
	}
	hs, cs, err := cfg.Storage.InitialState()
	if err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	if r.applied, err = cfg.Storage.Applied(); err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	last, err := cfg.Storage.LastIndex()
	if err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	snap, err := cfg.Storage.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	marks, err := cfg.Storage.PeerMarks()
	if err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	for _, m := range marks {
		r.marks[m.ID] = m
	}
	r.snapIndex = snap.GetMetadata().GetIndex()
	if r.snapIndex > r.applied || r.applied > hs.GetCommit() || hs.GetCommit() > last {
		return nil, fmt.Errorf("replica: storage has snapshot %d, applied %d, commit %d, last index %d; they must rise", r.snapIndex, r.applied, hs.GetCommit(), last)
	}
	if r.snapIndex > 0 && len(cs.GetVoters()) == 0 {
		return nil, errors.New("replica: storage has a snapshot and no voters")
	}
	r.conf, r.savedApply = cs, r.applied
	r.replay, r.replayTo, r.replayConf = r.snapIndex+1, r.applied, snap.GetMetadata().GetConfState()
	r.durable.term, r.durable.last = hs.GetTerm(), last
	r.pending = r.durable
	r.ballot.term = hs.GetTerm()
	r.queued.term, r.queued.vote, r.queued.last = hs.GetTerm(), hs.GetVote(), last
	for next := r.applied + 1; next <= last; {
		ents, err := cfg.Storage.Entries(next, last+1, maxApplied)
		if err != nil {
			return nil, fmt.Errorf("replica: entry %d: %w", next, err)
		}
		r.ahead(ents)
		next += uint64(len(ents))
	}
	err = r.guard("start", r.startRaft)
	if err != nil {
		return nil, err
	}
	r.initTrust()
	r.refresh()
	return r, nil
}

// startRaft starts raft on the storage.
func (r *Replica) startRaft() (err error) {
	cfg := &r.cfg
	reads := raft.ReadOnlySafe
	if mutant.LeaseReads {
		reads = raft.ReadOnlyLeaseBased
	}
	r.rn, err = raft.NewRawNode(&raft.Config{
		ID: uint64(cfg.ID), ElectionTick: cfg.ElectionTicks, HeartbeatTick: cfg.HeartbeatTicks,
		Storage: raftStorage{r}, Applied: r.applied, AsyncStorageWrites: true,
		MaxSizePerMsg: cfg.MaxMessageBytes, MaxCommittedSizePerReady: maxApplied,
		MaxUncommittedEntriesSize: cfg.MaxUncommittedBytes,
		MaxInflightMsgs:           cfg.MaxInflightMessages, MaxInflightBytes: cfg.MaxInflightBytes,
		CheckQuorum: true, PreVote: true, ReadOnlyOption: reads, StepDownOnRemoval: true,
		Logger: noteLogger{r},
	})
	return err
}

// guard runs a part of raft and makes a panic in it (storage errors are panics there) final.
func (r *Replica) guard(what string, f func() error) (err error) {
	if r.err != nil {
		return r.err
	}
	defer func() {
		if p := recover(); p != nil {
			if cause, ok := p.(error); ok {
				err = fmt.Errorf("replica: %s: %w", what, cause)
			} else {
				err = fmt.Errorf("replica: %s: %v", what, p)
			}
			r.err = err
		}
	}()
	return f()
}

// Tick says that time has passed. It matters from NextTick on and may be called at any time.
func (r *Replica) Tick(now membership.Instant) {
	_ = r.guard("tick", func() error {
		r.advance(now)
		if r.campaignAt != 0 && r.now >= r.campaignAt {
			r.turn()
		}
		r.expire()
		if r.marked && !r.saving && r.now >= r.markedAt.Add(markTime) {
			r.must = true
		}
		return nil
	})
}

// advance gives raft the ticks up to now. Time in which this process was stopped or starved does not count, since it could
// hear nobody then. That is all time from one tick after the deadline that NextTick gave.
func (r *Replica) advance(now membership.Instant) {
	if !r.started {
		r.started, r.now, r.lastTick = true, now, now
		r.trust.until = now.Add(r.cfg.SettleTime)
		r.refresh()
		return
	}
	if now <= r.now {
		return
	}
	r.now = now
	tick := r.cfg.TickInterval
	if late := now.Sub(r.deadline) - tick; r.deadline != 0 && late > 0 {
		r.lastTick = r.lastTick.Add(late)
	}
	for n := int(now.Sub(r.lastTick) / tick); n > 0; n-- {
		r.lastTick = r.lastTick.Add(tick)
		r.silent++
		r.beat++
		if _, open := r.ballotEnd(); r.Sound() && !open {
			r.rn.Tick() // else it would stand for election
		}
		if r.role.State == Leader && r.beat >= r.cfg.HeartbeatTicks {
			r.beat = 0
		}
		r.refresh()
	}
	r.setDeadline()
}

func (r *Replica) setDeadline() {
	n := r.cfg.ElectionTicks - r.silent
	if r.role.State == Leader {
		n = r.cfg.HeartbeatTicks - r.beat
	}
	r.deadline = r.lastTick.Add(time.Duration(max(n, 1)) * r.cfg.TickInterval)
}

// NextTick gives the earliest instant at which Tick matters, if no other input comes before; false before the
// first input that has a time.
func (r *Replica) NextTick() (membership.Instant, bool) {
	if !r.started || r.err != nil {
		return 0, false
	}
	next := r.deadline
	if r.campaignAt != 0 {
		next = min(next, r.campaignAt)
	}
	if len(r.proposals) > 0 {
		next = min(next, r.proposals[0].at.Add(r.requestTimeout()))
		if until, wait := r.gathers(); wait {
			next = min(next, until)
		}
	}
	if len(r.reads) > 0 {
		next = min(next, r.reads[0].at.Add(r.requestTimeout()))
	}
	if r.Surviving() {
		return next, true // nobody is asked any more, and the save comes first
	}
	if t := &r.trust; t.standing == asking || t.standing == doubted || r.borrows() {
		next = min(next, t.askAt)
	}
	if t := &r.trust; t.standing == asking || t.brief {
		next = min(next, t.until)
	}
	if r.marked && !r.saving && !r.must {
		next = min(next, r.markedAt.Add(markTime))
	}
	return next, true
}

// Replay tells how long it would take after a restart to apply what was given out last: the start of a node must not depend on how
// large the state was that its log has changed.
func (r *Replica) Replay(d time.Duration) { r.snapReplay += d }

// Applied gives the index of the last entry that was given out for applying.
func (r *Replica) Applied() uint64 { return r.applied }

// Committed gives the index of the last entry that is known to be committed.
func (r *Replica) Committed() uint64 { return max(r.rn.BasicStatus().GetCommit(), r.applied) }

// Err gives the error that ended the replica, nil while it works.
func (r *Replica) Err() error { return r.err }
