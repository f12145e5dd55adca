package server

import (
	"net/http"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
)

// machines answers what the nodes know of their machines. Their settings may hold tokens, and no role may read them.
func (s *Server) machines(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	files := r.URL.Query().Get("files") == "1"
	if files && !s.cfg.Policy.Admin(id) {
		return s.denied(&acl.DeniedError{Identity: id, Verb: acl.ConfigRead, Detail: "the settings of nodes are for root"}, api.PathMachines)
	}
	list, err := s.cfg.Backend.Machines(r.Context(), files)
	if err != nil {
		return err
	}
	return write(w, r, list)
}
