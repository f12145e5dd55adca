package attribute

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Limits of a Backlog.
const (
	maxWrites = 1024
	maxBytes  = 1 << 20 // of names and values
	// compactFrom is the length from which a write takes the place of the previous one of its attribute, so that an agent
	// which writes in every monitor cannot fill the backlog.
	compactFrom = 256
	// maxBatch bounds the writes of one log entry.
	maxBatch = 64
)

// ErrFull refuses a write for which the backlog has no room.
var ErrFull = fmt.Errorf("too many attribute writes wait for a leader: at most %d, with %d bytes", maxWrites, maxBytes)

var (
	errNoMember = errors.New("this node is no member of the cluster")
	errNewer    = errors.New("the attribute was changed elsewhere meanwhile")
	errFenced   = errors.New("this node was fenced")
	errLeft     = errors.New("this node has left the cluster")
)

// Backlog holds a node's writes to its own attributes from the request until the log has them.
//
// A write normally waits for its commit. If that does not come promptly, the write is accepted: its author is told
// that it succeeded, and View shows it. Writes reach the log in order, one entry at a time. An accepted write is
// dropped if somebody else has changed the attribute meanwhile, or if the node is fenced or leaves.
type Backlog struct {
	cfg    BacklogConfig
	queue  []queued // in order of IDs; the accepted ones come first
	lastID uint64
	single bool // an entry was refused, so writes are proposed one by one to find the cause
	out    BacklogOutput
}

// BacklogConfig describes the node of a Backlog.
type BacklogConfig struct {
	Node, Boot  string
	Incarnation uint64
	// Inherited are the accepted writes that an earlier process of this boot left behind.
	Inherited []Write
}

// queued is a write with what only this process knows of it.
type queued struct {
	Write
	due       time.Duration // when it is accepted unless it was committed
	accepted  bool
	proposed  bool // an entry with it may be in the log
	inherited bool
}

// BacklogOutput is what has happened to writes.
type BacklogOutput struct {
	// Answers has one element for each write that was given to Add.
	Answers []Answer
	// Dropped are accepted writes that will never reach the log.
	Dropped []Answer
	// Changed says that Accepted has changed. It must be stored before Answers are passed on.
	Changed bool
	// Decisive is the index of a state that has a Decisive write which the state before lacked, or 0.
	Decisive uint64
}

// Answer is the outcome of a write.
type Answer struct {
	ID    uint64
	Name  string
	Index uint64 // of a state that has the write; 0 if it was only accepted
	Err   error
}

// NewBacklog makes the backlog of a node process.
func NewBacklog(cfg BacklogConfig) *Backlog {
	const spread = 0x9e3779b97f4a7c15 // puts the numberings of different processes far apart
	b := &Backlog{cfg: cfg, lastID: cfg.Incarnation * spread}
	for _, w := range cfg.Inherited {
		b.queue = append(b.queue, queued{Write: w, accepted: true, proposed: true, inherited: true})
		b.lastID = w.ID + 1<<24 // beyond the writes that the earlier process had proposed and not accepted
	}
	return b
}

// notAfter reports whether id is last or came before it in the same numbering.
func notAfter(id, last uint64) bool { return last != 0 && last-id < 1<<48 }

// Add queues a write and returns its ID. The write is accepted at due unless it was committed before.
func (b *Backlog) Add(w Write, due time.Duration) (uint64, error) {
	size := len(w.Change.Name) + len(w.Change.Value)
	for i := range b.queue {
		size += len(b.queue[i].Change.Name) + len(b.queue[i].Change.Value)
	}
	if len(b.queue) >= maxWrites || size > maxBytes {
		return 0, ErrFull
	}
	b.lastID = max(b.lastID+1, 1)
	w.ID = b.lastID
	b.queue = append(b.queue, queued{Write: w, due: due})
	return w.ID, nil
}

// Empty reports whether no write waits.
func (b *Backlog) Empty() bool { return len(b.queue) == 0 }

// accepted is the number of accepted writes.
func (b *Backlog) accepted() int {
	n := len(b.queue)
	for n > 0 && !b.queue[n-1].accepted {
		n--
	}
	return n
}

// Accepted returns the accepted writes, for BacklogConfig.Inherited of the next process.
func (b *Backlog) Accepted() []Write {
	list := make([]Write, b.accepted())
	for i := range list {
		list[i] = b.queue[i].Write
	}
	return list
}

// Mark returns the ID of the newest accepted write, or 0 if there is none.
func (b *Backlog) Mark() uint64 {
	if n := b.accepted(); n > 0 {
		return b.queue[n-1].ID
	}
	return 0
}

// Holds reports whether a write up to a Mark still waits.
func (b *Backlog) Holds(mark uint64) bool { return len(b.queue) > 0 && notAfter(b.queue[0].ID, mark) }

// HoldsDecisive reports whether a Decisive write waits.
func (b *Backlog) HoldsDecisive() bool {
	return slices.ContainsFunc(b.queue, func(q queued) bool { return q.Decisive })
}

// Deadline is when the next write is to be accepted.
func (b *Backlog) Deadline() (time.Duration, bool) {
	if n := b.accepted(); n < len(b.queue) {
		return b.queue[n].due, true
	}
	return 0, false
}

// base returns the state without what an earlier boot of this node left in it.
func (b *Backlog) base(s *command.State) *command.State {
	if m := s.Member(b.cfg.Node); m != nil && m.Incarnation != b.cfg.Incarnation && m.Boot != "" && m.Boot != b.cfg.Boot {
		return s.AfterBoot(m)
	}
	return s
}

// View returns the state with the accepted writes in it.
func (b *Backlog) View(s *command.State) *command.State {
	s = b.base(s)
	var transient []command.Attribute
	for i := range b.accepted() {
		if q := &b.queue[i]; !q.Permanent {
			transient = append(transient, q.Change)
		} else if next, err := q.applyTo(s); err == nil {
			s = next
		}
	}
	if len(transient) == 0 {
		return s
	}
	if next, err := s.WithAttributes(transient...); err == nil {
		return next
	}
	for _, change := range transient { // one that was valid when it was accepted is not any more
		if next, err := s.WithAttributes(change); err == nil {
			s = next
		}
	}
	return s
}

// Tick accepts the writes that are due, or all of them if no leader answers.
func (b *Backlog) Tick(s *command.State, now time.Duration, leaderAnswers bool) {
	var view *command.State
	for at := b.accepted(); at < len(b.queue) && (now >= b.queue[at].due || !leaderAnswers); at = b.accepted() {
		if view == nil {
			view = b.View(s)
		}
		q := &b.queue[at]
		m := s.Member(b.cfg.Node)
		if m == nil {
			b.end(at, 0, errNoMember)
			continue
		}
		next, err := q.applyTo(view)
		if err != nil {
			b.end(at, 0, err)
			continue
		}
		q.Was, q.Index, q.Fenced = q.valueIn(view), s.Index, m.Fenced
		q.Decisive = !leaderAnswers || strings.HasPrefix(q.Change.Name, scorePrefix)
		q.accepted, b.out.Changed = true, true
		b.out.Answers = append(b.out.Answers, Answer{ID: q.ID, Name: q.Change.Name})
		view = next
		b.compact(at)
	}
}

// compact removes the write that the accepted one at a position replaces, if the backlog is long.
func (b *Backlog) compact(at int) {
	q := &b.queue[at]
	if at < compactFrom {
		return
	}
	for i, earlier := range slices.Backward(b.queue[:at]) {
		if earlier.key() != q.key() {
			continue
		}
		if !earlier.proposed && !q.proposed && q.replaces(&earlier.Write) {
			q.Was, q.Decisive = earlier.Was, q.Decisive || earlier.Decisive
			b.queue = slices.Delete(b.queue, i, i+1)
		}
		return
	}
}

// end removes the write at a position. It is in the state with that index, or err says why it never will be.
func (b *Backlog) end(at int, index uint64, err error) {
	q := &b.queue[at]
	answer := Answer{ID: q.ID, Name: q.Change.Name, Index: index, Err: err}
	switch {
	case !q.accepted:
		b.out.Answers = append(b.out.Answers, answer)
	case err != nil:
		b.out.Dropped = append(b.out.Dropped, answer)
	case q.Decisive:
		b.out.Decisive = index
	}
	b.out.Changed = b.out.Changed || q.accepted
	b.queue = slices.Delete(b.queue, at, at+1)
	b.single = b.single && len(b.queue) > 0
}

// committed ends the writes up to last, which the state with that index has.
func (b *Backlog) committed(last, index uint64) {
	for b.Holds(last) {
		b.end(0, index, nil)
	}
}

// Applied takes each new state. It ends the writes that the state has, and drops those that it has outdated.
func (b *Backlog) Applied(s *command.State) {
	if len(b.queue) == 0 {
		return
	}
	m := s.Member(b.cfg.Node)
	if m == nil {
		return
	}
	b.committed(m.LastWrite, s.Index)
	base := b.base(s)
	newer := map[key]bool{} // of each attribute whose oldest write was looked at: whether it has a newer value
	for at := 0; at < len(b.queue) && b.queue[at].accepted; {
		q := &b.queue[at]
		outdated, seen := newer[q.key()]
		if !seen && s.Index >= q.Index { // a new process goes through older states first
			if q.landed(base) {
				b.end(at, s.Index, nil)
				continue
			}
			outdated = q.valueIn(base) != q.Was && !q.Change.Adds()
		}
		newer[q.key()] = outdated
		fenced := s.Index >= q.Index && m.Fenced != q.Fenced
		if fenced && m.Boot != b.cfg.Boot { // the node learns only now of the fencing by which it has booted
			q.Fenced, b.out.Changed, fenced = m.Fenced, true, false
		}
		switch {
		case fenced && (q.inherited || m.Fenced == b.cfg.Incarnation):
			b.end(at, 0, errFenced)
		case outdated:
			b.end(at, 0, errNewer)
		default:
			at++
		}
	}
}

// landed reports whether a state below Level4, which does not record Member.LastWrite, shows the effect of the write.
func (q *queued) landed(s *command.State) bool {
	if s.Feature >= command.Level4 || !q.proposed {
		return false
	}
	now := q.valueIn(s)
	return now != q.Was && now.Set != q.Change.Delete && (q.Change.Delete || now.Value == q.Change.Value)
}

// Leave drops all writes.
func (b *Backlog) Leave() {
	for len(b.queue) > 0 {
		b.end(0, 0, errLeft)
	}
}

// Proposal names the writes of an entry.
type Proposal struct{ first, last uint64 }

// Waits reports whether the writes of a proposal have yet to be committed.
func (b *Backlog) Waits(p Proposal) bool { return b.Holds(p.last) }

// Next returns an entry with the oldest writes, or nil if there is nothing to propose. s must be a state that is
// caught up and in which this process is admitted.
func (b *Backlog) Next(s *command.State) (*command.Entry, Proposal) {
	for len(b.queue) > 0 && b.queue[0].Permanent {
		q := &b.queue[0]
		next, err := q.applyTo(s)
		if err != nil {
			b.end(0, 0, err)
			continue
		}
		change := cib.Change{Kind: cib.KindNode, ID: b.cfg.Node, Object: &cib.Object{Node: next.Document.Config.Node(b.cfg.Node)}}
		based := map[string]uint64{change.Key(): s.Objects.Of(change.Key())}
		config := &command.Config{Changes: []cib.Change{change}, Based: based, Message: q.Message}
		return b.entry(s, &command.Entry{Kind: command.KindConfig, Config: config}, 1, nil)
	}
	if len(b.queue) == 0 {
		return nil, Proposal{}
	}
	count := 1
	for !b.single && count < min(len(b.queue), maxBatch) && b.queue[0].joins(&b.queue[count].Write) {
		count++
	}
	e := &command.Entry{Kind: command.KindAttributes}
	var values []command.SeenValue
	for i := range count {
		q := &b.queue[i]
		e.Attributes = append(e.Attributes, q.Change)
		if v := q.valueIn(s); !q.Change.Adds() && !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return b.entry(s, e, count, values)
}

// entry completes an entry with the count oldest writes.
func (b *Backlog) entry(s *command.State, e *command.Entry, count int, values []command.SeenValue) (*command.Entry, Proposal) {
	for i := range count {
		b.queue[i].proposed = true
	}
	p := Proposal{first: b.queue[0].ID, last: b.queue[count-1].ID}
	e.Actor, e.Who = b.queue[0].Actor, b.queue[0].Who
	if s.Feature >= command.Level4 {
		e.Guard = &command.WriteGuard{Incarnation: b.cfg.Incarnation, After: s.Member(b.cfg.Node).LastWrite, Last: p.last, Values: values}
	}
	return e, p
}

// Outcome tells what applying a proposal at an index came to.
func (b *Backlog) Outcome(p Proposal, index uint64, refusal error) {
	var conflict *command.ConflictError
	switch {
	case refusal == nil:
		b.committed(p.last, index)
	case errors.Is(refusal, command.ErrOutdated), errors.As(refusal, &conflict):
		// Applied has seen the reason. What is left is proposed again.
	case p.first != p.last:
		b.single = len(b.queue) > 0
	case len(b.queue) > 0 && b.queue[0].ID == p.first:
		b.end(0, 0, refusal)
	}
}

// Take returns what has happened since the last call.
func (b *Backlog) Take() BacklogOutput {
	out := b.out
	b.out = BacklogOutput{}
	return out
}
