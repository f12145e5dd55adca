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
	"time"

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
	pastAnswers = 4               // that this node prepares at a time; one more is not answered, and comes again
	pastLevel   = 2               // members of the first release do not know the question
)

// past has the decisions of other members, of which each keeps those that it made as leader, and what they measure on their links. Its methods may be called by several goroutines.
type past struct {
	d *instance
	*questions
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
	p := &past{d: d, questions: newQuestions(uint64(d.loop.incarnation))}
	p.whom, p.prepare = p.others, p.answer
	p.spawn = func(f func()) { d.net.group.Go(f) }
	p.transmit = func(ctx context.Context, to membership.NodeID, data []byte) error {
		err := d.net.stream.SendWait(ctx, to, transport.ClassClient, data)
		if err != nil {
			d.log.Debug("question or answer", "peer", int(to), "error", err)
		}
		return err
	}
	return p
}

// others are the members that are online and understand questions.
func (p *past) others(ctx context.Context) (out []membership.NodeID) {
	s, err := p.d.loop.State(ctx, false)
	if err != nil {
		return nil
	}
	for i := range s.Members {
		if x := &s.Members[i]; x.Online && !x.Removed && x.Name != p.d.name && x.Feature >= pastLevel {
			out = append(out, membership.NodeID(x.NodeID))
		}
	}
	return out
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
