package web

import (
	"net/http"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/service"
	"github.com/quorate/quorate/crm/api/client"
)

// What is here is not part of the live view: the page asks for it after its first paint.

// details answers with what the overview of the state leaves out: the addresses of services, and moves and bans.
func (s *Server) details(r *http.Request) (any, error) {
	st, err := s.client.Configuration(r.Context(), client.Scope{}, true)
	if err != nil {
		return nil, err
	}
	return map[string]any{"addresses": service.Addresses(st.Document), "pins": service.Pins(st.Document, time.Now())}, nil
}

func (s *Server) service(r *http.Request) (any, error) {
	v, err := admin.Connect(s.client).Read(r.Context())
	if err != nil {
		return nil, err
	}
	if v.Local.StatusOnly {
		return nil, errStatusOnly
	}
	secret := admin.AgentsOf(s.client).TOMLOptions(r.Context()).Secret
	return service.Describe(v, r.URL.Query().Get("id"), secret, time.Now())
}

func (s *Server) networkLinks(r *http.Request) (any, error) { return s.client.Links(r.Context()) }

// upkeep is when the cluster was last backed up and drilled, as far as the nodes that are online know.
type upkeep struct {
	Backup     time.Time `json:"backup,omitzero"`
	BackupNode string    `json:"backupNode,omitempty"`
	Drill      time.Time `json:"drill,omitzero"`
}

func (s *Server) upkeep(r *http.Request) (any, error) {
	machines, err := s.client.Machines(r.Context(), false)
	var out upkeep
	for _, m := range machines {
		if m.Backup.After(out.Backup) {
			out.Backup, out.BackupNode = m.Backup.Local(), m.Node
		}
		if m.Drill.After(out.Drill) {
			out.Drill = m.Drill.Local()
		}
	}
	return out, err
}
