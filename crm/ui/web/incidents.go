package web

import (
	"fmt"
	"net/http"
	"time"

	"github.com/quorate/quorate/crm/admin/history"
)

func (s *Server) incidents(r *http.Request) (any, error) {
	list, err := history.Incidents(r.Context(), s.client)
	summaries := []history.Summary{}
	for i := range list {
		summaries = append(summaries, history.Summarize(&list[i]))
	}
	return summaries, err
}

func (s *Server) report(r *http.Request) (*history.Report, error) {
	list, err := history.Incidents(r.Context(), s.client)
	if err != nil {
		return nil, err
	}
	incident, err := history.Find(list, r.URL.Query().Get("id"))
	if err != nil {
		return nil, err
	}
	return history.Describe(incident, time.Now()), nil
}

func (s *Server) incident(r *http.Request) (any, error) { return s.report(r) }

// exportIncident answers with the file that "crm history incident --html" writes.
func (s *Server) exportIncident(w http.ResponseWriter, r *http.Request) {
	report, err := s.report(r)
	if err != nil {
		http.Error(w, describe(err), http.StatusBadRequest)
		return
	}
	local, err := s.client.Local(r.Context())
	if err != nil {
		http.Error(w, describe(err), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="incident-%d.html"`, report.ID))
	_, _ = w.Write(report.HTML(local.Cluster)) // the browser may have gone
}
