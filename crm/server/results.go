package server

import (
	"cmp"
	"context"
	"net/http"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
)

// results answers with the results of operations among the events that the node has kept.
func (s *Server) results(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	ended, cancel := context.WithCancel(r.Context())
	cancel()
	list, _, _ := s.cfg.Backend.Events(ended, Cursor{Oldest: true}) // the error says that there are none: nothing is waited for
	out := api.Results{Operations: []api.Event{}}
	for i := range list {
		e := &list[i].Event
		out.From = cmp.Or(out.From, e.Index)
		if e.Kind == api.EventOperation {
			out.Operations = append(out.Operations, *e)
		}
	}
	return write(w, r, out)
}
