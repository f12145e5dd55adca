package daemon

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/membership"
)

// The pause before a question is repeated doubles from the first to the second.
const firstRepeat, lastRepeat = 250 * time.Millisecond, 8 * time.Second

// questions carries questions to other members, and their answers. Its methods may be called by several goroutines.
type questions struct {
	whom     func(context.Context) []membership.NodeID // who can be asked now
	transmit func(ctx context.Context, to membership.NodeID, data []byte) error
	prepare  func(ctx context.Context, from membership.NodeID, m *pastNotice) []byte // gives this node's answer
	spawn    func(func())

	answers chan struct{} // a place for each answer that is being prepared
	dumps   chan struct{} // the same for pieces of dumps, each of which may have to be waited for
	offers  chan struct{} // and for records that are to be copied, which must not keep a person from an answer

	mu        sync.Mutex                 // guards what follows
	asked     map[questionID]chan []byte // each has room for the one answer
	answering map[questionID]bool
	number    uint64 // of the last question
}

// questionID names a question by the member at the other end, and the number that who asks has chosen.
type questionID struct {
	peer   membership.NodeID
	number uint64
}

func newQuestions(number uint64) *questions {
	return &questions{answers: make(chan struct{}, pastAnswers), dumps: make(chan struct{}, pastAnswers), offers: make(chan struct{}, pastAnswers),
		asked: map[questionID]chan []byte{}, answering: map[questionID]bool{}, number: number}
}

// ask asks all other members that are online something that changes nothing, and returns the answers that came in time.
func (q *questions) ask(ctx context.Context, m pastNotice) (out [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, m.patience())
	defer cancel()
	var group sync.WaitGroup
	var mu sync.Mutex
	for _, id := range q.whom(ctx) {
		group.Go(func() {
			if data := q.insist(ctx, id, m); len(data) > 0 {
				mu.Lock()
				defer mu.Unlock()
				out = append(out, data)
			}
		})
	}
	group.Wait()
	return out
}

// insist repeats a question until it is answered: a stream loses what is under way when its connection ends, and one to a machine that has
// booted meanwhile ends only when it is written to. It gives up on a member that is lost, or that stays without a connection.
func (q *questions) insist(ctx context.Context, to membership.NodeID, m pastNotice) []byte {
	answer, done := q.open(to, &m)
	defer done()
	// A member that has just started is connected within a second. Quick questions are not held up for that.
	connectBy := time.Now().Add(m.patience() / 30)
	for pause := firstRepeat; ; pause = min(2*pause, lastRepeat) {
		if err := q.send(ctx, to, &m); err != nil && time.Until(connectBy) < pause {
			return nil
		}
		select {
		case data := <-answer:
			return data
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		if !slices.Contains(q.whom(ctx), to) {
			return nil
		}
	}
}

// one asks a member once; nil = no answer came.
func (q *questions) one(ctx context.Context, to membership.NodeID, m pastNotice) []byte {
	answer, done := q.open(to, &m)
	defer done()
	if err := q.send(ctx, to, &m); err != nil {
		return nil
	}
	select {
	case data := <-answer:
		return data
	case <-ctx.Done():
		return nil
	}
}

// open numbers a question, and takes its answer until done is called.
func (q *questions) open(to membership.NodeID, m *pastNotice) (answer <-chan []byte, done func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.number++
	m.Kind, m.Number = noticePast, q.number
	key := questionID{to, m.Number}
	q.asked[key] = make(chan []byte, 1)
	return q.asked[key], func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.asked, key)
	}
}

func (q *questions) send(ctx context.Context, to membership.NodeID, m *pastNotice) error {
	data, err := cbor.Marshal(m)
	if err != nil {
		return err
	}
	return q.transmit(ctx, to, data)
}

// take handles a question or an answer of a member.
func (q *questions) take(ctx context.Context, from membership.NodeID, payload []byte) {
	var m pastNotice
	if err := cbor.Unmarshal(payload, &m); err != nil {
		return
	}
	key := questionID{from, m.Number}
	q.mu.Lock()
	defer q.mu.Unlock()
	if m.Answer {
		if answer, ok := q.asked[key]; ok {
			delete(q.asked, key)
			answer <- m.Data
		}
		return
	}
	if q.answering[key] {
		return
	}
	places := q.answers
	if m.Dump != nil {
		places = q.dumps
	} else if m.Copy != nil {
		places = q.offers
	}
	select {
	case places <- struct{}{}:
	default:
		return
	}
	q.answering[key] = true
	q.spawn(func() {
		ctx, cancel := context.WithTimeout(ctx, m.patience())
		defer cancel()
		_ = q.send(ctx, from, &pastNotice{Kind: noticePast, Number: m.Number, Answer: true, Data: q.prepare(ctx, from, &m)}) // who asks notices
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.answering, key)
		<-places
	})
}
