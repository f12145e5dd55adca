package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/admin/why"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// explain says why a resource is where it is.
func (s *Server) explain(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	query := r.URL.Query()
	q := why.Question{Resource: query.Get("resource"), Node: query.Get("node"), If: query["if"]}
	if q.Resource == "" {
		return &badRequest{errors.New("resource: name one")}
	}
	if len(q.If) > maxChanges {
		return &badRequest{fmt.Errorf("if: at most %d changes", maxChanges)}
	}
	v, err := (&callerCluster{s: s, id: id}).Read(r.Context())
	if err != nil {
		return err
	}
	answer, err := why.Ask(v.Input(time.Now()), v.Local, q)
	if err != nil {
		return err
	}
	return write(w, r, answer.Explanation())
}

// maxChanges bounds the what-ifs of one question: each has the whole state read again.
const maxChanges = 20

// planDefinition works out what a definition would do, on the configuration as the caller sees it.
func (s *Server) planDefinition(ctx context.Context, id acl.Identity, d api.Definition) (*plan.Plan, error) {
	form := cmp.Or(d.Form, "toml")
	if !slices.Contains([]string{"toml", "xml", "crm"}, form) {
		return nil, &badRequest{fmt.Errorf("form=%q is none of toml, xml, crm", form)}
	}
	st, _, err := s.newest(ctx)
	if err != nil {
		return nil, err
	}
	base := &editor.Snapshot{Doc: st.Document, State: st}
	p := &plan.Planner{Agents: admin.AgentsOf(callerAgents{s, id})}
	p.Stored = func(ctx context.Context, base *editor.Snapshot, changes []cib.Change) []cib.Change {
		if !s.policy(ctx).Sees(id) { // the plan would tell whether a password was guessed
			return changes
		}
		return editor.StoredIn(ctx, st, changes, p.Agents.Metadata)
	}
	return p.Text(ctx, base, "definition."+form, []byte(d.Text))
}

// callerAgents are the agents of this node, for a caller who may ask about them.
type callerAgents struct {
	s  *Server
	id acl.Identity
}

// Metadata implements admin.AgentSource.
func (a callerAgents) Metadata(ctx context.Context, agent string) ([]byte, error) {
	if _, err := a.s.policy(ctx).Authorize(a.id, acl.AgentRead, nil, nil); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return a.s.cfg.Backend.Metadata(ctx, agent)
}

// Agents implements admin.AgentSource.
func (a callerAgents) Agents(ctx context.Context, class string) ([]string, error) {
	if _, err := a.s.policy(ctx).Authorize(a.id, acl.AgentRead, nil, nil); err != nil {
		return nil, err
	}
	return a.s.cfg.Backend.Agents(ctx, class)
}

func (s *Server) plan(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var d api.Definition
	if err := read(r, &d); err != nil {
		return err
	}
	p, err := s.planDefinition(r.Context(), id, d)
	if err != nil {
		return err
	}
	return write(w, r, p.Plan)
}

func (s *Server) apply(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var req api.ApplyRequest
	if err := read(r, &req); err != nil {
		return err
	}
	p, err := s.planDefinition(r.Context(), id, api.Definition{Text: req.Text, Form: req.Form})
	if err != nil {
		return err
	}
	reply := api.ApplyReply{Index: p.Base.State.Index, Plan: p.Plan}
	if p.Count() == 0 {
		return write(w, r, reply)
	}
	if err := p.Check(req.Plan, req.Force); err != nil {
		return err
	}
	change := &command.Config{Changes: p.Edits, Based: editor.Based(p.Base, p.Edits), Message: cmp.Or(req.Reason, "apply a definition"), Force: req.Force}
	submit := func(e *command.Entry) (err error) {
		reply.Index, err = s.submit(r.Context(), id, e)
		return err
	}
	if err := p.Apply(submit, func() error { return submit(&command.Entry{Kind: command.KindConfig, Config: change}) }); err != nil {
		return err
	}
	return write(w, r, reply)
}
