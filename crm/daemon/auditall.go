package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/due"
	"github.com/quorate/quorate/crm/daemon/peer"
)

// auditHere asks the audit log of this node, and says whose it is.
func (p *peerRequests) auditHere(ctx context.Context, query []byte) ([]byte, error) {
	var q audit.Query
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, err
	}
	if s, err := p.d.loop.State(ctx, false); err == nil {
		head := s.AuditHeads[p.d.name]
		q.Known = audit.Head{Seq: head.Seq, Hash: head.Hash}
		q.Due = nil
		if q.Verify {
			q.Due = due.Of(s, p.d.name, q.Since)
		}
	}
	q.Node = p.d.name
	query, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	data, err := p.d.client.Records(ctx, query)
	if err != nil {
		return peer.Pack(audit.Answer{Node: p.d.name, Error: err.Error()})
	}
	return data, nil
}

// audits asks the audit logs of all members that can be reached, or this node's alone if the query names it.
func (p *peerRequests) audits(ctx context.Context, q audit.Query) ([]audit.Answer, error) {
	query, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	here, err := p.auditHere(ctx, query)
	if err != nil {
		return nil, err
	}
	var out []audit.Answer
	answers := [][]byte{here}
	if q.Node != p.d.name {
		answers = append(answers, p.askAll(ctx, peerRequest{Audit: query})...)
	}
	for _, data := range answers {
		var a audit.Answer
		if err := peer.Unpack(data, &a); err != nil {
			p.d.log.Warn("audit log of a member", "error", err)
			continue
		}
		out = append(out, a)
	}
	if q.Copies {
		copies, err := p.d.copies.AskAll(ctx, q, out)
		if err != nil {
			return nil, err
		}
		out = append(out, copies...)
	}
	slices.SortStableFunc(out, func(a, b audit.Answer) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Former, b.Former), cmp.Compare(a.Keeper, b.Keeper))
	})
	return out, nil
}
