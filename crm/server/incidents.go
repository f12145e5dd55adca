package server

import (
	"net/http"

	"github.com/quorate/quorate/crm/acl"
)

func (s *Server) incidents(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	list, err := s.cfg.Backend.Incidents(r.Context())
	if err != nil {
		return err
	}
	return write(w, r, list)
}
