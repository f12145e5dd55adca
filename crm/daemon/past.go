package daemon

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/server"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// Bounds of questions about decisions.
const (
	pastTime    = 3 * time.Second // for a member to answer: it reads one file
	pastAudit   = time.Minute     // for it to read its whole audit log
	pastMost    = maxDecisions    // decisions in a list
	pastAnswers = 4               // that this node prepares at a time; one more is not answered, and asked again by a person
	pastLevel   = 2               // members of the first release do not know the question
)

// past has the decisions of other members, of which each keeps those that it made as leader, and what they measure on their links. Its methods may be called by several goroutines.
type past struct {
	d       *instance
	answers chan struct{} // a place for each answer that is being prepared
	dumps   chan struct{} // the same for pieces of dumps, each of which may have to be waited for
	offers  chan struct{} // and for records that are to be copied, which must not keep a person from an answer

	mu     sync.Mutex // guards what follows
	asked  map[uint64]pastQuestion
	number uint64 // of the last question
}

// pastQuestion is one that a member was asked.
type pastQuestion struct {
	to     membership.NodeID
	answer chan pastNotice // has room for the one answer
}

// pastNotice asks a member for its newest decisions (Most) or the input of one (ID), or answers. It goes over a stream, so the sender is
// known.
type pastNotice struct {
	Kind    noticeKind  `cbor:"1,keyasint"`
	Number  uint64      `cbor:"2,keyasint"` // of the question, chosen by who asks
	Most    int         `cbor:"3,keyasint,omitempty"`
	ID      string      `cbor:"4,keyasint,omitempty"`
	Answer  bool        `cbor:"5,keyasint,omitempty"`
	Audit   []byte      `cbor:"8,keyasint,omitempty"`  // an audit.Query as JSON, in place of Most and ID; answered with an audit.Answer
	Data    []byte      `cbor:"6,keyasint,omitempty"`  // []api.Decision or api.DecisionInput as JSON by gzip; empty = there is none
	Links   bool        `cbor:"7,keyasint,omitempty"`  // asks for the latencies of the member's links instead, []api.LinkState
	Drill   *drillAsked `cbor:"10,keyasint,omitempty"` // asks the member to pull its links; answered with yes, not packed
	Dump    *dumpAsked  `cbor:"9,keyasint,omitempty"`  // asks for the data of a resource; answered with a dumpAnswer, not packed
	Copy    *copyOffer  `cbor:"11,keyasint,omitempty"`
	Copies  []byte      `cbor:"12,keyasint,omitempty"` // a copiesAsked as JSON
	Secrets bool        `cbor:"13,keyasint,omitempty"` // asks which references the member can resolve, []api.SecretCheck
	Build   bool        `cbor:"20,keyasint,omitempty"` // asks for its api.Build
}

func newPast(d *instance) *past {
	return &past{d: d, answers: make(chan struct{}, pastAnswers), dumps: make(chan struct{}, pastAnswers), offers: make(chan struct{}, pastAnswers), asked: map[uint64]pastQuestion{}, number: uint64(d.loop.incarnation)}
}

// decisions lists what this node and all members that can be reached decided, newest first, at most most of them.
func (p *past) decisions(ctx context.Context, most int) []api.Decision {
	if most <= 0 || most > pastMost {
		most = pastMost
	}
	out := p.d.decisions.newest(most)
	for _, data := range p.ask(ctx, pastNotice{Most: most}) {
		var list []api.Decision
		if err := unpack(data, &list); err != nil {
			p.d.log.Warn("decisions of a member", "error", err)
			continue
		}
		out = append(out, list...)
	}
	slices.SortStableFunc(out, func(a, b api.Decision) int { return byTime(b, a) })
	return out[:min(len(out), most)]
}

// own says how long packets take on the links of this node.
func (p *past) own() (out []api.LinkState) {
	peers := make(chan []api.Peer, 1)
	if !p.d.loop.post(func() { list, _ := p.d.loop.n.Peers(); peers <- list }) {
		return nil
	}
	select {
	case list := <-peers:
		for _, x := range list {
			for _, l := range x.Links {
				if l.Latency > 0 {
					out = append(out, api.LinkState{From: p.d.name, To: x.Node, Link: l.Link, Latency: l.Latency, Loss: l.Loss, State: l.State})
				}
			}
		}
	case <-p.d.loop.quit:
	}
	return out
}

// latencies is own for all members that answer in time.
func (p *past) latencies(ctx context.Context) []api.LinkState {
	out := p.own()
	for _, data := range p.ask(ctx, pastNotice{Links: true}) {
		var list []api.LinkState
		if unpack(data, &list) == nil {
			out = append(out, list...)
		}
	}
	return out
}

// input reads what a decision was made from, here or where it was made.
func (p *past) input(ctx context.Context, id string) (*api.DecisionInput, error) {
	in, err := p.d.decisions.input(id)
	var missing *server.NotFoundError
	if !errors.As(err, &missing) {
		return in, err
	}
	answers := p.ask(ctx, pastNotice{ID: id})
	if len(answers) == 0 {
		return nil, err
	}
	in = new(api.DecisionInput)
	if err := unpack(answers[0], in); err != nil {
		return nil, fmt.Errorf("decision %s of another member: %w", id, err)
	}
	return in, nil
}

// ask asks all other members that are online, and returns the answers that came in time.
func (p *past) ask(ctx context.Context, m pastNotice) (out [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, m.patience())
	defer cancel()
	s, err := p.d.loop.State(ctx, false)
	if err != nil {
		return nil
	}
	var group sync.WaitGroup
	var mu sync.Mutex
	for i := range s.Members {
		if x := &s.Members[i]; x.Online && !x.Removed && x.Name != p.d.name && x.Feature >= pastLevel {
			group.Go(func() {
				if data := p.one(ctx, membership.NodeID(x.NodeID), m); len(data) > 0 {
					mu.Lock()
					defer mu.Unlock()
					out = append(out, data)
				}
			})
		}
	}
	group.Wait()
	return out
}

func (p *past) one(ctx context.Context, to membership.NodeID, m pastNotice) []byte {
	q := pastQuestion{to, make(chan pastNotice, 1)}
	p.mu.Lock()
	p.number++
	m.Kind, m.Number = noticePast, p.number
	p.asked[m.Number] = q
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.asked, m.Number)
	}()
	if err := p.send(ctx, to, &m); err != nil {
		return nil
	}
	select {
	case a := <-q.answer:
		return a.Data
	case <-ctx.Done():
		return nil
	}
}

func (p *past) send(ctx context.Context, to membership.NodeID, m *pastNotice) error {
	data, err := cbor.Marshal(m)
	if err != nil {
		return err
	}
	return p.d.net.stream.SendWait(ctx, to, transport.ClassClient, data)
}

// take handles a message from a member; false = it is another kind of message.
func (p *past) take(ctx context.Context, from membership.NodeID, payload []byte) bool {
	var m pastNotice
	if err := cbor.Unmarshal(payload, &m); err != nil || m.Kind != noticePast {
		return false
	}
	if m.Answer {
		p.mu.Lock()
		defer p.mu.Unlock()
		if q, ok := p.asked[m.Number]; ok && q.to == from {
			delete(p.asked, m.Number)
			q.answer <- m // has room
		}
		return true
	}
	places := p.answers
	if m.Dump != nil {
		places = p.dumps
	} else if m.Copy != nil {
		places = p.offers
	}
	select {
	case places <- struct{}{}:
		p.d.net.group.Go(func() {
			defer func() { <-places }()
			ctx, cancel := context.WithTimeout(ctx, m.patience())
			defer cancel()
			if err := p.send(ctx, from, &pastNotice{Kind: noticePast, Number: m.Number, Answer: true, Data: p.answer(ctx, from, &m)}); err != nil {
				p.d.log.Debug("answer about decisions", "peer", int(from), "error", err)
			}
		})
	default:
	}
	return true
}

// answer is what this node has of what is asked.
func (p *past) answer(ctx context.Context, from membership.NodeID, m *pastNotice) []byte {
	if m.Copy != nil {
		return p.d.copies.take(ctx, from, m.Copy)
	}
	if len(m.Copies) > 0 {
		data, err := p.d.copies.ask(ctx, m.Copies)
		if err != nil {
			p.d.log.Warn("copies of audit logs are not told to another member", "error", err)
		}
		return data
	}
	if len(m.Audit) > 0 {
		data, err := p.auditHere(ctx, m.Audit)
		if err != nil {
			p.d.log.Warn("the audit log is not told to another member", "error", err)
		}
		return data
	}
	var what any
	if m.Dump != nil {
		return p.dumped(ctx, m.Dump)
	}
	if m.Drill != nil {
		if err := p.begin(m.Drill); err != nil {
			p.d.log.Warn("drill", "error", err)
			return nil
		}
		return []byte("yes")
	}
	if m.Secrets {
		what = p.secretsHere(ctx)
	} else if m.Build {
		what = p.buildHere()
	} else if m.Links {
		what = p.own()
	} else if m.ID == "" {
		what = p.d.decisions.newest(min(max(m.Most, 1), pastMost))
	} else {
		in, err := p.d.decisions.input(m.ID)
		if err != nil {
			return nil
		}
		what = in
	}
	data, err := pack(what)
	if err != nil || len(data) > transport.MaxClient-1024 {
		p.d.log.Warn("decisions are not told to another member", "bytes", len(data), "error", err)
		return nil
	}
	return data
}

func pack(v any) ([]byte, error) {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	if err := json.NewEncoder(z).Encode(v); err != nil {
		return nil, err
	}
	err := z.Close()
	return out.Bytes(), err
}

func unpack(data []byte, v any) error {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(z, maxDecisionXML))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}
