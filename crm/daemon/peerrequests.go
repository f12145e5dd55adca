package daemon

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/daemon/auditcopy"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// Bounds of peer requests.
const (
	requestTimeout = 3 * time.Second // for a member to answer: it reads one file
	slowTimeout    = time.Minute     // for it to read its whole audit log, or try all secrets
	maxServed      = 4               // requests of a sort that this node serves at a time; one more is retried
	// The pause before a request is retried doubles from the first to the second.
	firstRetry, lastRetry = 250 * time.Millisecond, 8 * time.Second
)

// peerRequests asks other members for what only they have, such as their decisions and audit logs, and serves their
// requests. Its methods may be called by several goroutines.
type peerRequests struct {
	d     *instance
	peers *peer.Endpoint
	// online returns the members that can be asked now, and prepare gives this node's answer to a request.
	online  func(context.Context) []membership.NodeID
	prepare func(ctx context.Context, from membership.NodeID, m *peerRequest) []byte

	// Pieces of dumps may have to be waited for, and records that are to be copied come all the time. Each has a limit
	// of its own, so that they keep no administrator from an answer.
	queries, dumps, offers peer.Limit
}

// peerRequest is a request or its answer. Without another field it asks for the member's newest decisions (Most) or
// the input of one (ID).
type peerRequest struct {
	Kind    peer.Kind        `cbor:"1,keyasint"`
	Number  uint64           `cbor:"2,keyasint"` // of the request, chosen by who asks
	Most    int              `cbor:"3,keyasint,omitempty"`
	ID      string           `cbor:"4,keyasint,omitempty"`
	Answer  bool             `cbor:"5,keyasint,omitempty"`
	Audit   []byte           `cbor:"8,keyasint,omitempty"`  // an audit.Query as JSON, in place of Most and ID; answered with an audit.Answer
	Data    []byte           `cbor:"6,keyasint,omitempty"`  // []api.Decision or api.DecisionInput as JSON by gzip; empty = there is none
	Links   bool             `cbor:"7,keyasint,omitempty"`  // asks for the latencies of the member's links instead, []api.LinkState
	Drill   *drillAsked      `cbor:"10,keyasint,omitempty"` // asks the member to pull its links; answered with yes, not packed
	Dump    *dumpAsked       `cbor:"9,keyasint,omitempty"`  // asks for the data of a resource; answered with a dumpAnswer, not packed
	Copy    *auditcopy.Offer `cbor:"11,keyasint,omitempty"`
	Copies  []byte           `cbor:"12,keyasint,omitempty"`  // a copiesAsked as JSON
	Secrets bool             `cbor:"13,keyasint,omitempty"`  // asks which references the member can resolve, []api.SecretCheck
	Build   bool             `cbor:"20,keyasint,omitempty"`  // asks for its api.Build
	Machine bool             `cbor:"150,keyasint,omitempty"` // asks for its api.Machine
	Files   bool             `cbor:"151,keyasint,omitempty"` // with its settings

	Incidents bool `cbor:"180,keyasint,omitempty"` // asks for its record of incidents, an incidentsAnswer

	TieBreaker []byte `cbor:"120,keyasint,omitempty"` // a step of a test of the tie-breaker; from feature level 5 on
}

// timeout is how long a member may take for the answer.
func (m *peerRequest) timeout() time.Duration {
	if len(m.Audit) > 0 || len(m.Copies) > 0 || m.Secrets {
		return slowTimeout
	}
	if m.Dump != nil {
		return dumpTimeout
	}
	return requestTimeout
}

func newPeerRequests(d *instance, peers *peer.Endpoint) *peerRequests {
	p := &peerRequests{d: d, peers: peers,
		queries: peer.NewLimit(maxServed), dumps: peer.NewLimit(maxServed), offers: peer.NewLimit(maxServed)}
	p.online, p.prepare = p.others, p.answer
	peer.Handle(peers, transport.MaxClient, p.take, peer.KindRequest)
	return p
}

// askAll sends a request that changes nothing to all other members that are online, and returns the answers that came
// in time. It gives up on a member that is lost, or that stays without a connection.
func (p *peerRequests) askAll(ctx context.Context, m peerRequest) (out [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, m.timeout())
	defer cancel()
	members := p.online(ctx)
	answers := make(chan []byte)
	for _, id := range members {
		// A member that has just started is connected within a second. Quick requests are not held up for that.
		retry := peer.Retry{First: firstRetry, Max: lastRetry, Connect: m.timeout() / 30,
			Wanted: func() bool { return slices.Contains(p.online(ctx), id) }}
		go func() { answers <- p.request(ctx, id, m, retry) }()
	}
	for range members {
		if data := <-answers; len(data) > 0 {
			out = append(out, data)
		}
	}
	return out
}

// askOnce sends a request to one member, without a retry; nil = no answer came before ctx ended.
func (p *peerRequests) askOnce(ctx context.Context, to membership.NodeID, m peerRequest) []byte {
	return p.request(ctx, to, m, peer.Retry{})
}

func (p *peerRequests) request(ctx context.Context, to membership.NodeID, m peerRequest, retry peer.Retry) []byte {
	m.Kind, m.Number = peer.KindRequest, p.peers.NextNumber()
	call := peer.Open[[]byte](p.peers, peer.ID{Peer: to, Kind: m.Kind, Number: m.Number})
	defer call.Close()
	data, err := call.Ask(ctx, retry, func() error { return p.peers.Send(ctx, to, &m) })
	if err != nil {
		p.d.log.Debug("peer request", "peer", int(to), "error", err)
	}
	return data
}

// take handles a request or an answer of a member.
func (p *peerRequests) take(ctx context.Context, from membership.NodeID, m *peerRequest) {
	id := peer.ID{Peer: from, Kind: m.Kind, Number: m.Number}
	if m.Answer {
		p.peers.Deliver(id, m.Data)
		return
	}
	limit := p.queries
	if m.Dump != nil {
		limit = p.dumps
	} else if m.Copy != nil {
		limit = p.offers
	}
	// The member notices when its request is not served, or the answer is lost.
	_ = p.peers.Serve(id, limit, func() {
		ctx, cancel := context.WithTimeout(ctx, m.timeout())
		defer cancel()
		_ = p.peers.Send(ctx, from, &peerRequest{Kind: m.Kind, Number: m.Number, Answer: true, Data: p.prepare(ctx, from, m)})
	})
}

// others are the members that are online and understand peer requests.
func (p *peerRequests) others(ctx context.Context) (out []membership.NodeID) {
	s, err := p.d.loop.State(ctx, false)
	if err != nil {
		return nil
	}
	for i := range s.Members {
		if x := &s.Members[i]; x.Online && !x.Removed && x.Name != p.d.name && x.Feature >= command.Level2 {
			out = append(out, membership.NodeID(x.NodeID))
		}
	}
	return out
}

// answer is what this node has of what is asked.
func (p *peerRequests) answer(ctx context.Context, from membership.NodeID, m *peerRequest) []byte {
	if m.Copy != nil {
		return p.d.copies.Take(ctx, from, m.Copy)
	}
	if len(m.TieBreaker) > 0 {
		return p.d.tieBreaker.Answer(ctx, m.TieBreaker)
	}
	if len(m.Copies) > 0 {
		data, err := p.d.copies.Ask(ctx, m.Copies)
		if err != nil {
			p.d.log.Warn("copies of audit logs are not sent to another member", "error", err)
		}
		return data
	}
	if len(m.Audit) > 0 {
		data, err := p.auditHere(ctx, m.Audit)
		if err != nil {
			p.d.log.Warn("the audit log is not sent to another member", "error", err)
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
	} else if m.Machine {
		what = p.d.machineHere(m.Files)
	} else if m.Incidents {
		what = incidentsAnswer{p.d.incidents.list()}
	} else if m.Build {
		what = p.buildHere()
	} else if m.Links {
		what = p.ownLatencies()
	} else if m.ID == "" {
		what = p.d.decisions.newest(min(max(m.Most, 1), maxDecisions))
	} else {
		in, err := p.d.decisions.input(m.ID)
		if err != nil {
			return nil
		}
		what = in
	}
	data, err := peer.Pack(what)
	if err != nil || len(data) > peer.MaxPacked {
		p.d.log.Warn("decisions are not sent to another member", "bytes", len(data), "error", err)
		return nil
	}
	return data
}
