package server

import (
	"context"
	"errors"
	"net/http"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// maxRefusedBody bounds what is read of a change that is refused in any case.
const maxRefusedBody = 64 << 10

// onlooker reports whether id may read the configuration and change nothing.
func (s *Server) onlooker(ctx context.Context, id acl.Identity) bool {
	p := s.policy(ctx)
	_, err := p.Authorize(id, acl.ConfigRead, nil, nil)
	return err == nil && !p.Acts(id)
}

// refuseChange refuses the change of an onlooker. It is read only so that answer and audit record say what was tried, and on what.
func (s *Server) refuseChange(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	denied, e := &acl.DeniedError{Identity: id, Verb: acl.ConfigWrite}, new(command.Entry)
	r.Body = http.MaxBytesReader(w, r.Body, maxRefusedBody)
	if st, err := s.cfg.Backend.State(r.Context(), false); err == nil && read(r, e) == nil && api.EntryVerbs[e.Kind] != "" {
		e.Who = &id
		errors.As(st.Authorize(s.policy(r.Context()), id, e), &denied)
	}
	return s.denied(denied, api.PathPropose)
}
