package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/membership"
)

// RequestID names a proposal or a read. The owner makes it unique in the whole cluster and for all time, for
// instance from its incarnation and a counter. Zero is no request.
type RequestID struct{ Hi, Lo uint64 }

// Reasons of a Drop, beside ErrNoLeader and ErrBusy.
var (
	ErrLeaderChanged  = errors.New("the leader has changed")
	ErrRequestTimeout = errors.New("no answer in time")
)

type request struct {
	id    RequestID
	data  []byte // envelope; nil once it was handed to raft
	at    membership.Instant
	index uint64 // of a read: to be reached by applying; 0 until known
	batch uint64 // of a read
	sent  bool
}

// envelope: version 1, request id 16, data. readContext: raft id 8, incarnation 8, batch 8.
const (
	envelopeVersion = 1
	envelopeLen     = 1 + 16
	readContextLen  = 24
)

func seal(id RequestID, data []byte) []byte {
	b := make([]byte, envelopeLen, envelopeLen+len(data))
	b[0] = envelopeVersion
	binary.BigEndian.PutUint64(b[1:], id.Hi)
	binary.BigEndian.PutUint64(b[9:], id.Lo)
	return append(b, data...)
}

func unseal(b []byte) (RequestID, []byte, error) {
	if len(b) < envelopeLen {
		return RequestID{}, nil, fmt.Errorf("entry has %d bytes, fewer than its header of %d", len(b), envelopeLen)
	}
	if b[0] != envelopeVersion {
		return RequestID{}, nil, fmt.Errorf("entry has the header version %d, known is %d", b[0], envelopeVersion)
	}
	return RequestID{Hi: binary.BigEndian.Uint64(b[1:]), Lo: binary.BigEndian.Uint64(b[9:])}, b[envelopeLen:], nil
}

// Propose hands data to the leader, over the network if that is another node, to be committed. It comes back in Committed
// with Own set, or in Dropped. Proposals between two Readys travel as one batch, on the leader with others that come while one is on its way.
func (r *Replica) Propose(now membership.Instant, id RequestID, data []byte) error {
	return r.guard("propose", func() error {
		r.advance(now)
		switch {
		case id == RequestID{}:
			return errors.New("propose: request id is zero")
		case len(data) > r.cfg.MaxProposalBytes:
			return fmt.Errorf("%w: %d bytes, limit is %d", ErrTooLarge, len(data), r.cfg.MaxProposalBytes)
		case r.byID[id] != nil:
			return ErrDuplicate
		case r.role.Leader == 0:
			return ErrNoLeader
		case len(r.proposals) >= r.cfg.MaxPending:
			return ErrBusy
		}
		q := &request{id: id, data: seal(id, data), at: r.now}
		r.proposals = append(r.proposals, q)
		r.byID[id] = q
		return nil
	})
}

// Read asks for a linearizable read: when the id comes back in Reads, the state machine holds at least all that was committed
// when Read was called. Or it comes back in Dropped.
func (r *Replica) Read(now membership.Instant, id RequestID) error {
	return r.guard("read", func() error {
		r.advance(now)
		switch {
		case id == RequestID{}:
			return errors.New("read: request id is zero")
		case r.readIDs[id]:
			return ErrDuplicate
		case r.role.Leader == 0:
			return ErrNoLeader
		case len(r.reads) >= r.cfg.MaxPending:
			return ErrBusy
		}
		r.reads = append(r.reads, &request{id: id, at: r.now})
		r.readIDs[id] = true
		return nil
	})
}

// gatherTime bounds how long a proposal waits for others on the leader: not longer than a write takes by itself.
const gatherTime = 2 * time.Millisecond

// gathers reports whether proposals wait for more of them, and until when. On the leader they do while others are on their way, or
// its disk is busy: what comes up meanwhile goes to the followers in one message and to every disk in one save. Alone, each would
// cost every node a message, a save and an answer of its own, and with that the time of those behind it.
func (r *Replica) gathers() (until membership.Instant, wait bool) {
	first := len(r.proposals)
	for first > 0 && !r.proposals[first-1].sent {
		first--
	}
	if r.role.State != Leader || first == len(r.proposals) || first == 0 && !r.saving {
		return 0, false
	}
	until = r.proposals[first].at.Add(gatherTime)
	return until, r.now < until
}

// flush hands waiting proposals and reads to raft, as few batches; all of them, or without proposals that gather.
func (r *Replica) flush(all bool) {
	_, wait := r.gathers()
	for from := 0; from < len(r.proposals) && (all || !wait); {
		if r.proposals[from].sent {
			from++
			continue
		}
		m := &raftpb.Message{Type: raftpb.MsgProp.Enum(), From: new(uint64(r.cfg.ID))}
		to, size := from, 0
		for ; to < len(r.proposals) && to-from < batchEntries; to++ {
			if q := r.proposals[to]; to > from && size+len(q.data) > int(r.cfg.MaxMessageBytes) {
				break
			} else {
				size += len(q.data)
				m.Entries = append(m.Entries, &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Data: q.data})
				q.sent, q.data = true, nil
			}
		}
		if err := r.rn.Step(m); err != nil {
			reason := ErrBusy
			if r.role.Leader == 0 {
				reason = ErrNoLeader
			}
			dropped := r.proposals[from:to]
			for _, q := range dropped {
				r.drops = append(r.drops, Drop{Request: q.id, Reason: reason})
				delete(r.byID, q.id)
			}
			r.proposals = slices.Concat(r.proposals[:from], r.proposals[to:])
			continue
		}
		from = to
	}
	sent := false
	for _, q := range r.reads {
		if !q.sent && r.mayRead() {
			if !sent {
				sent = true
				r.readBatch++
			}
			q.sent, q.batch = true, r.readBatch
		}
	}
	if sent {
		r.rn.ReadIndex(r.readContext())
	}
}

// mayRead reports whether reads can be handed to raft. A new leader does not know yet how far the log is committed. Raft
// waits for that itself, but not where this is the only voter.
func (r *Replica) mayRead() bool { return r.role.State != Leader || r.role.Acting }

// maxEarlyReads bounds the reads of other members that wait for that: some for each. Beyond it they are as if lost.
const maxEarlyReads = 1024

// earlyReads hands them to raft when it is time. Their senders ask again when another member leads.
func (r *Replica) earlyReads() {
	if !r.mayRead() {
		return
	}
	for _, m := range r.early {
		if r.role.State == Leader {
			_ = r.rn.Step(m) // a leader refuses no read
		}
	}
	r.early = nil
}

func (r *Replica) readContext() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, readContextLen), uint64(r.cfg.ID))
	b = binary.BigEndian.AppendUint64(b, uint64(r.cfg.Incarnation))
	return binary.BigEndian.AppendUint64(b, r.readBatch)
}

func (r *Replica) readState(s raft.ReadState) {
	if len(s.RequestCtx) != readContextLen || !bytes.Equal(s.RequestCtx[:16], r.readContext()[:16]) {
		return // of another run of this process
	}
	batch := binary.BigEndian.Uint64(s.RequestCtx[16:])
	for _, q := range r.reads {
		if q.sent && q.batch == batch {
			q.index = max(s.Index, 1)
		}
	}
}

// leaderChanged drops what was under way with the last leader: it may be in the log, so whoever asked must not be told that it was not taken.
// What was not yet handed to it goes to the next one, if there is one.
func (r *Replica) leaderChanged() {
	r.dropRequests(func(q *request) bool { return q.sent }, ErrLeaderChanged)
	if r.role.Leader == 0 {
		r.dropRequests(func(*request) bool { return true }, ErrNoLeader)
	}
}

func (r *Replica) expire() {
	timeout := r.requestTimeout()
	r.dropRequests(func(q *request) bool { return r.now.Sub(q.at) >= timeout }, ErrRequestTimeout)
}

func (r *Replica) dropRequests(which func(*request) bool, reason error) {
	if len(r.proposals) == 0 && len(r.reads) == 0 {
		return
	}
	r.proposals = slices.DeleteFunc(r.proposals, func(q *request) bool {
		if !which(q) {
			return false
		}
		r.drops = append(r.drops, Drop{Request: q.id, Reason: reason})
		delete(r.byID, q.id)
		return true
	})
	r.reads = slices.DeleteFunc(r.reads, func(q *request) bool {
		if !which(q) || q.index != 0 && reason != ErrRequestTimeout {
			return false // its index is known; it needs no leader any more
		}
		r.drops = append(r.drops, Drop{Request: q.id, Read: true, Reason: reason})
		delete(r.readIDs, q.id)
		return true
	})
}
