package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/audit"
)

// patience is how long a member may take for the answer.
func (m *pastNotice) patience() time.Duration {
	if len(m.Audit) > 0 || len(m.Copies) > 0 || m.Secrets {
		return pastAudit
	}
	if m.Dump != nil {
		return dumpPatience
	}
	return pastTime
}

// auditHere asks the audit log of this node, and says whose it is.
func (p *past) auditHere(ctx context.Context, query []byte) ([]byte, error) {
	var q audit.Query
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, err
	}
	if s, err := p.d.loop.State(ctx, false); err == nil {
		head := s.AuditHeads[p.d.name]
		q.Known = audit.Head{Seq: head.Seq, Hash: head.Hash}
	}
	q.Node = p.d.name
	query, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	data, err := p.d.client.Records(ctx, query)
	if err != nil {
		return pack(audit.Answer{Node: p.d.name, Error: err.Error()})
	}
	return data, nil
}

// audits asks the audit logs of all members that can be reached, or this node's alone if the query names it.
func (p *past) audits(ctx context.Context, q audit.Query) ([]audit.Answer, error) {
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
		answers = append(answers, p.ask(ctx, pastNotice{Audit: query})...)
	}
	for _, data := range answers {
		var a audit.Answer
		if err := unpack(data, &a); err != nil {
			p.d.log.Warn("audit log of a member", "error", err)
			continue
		}
		out = append(out, a)
	}
	if q.Copies {
		copies, err := p.d.copies.askAll(ctx, q, out)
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
