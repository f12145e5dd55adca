package server

import (
	"net/http"

	"github.com/quorate/quorate/crm/acl"
)

// builds answers what the programs of the nodes are made of.
func (s *Server) builds(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	list, err := s.cfg.Backend.Builds(r.Context())
	if err != nil {
		return err
	}
	return write(w, r, list)
}
