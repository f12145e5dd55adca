package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// recoveryState says how far a replica can rely on its own storage. A disk that came back from an older copy does not know what it has
// confirmed and whom it has voted for; only the others can tell.
//
// A process that has just started takes no part in raft. It asks the others what they have seen of it. When nobody has seen more than
// it has, it goes on: once all other voters have answered, or an acting leader, or one that was in touch with it until just now, or when Config.SettleTime has passed, because a dead
// voter must not keep a healthy majority from working. When somebody has, or Config.Doubted says that the log is a copy, it waits
// until it knows what it must not miss: from a leader whose majority does without it, or from so many voters that every entry that it can have
// helped to commit is in the log of one of them. Then it gives up its vote of every term that any of them has seen, and votes only for a log
// that has all of that, until its own log has it.
//
// What remains is the copy of a whole machine that is older than anything that the others know, while all who know more are down: nobody
// can tell it from the newest state.
type recoveryState uint8

const (
	asking    recoveryState = iota // just started
	doubted                        // its storage is an older copy, and it does not know yet what it has lost
	behind                         // it knows, and does not have it yet
	overruled                      // the others have gone on without what it has; see ErrOverruled
	sound
)

// position is the end of a log: raft's order of logs is by term, then by index.
type position struct{ term, index uint64 }

func (p position) less(q position) bool {
	return p.term < q.term || p.term == q.term && p.index < q.index
}

// witness is the newest answer of another member.
type witness struct {
	term  uint64 // the newest that it has seen
	end   position
	worth byte
	confs []*raftpb.ConfState // see storedConfs
}

func (w witness) leads() bool { return w.worth == leadsActing || w.worth == leadsMajority }

// What an answer is worth.
const (
	plainWord     = 0
	leadsActing   = 1
	leadsMajority = 2 // and a majority answers it without the one who asks
	oldCopy       = 3 // it does not know itself what it has lost
	companion     = 4 // it was in touch with the asker until just now, so that it knows what that one has stored
)

// touchTime is how long ago raft's last message from a member may be for that: shorter than anybody needs to restore a disk.
const touchTime = 10 * time.Second

// MsgStanding is the type of the messages by which replicas tell each other what they have seen; it is none of raft's own. A replica that
// does not know it refuses it, and so is silent. Term is the sender's newest, Index and LogTerm are the end of its log,
// Reject says that the receiver has lost something, Context is the kind (1 byte), the incarnation of the process that asked (8), and in an answer what
// it is worth (1). The entries of an answer are configurations; see storedConfs.
const MsgStanding = raftpb.MessageType(100)

const (
	kindQuestion = 1
	kindAnswer   = 2
	kindBorrow   = 3 // see borrow
	kindWaive    = 4 // see Waive; in place of the incarnation it has a raft id
	askAgain     = 200 * time.Millisecond
)

// trust is what a replica knows of its own storage.
type trust struct {
	standing  recoveryState
	until     membership.Instant // when a process that was asking goes on
	askAt     membership.Instant
	heard     map[membership.RaftID]witness
	debt      position                                 // what it must not miss
	lender    membership.RaftID                        // a member that has it; 0 = none
	waived    []membership.RaftID                      // see Waive
	brief     bool                                     // that is so only until the time when a process that was asking goes on
	unsealed  bool                                     // the storage knows of the doubt
	barring   bool                                     // the save under way gives up votes
	replacing bool                                     // a save that replaces the log waits or is under way
	replaced  bool                                     // it is done
	touched   map[membership.RaftID]membership.Instant // when the newest message of raft came from a member
	led       bool                                     // a leader was known since the start: what was decided then counts
}

func (r *Replica) initTrust() {
	r.trust.heard, r.trust.touched = map[membership.RaftID]witness{}, map[membership.RaftID]membership.Instant{}
	r.trust.unsealed = r.cfg.Doubted
	switch {
	case mutant.WipedVotes, len(r.electorate()) == 0 && (!r.cfg.Doubted || r.replay > r.replayTo):
		r.trust.standing = sound // nobody can know better; a new member has nothing to lose
	case r.cfg.Doubted:
		r.trust.standing = doubted
	}
}

// Sound reports whether this replica takes part in votes; otherwise Missing says why not.
func (r *Replica) Sound() bool { return r.trust.standing == sound }

// Missing says what this replica waits for before it votes: it is an older copy of itself, and these members have not said yet what
// it must not miss. Older is false while it has only just started.
func (r *Replica) Missing() (older bool, silent []membership.RaftID) {
	if r.trust.standing == sound {
		return false, nil
	}
	if r.trust.standing == behind {
		return true, nil
	}
	for _, id := range r.witnesses() {
		if _, ok := r.trust.heard[id]; !ok && !slices.Contains(r.trust.waived, id) {
			silent = append(silent, id)
		}
	}
	return r.trust.standing != asking, silent
}

// electorate are the members whose word counts: the other voters, or, for the only voter, the learners, of which one may vote by now.
func (r *Replica) electorate() []membership.RaftID {
	self := func(id membership.RaftID) bool { return id == r.cfg.ID }
	list := slices.DeleteFunc(raftIDs(slices.Concat(r.conf.GetVoters(), r.conf.GetVotersOutgoing())), self)
	if len(list) == 0 {
		list = slices.DeleteFunc(raftIDs(members(r.conf)), self)
	}
	if len(list) == 0 && r.cfg.Doubted && r.cfg.Fellows != nil {
		list = slices.DeleteFunc(r.cfg.Fellows(), self)
	}
	return list
}

// end gives the end of the stored log; false while it cannot be read, because a save is just being written.
func (r *Replica) end() (position, bool) {
	last, err := r.cfg.Storage.LastIndex()
	if err != nil {
		return position{}, false
	}
	term, err := r.cfg.Storage.Term(last)
	return position{term, last}, err == nil
}

// tellStanding sends a question or an answer.
func (r *Replica) tellStanding(to membership.RaftID, kind byte, run uint64, lost bool) {
	end, ok := r.end()
	if !ok {
		return // it is asked again
	}
	context := append(binary.BigEndian.AppendUint64([]byte{kind}, run), r.worth(to))
	m := &raftpb.Message{Type: MsgStanding.Enum(), From: new(uint64(r.cfg.ID)), To: new(uint64(to)), Term: new(r.durable.term),
		Index: new(end.index), LogTerm: new(end.term), Reject: new(lost), Context: context}
	if kind == kindAnswer {
		m.Entries = r.storedConfs(end.index)
	}
	r.outbox = append(r.outbox, m)
}

// worth says what the word of this replica is worth to the one who asks.
func (r *Replica) worth(asks membership.RaftID) byte {
	if t := &r.trust; t.standing == doubted || t.standing == behind && !t.brief {
		return oldCopy
	}
	if !r.role.Acting {
		if at, ok := r.trust.touched[asks]; ok && r.now < at.Add(touchTime) {
			return companion
		}
		return plainWord
	}
	active := 0
	progress := r.rn.Status().Progress
	for _, id := range r.conf.GetVoters() {
		if pr := progress[id]; id == uint64(r.cfg.ID) || pr.RecentActive && id != uint64(asks) {
			active++
		}
	}
	if active >= quorum.Needed(len(r.conf.GetVoters())) && len(r.conf.GetVotersOutgoing()) == 0 {
		return leadsMajority
	}
	return leadsActing
}

// ask asks all who count, when it is time.
func (r *Replica) ask() {
	t := &r.trust
	if t.standing != asking && t.standing != doubted || r.now < t.askAt || !r.started {
		return
	}
	t.askAt = r.now.Add(askAgain)
	list := r.witnesses()
	for id := range t.heard {
		if !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	slices.Sort(list)
	for _, id := range list {
		r.tellStanding(id, kindQuestion, uint64(r.cfg.Incarnation), false)
	}
}

// stepStanding takes a question or an answer.
func (r *Replica) stepStanding(m *raftpb.Message) {
	from := membership.RaftID(m.GetFrom())
	context := m.GetContext()
	if len(context) != 10 {
		return
	}
	delete(r.refused, from) // it knows that it has to be careful
	run := binary.BigEndian.Uint64(context[1:])
	if context[0] == kindBorrow {
		r.lend(m)
		return
	}
	if context[0] == kindWaive {
		r.waive(membership.RaftID(run))
		return
	}
	if context[0] == kindQuestion {
		lost := r.hasLost(from, m.GetTerm(), m.GetIndex())
		if r.role.State == Leader {
			if match := r.rn.Status().Progress[uint64(from)].Match; match > m.GetIndex() {
				lost = true
				if !r.forgetProgress(from) {
					return // it asks again
				}
			}
		}
		r.tellStanding(from, kindAnswer, run, lost)
		return
	}
	t := &r.trust
	if m.GetReject() {
		r.Dismissed()
	}
	switch {
	case run != uint64(r.cfg.Incarnation): // it was not asked
		if !m.GetReject() {
			return
		}
		if t.standing == sound {
			r.tellStanding(from, kindAnswer, 0, false) // what it knows was overruled
		} else {
			r.tellStanding(from, kindQuestion, uint64(r.cfg.Incarnation), false)
		}
	case t.standing == asking || t.standing == doubted:
		t.heard[from] = witness{term: m.GetTerm(), end: position{m.GetLogTerm(), m.GetIndex()}, worth: context[9], confs: confsOf(m)}
	}
}

// Dismissed takes the word of a member that has gone on without this replica. A process that has known no leader since it started then stands like one
// with an older copy: with others that the cluster has removed as well it would be a majority of what they have stored.
func (r *Replica) Dismissed() {
	if t := &r.trust; t.standing == asking || (t.standing == sound || t.brief) && !t.led {
		t.standing, t.askAt = doubted, 0
	}
}

// settle looks whether this replica can go on. It gives the save by which it gives up its votes; nil = there is none.
func (r *Replica) settle() (*Save, error) {
	t := &r.trust
	switch t.standing {
	case asking:
		if r.vouched() {
			r.prefer()
		}
	case doubted:
		if r.cfg.Doubted && !t.led && len(r.electorate()) == 0 {
			r.proven() // the entries that were applied again name nobody either
		} else if !r.saving && r.informed() {
			return r.barVotes()
		}
	case behind:
		if r.caughtUp() {
			r.proven()
		}
		r.borrow()
	}
	return nil, nil
}

// unsettled reports whether ask or settle has something to do.
func (r *Replica) unsettled() bool {
	t := &r.trust
	switch {
	case t.standing == sound || !r.started:
		return false
	case t.standing == asking:
		return r.now >= t.askAt || r.vouched()
	case t.standing == doubted:
		return r.now >= t.askAt || !r.saving && r.informed()
	case t.standing == behind:
		return r.caughtUp() || r.borrows() && r.now >= t.askAt
	}
	return false
}

// vouched reports whether a process that has just started can go on.
func (r *Replica) vouched() bool {
	for _, w := range r.trust.heard {
		if w.leads() || w.worth == companion {
			return true
		}
	}
	_, silent := r.Missing()
	return len(silent) == 0 || r.started && r.now >= r.trust.until
}

// prefer lets a process go on that nobody says anything against. Where there is no leader it still votes for nobody who has less than the
// others have shown, as long as SettleTime lasts: who knew that it had more may have forgotten it in the same power cut.
func (r *Replica) prefer() {
	t := &r.trust
	for _, w := range t.heard {
		if w.leads() {
			r.proven()
			return
		}
		if t.debt.less(w.end) {
			t.debt = w.end
		}
	}
	t.standing, t.brief = behind, true
}

// caughtUp reports whether the log has all again that this replica must not miss.
func (r *Replica) caughtUp() bool {
	if r.trust.brief && r.now >= r.trust.until {
		return true
	}
	end, ok := r.end()
	return ok && !end.less(r.trust.debt)
}

// informed reports whether this replica knows the end of every log in which an entry can be that it has helped to commit.
func (r *Replica) informed() bool {
	for _, w := range r.trust.heard {
		if w.worth == leadsMajority {
			return true
		}
	}
	if !slices.ContainsFunc(r.testimonies(), func(t testimony) bool { return t.good < t.need }) {
		return true
	}
	// Any one member may be the last that has it. What nobody has any more is lost.
	_, silent := r.Missing()
	return len(silent) == 0 && len(r.electorate()) > 0
}

// barVotes gives up the votes of all terms that anybody has seen: this replica may have voted in them.
func (r *Replica) barVotes() (*Save, error) {
	t := &r.trust
	hs, _, err := r.cfg.Storage.InitialState()
	if err != nil {
		return nil, err
	}
	term, vote := hs.GetTerm(), hs.GetVote()
	for _, w := range t.heard {
		if w.term > term {
			term, vote = w.term, 0
		}
		if t.debt.less(w.end) {
			t.debt = w.end
		}
	}
	t.lender = r.lender()
	if vote == 0 {
		vote = uint64(r.cfg.ID)
	}
	// Of what waited to be saved only a snapshot of applied entries remains: nobody was told of anything else.
	s := &Save{HardState: &raftpb.HardState{Term: &term, Vote: &vote, Commit: new(max(hs.GetCommit(), r.applied))}, Doubted: new(true)}
	if !r.queue.Install {
		s.Snapshot, s.CompactTo = r.queue.Snapshot, r.queue.CompactTo
	}
	if r.applied > 0 {
		s.Applied, s.ConfState = r.applied, r.conf
	}
	r.queue, r.must, r.waiting, r.saved = Save{}, false, nil, nil
	r.notAhead(r.durable.last + 1)
	r.savedApply, r.confChanged = r.applied, false
	r.saving, t.barring, t.unsealed = true, true, true
	r.pending.term, r.pending.last = term, r.durable.last
	r.queued.term, r.queued.vote, r.queued.last = term, vote, r.durable.last
	return s, nil
}

// barred starts raft anew on what barVotes wrote.
func (r *Replica) barred() error {
	r.trust.barring, r.trust.standing, r.trust.brief = false, behind, false
	clear(r.trust.heard)
	if err := r.startRaft(); err != nil {
		return err
	}
	r.refresh()
	return nil
}

// proven lets this replica take part in full.
func (r *Replica) proven() {
	t := &r.trust
	t.standing, t.brief, t.debt, t.waived = sound, false, position{}, nil
	clear(t.heard)
	if t.unsealed {
		t.unsealed = false
		r.queue.Doubted, r.must = new(false), true
	}
	if r.campaignAt != 0 {
		r.campaignAt = r.now.Add(r.campaignLag()) // its turn had to wait
	}
}

// passes reports whether a message may be given to raft, or come from it, as this replica stands.
func (r *Replica) passes(m *raftpb.Message, out bool) bool {
	switch t := m.GetType(); {
	case r.trust.standing == sound:
		return true
	case r.trust.standing != behind:
		return false
	case t != raftpb.MsgVote && t != raftpb.MsgPreVote && t != raftpb.MsgTimeoutNow:
		return true
	}
	return !out && m.GetType() != raftpb.MsgTimeoutNow && !(position{m.GetLogTerm(), m.GetIndex()}).less(r.trust.debt)
}

// phantom is a raft id that nobody has. It stands in for a member while forgetProgress works.
const phantom = uint64(1) << 62

// forgetProgress makes this leader find out anew how far the log of a member reaches. Raft holds for certain that a follower never loses
// what it has confirmed, and has no call to take that back; but a member that is added is looked at anew. So the member is taken
// out and added again, here alone and between two inputs. A member that has nothing stands in for it meanwhile: else the others would be
// fewer, and entries count as committed that are not. It returns false while the members are being changed.
func (r *Replica) forgetProgress(id membership.RaftID) bool {
	if len(r.conf.GetVotersOutgoing()) > 0 {
		return false
	}
	change := func(changes ...*raftpb.ConfChangeSingle) {
		r.rn.ApplyConfChange(&raftpb.ConfChangeV2{Transition: raftpb.ConfChangeTransitionJointExplicit.Enum(), Changes: changes})
	}
	one := func(t raftpb.ConfChangeType, id uint64) *raftpb.ConfChangeSingle {
		return &raftpb.ConfChangeSingle{Type: t.Enum(), NodeId: &id}
	}
	leave := func() { r.rn.ApplyConfChange(&raftpb.ConfChangeV2{}) }
	member := uint64(id)
	if slices.Contains(r.conf.GetVoters(), member) {
		change(one(raftpb.ConfChangeRemoveNode, member), one(raftpb.ConfChangeAddNode, phantom))
		leave()
		change(one(raftpb.ConfChangeRemoveNode, phantom), one(raftpb.ConfChangeAddNode, member))
		leave()
	} else if slices.Contains(r.conf.GetLearners(), member) {
		change(one(raftpb.ConfChangeRemoveNode, member))
		leave()
		change(one(raftpb.ConfChangeAddLearnerNode, member))
		leave()
	}
	return true
}

// lostLog is for a leader that relies on entries which are not here.
func (r *Replica) lostLog() {
	r.trust.standing, r.trust.askAt = doubted, 0
	clear(r.trust.heard)
}
