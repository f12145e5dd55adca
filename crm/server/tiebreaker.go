package server

import (
	"context"
	"errors"
	"net/http"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

// tieBreaker shows or changes the tie-breaker. The node tests a new one before it proposes it.
func (s *Server) tieBreaker(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	if r.Method == http.MethodGet {
		st, _, err := s.newest(r.Context())
		if err != nil {
			return err
		}
		local := s.cfg.Backend.Local()
		return write(w, r, health.TieBreaker(st, &local))
	}
	var settings api.TieBreakerSettings
	if err := read(r, &settings); err != nil {
		return err
	}
	wanted := tiebreak.Settings(settings)
	if err := wanted.ValidateOrNone(); err != nil {
		return &badRequest{err}
	}
	index, err := s.submit(r.Context(), id, command.SetTieBreaker(&wanted))
	if err != nil {
		return err
	}
	return write(w, r, api.OrderReply{Index: index})
}

func (s *Server) testTieBreaker(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
	defer cancel()
	st, _, err := s.newest(ctx)
	if err != nil {
		return err
	}
	if st.TieBreaker == nil {
		return &RefusedError{errors.New(`the cluster has no tie-breaker: "crm cluster tie-breaker add" gives it one`)}
	}
	nodes, err := s.cfg.Backend.TestTieBreaker(ctx, st.TieBreaker)
	if err != nil {
		return err
	}
	return write(w, r, api.TieBreakerTest{Nodes: nodes})
}
