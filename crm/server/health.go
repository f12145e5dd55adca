package server

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/store/command"
)

// Times of the verdict.
const (
	// confirmTime is how long the leader has to confirm the state. Whoever asks about health must not wait for long.
	confirmTime = 3 * time.Second
	// placementTime is how long the places of an unchanged state serve: rules and failures depend on the time.
	placementTime = 10 * time.Second
)

// places keeps the costly part of the verdict, so that callers who poll share it.
type places struct {
	mu    sync.Mutex // guards what follows, and lets one caller at a time work it out
	view  *admin.View
	made  time.Time
	found *health.Placement
}

// of returns the places in a view. In a large cluster those of the same configuration and members serve for a while,
// though operations have ended since.
func (p *places) of(v *admin.View) *health.Placement {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old := p.view; old != nil && old.Leader == v.Leader && time.Since(p.made) < placementTime {
		alike := old.State.Revision == v.State.Revision && health.Size(v.Document) > health.SmallCluster &&
			slices.EqualFunc(old.State.Members, v.State.Members, func(a, b command.Member) bool { return a.Online == b.Online }) &&
			slices.EqualFunc(old.State.Remotes, v.State.Remotes, func(a, b *command.RemoteNode) bool { return a.Present() == b.Present() })
		if old.State == v.State || alike {
			return p.found
		}
	}
	p.view, p.found = v, health.Place(v, time.Now())
	p.made = time.Now()
	return p.found
}

// health answers with the verdict. It is made from the whole configuration for each caller, and names only nodes and resources.
func (s *Server) health(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	l := s.cfg.Backend.Local()
	leader := ""
	if l.Quorate {
		leader = l.Leader
	}
	ctx, cancel := context.WithTimeout(r.Context(), confirmTime)
	defer cancel()
	st, err := s.cfg.Backend.State(ctx, leader != "" && r.URL.Query().Get("stale") == "")
	if err != nil && leader != "" {
		leader, l = "", s.cfg.Backend.Local()
		st, err = s.cfg.Backend.State(r.Context(), false)
	}
	if err != nil {
		return err
	}
	if st.ClusterID == "" {
		return &StateError{Message: editor.ErrNoCluster.Error(), Hint: "crm cluster init, or crm cluster join TOKEN"}
	}
	l.StatusOnly = !s.readsAll(r.Context(), id)
	o, err := health.Read(admin.NewView(s.mask(r.Context(), st), &l, leader), time.Now())
	if err != nil {
		return err
	}
	o.Placement = s.places.of(admin.NewView(st, &l, leader))
	return write(w, r, o.Verdict())
}
