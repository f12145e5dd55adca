package server

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// maxAttempt bounds how much is read of a request that is refused anyway, in bytes. An order for one group fits.
const maxAttempt = 32 << 10

// attempt says what somebody tried who may do nothing, for his refusal and its record. It decides nothing: the request is refused
// already. nil = it cannot be told cheaply.
func (s *Server) attempt(r *http.Request, p *acl.Policy, id acl.Identity) *acl.DeniedError {
	if r.ContentLength <= 0 || r.ContentLength > maxAttempt {
		return nil
	}
	if _, err := p.Authorize(id, acl.StatusRead, nil, nil); err != nil { // he learns nothing of the state
		var e struct {
			Kind command.Kind `cbor:"1,keyasint"`
		}
		if r.URL.Path != api.PathPropose || read(r, &e) != nil || api.EntryVerbs[e.Kind] == "" {
			return nil
		}
		return &acl.DeniedError{Identity: id, Verb: api.EntryVerbs[e.Kind]}
	}
	st, err := s.cfg.Backend.State(r.Context(), false)
	if err != nil || st == nil || st.Document == nil {
		return nil
	}
	out := &acl.DeniedError{Identity: id}
	switch r.URL.Path {
	case api.PathResourceDo, api.PathNodeOrder, api.PathTicketOrder:
		q, err := readOrder(r)
		if err != nil {
			return nil
		}
		if o, err := ops.Find(q.Target, q.Order); err == nil {
			out.Verb, out.Object = o.Verb, orderObject(q)
		}
	case api.PathPropose:
		e, err := readEntry(r)
		if err != nil || !errors.As(s.touched(r.Context(), st, e, s.readsAll(r.Context(), id)).Authorize(p, id, e), &out) {
			return nil
		}
	}
	if out.Verb == "" {
		return nil
	}
	if len(out.Object) > 0 {
		// Equal refusals are counted, and others recorded: names that are made up must not fill the audit log.
		if node, ok := strings.CutPrefix(out.Object[0], "node:"); ok {
			_, err = admin.FindNode(st.Document, node)
		} else {
			_, err = admin.FindResource(st.Document, out.Object[0])
		}
		if err != nil {
			out.Object = nil
		}
	}
	return out
}

// touched cuts an entry down to its first change, and returns the part of the state which that is about, as the client sees it. Judged against
// the whole, the refusal would tell whether he has guessed a hidden value.
func (s *Server) touched(ctx context.Context, st *command.State, e *command.Entry, readsAll bool) *command.State {
	if e.Config == nil || len(e.Config.Changes) == 0 {
		return st
	}
	c := e.Config.Changes[0]
	e.Config = &command.Config{Changes: []cib.Change{{Kind: c.Kind, ID: c.ID, Object: c.Object}}}
	resource := c.ID
	if c.Object != nil && c.Object.Constraint != nil {
		resource = c.Object.Constraint.Resource
	}
	part := s.mask(ctx, st.Excerpt(resource, c.ID))
	if readsAll {
		return part
	}
	return part.Status()
}
