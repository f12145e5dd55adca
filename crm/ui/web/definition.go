package web

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/store/command"
)

// definitionName stands for the text of the editor in messages.
const definitionName = "definition.toml"

// editing is the configuration as the editor of the page has it.
type editing struct {
	live    *editor.Live
	planner *plan.Planner
	base    *editor.Snapshot
	text    string
}

func (s *Server) load(ctx context.Context) (*editing, error) {
	l, err := s.client.Local(ctx)
	if err != nil {
		return nil, err
	}
	if l.StatusOnly {
		return nil, errStatusOnly
	}
	catalog := admin.AgentsOf(s.client)
	e := &editing{live: &editor.Live{Client: s.client, Metadata: catalog.Metadata}}
	e.planner = &plan.Planner{Agents: catalog, Stored: e.live.Stored}
	if e.base, err = e.live.Fetch(ctx, !l.Quorate || l.Leader == ""); err != nil {
		return nil, err
	}
	text, err := cibtoml.WriteDefinition(plan.DefinitionOf(e.base), catalog.TOMLOptions(ctx))
	e.text = string(text)
	return e, err
}

func (s *Server) definition(r *http.Request) (any, error) {
	e, err := s.load(r.Context())
	if err != nil {
		return nil, err
	}
	return map[string]string{"text": e.text, "base": digest(e.text)}, nil
}

func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// edited is what the editor sends.
type edited struct {
	Text string `json:"text"`
	Plan string `json:"plan"` // id of the plan that was shown
	Base string `json:"base"` // digest of the definition that was edited; "" = of none
}

// planEdited works out what the text of a request would do.
func (s *Server) planEdited(r *http.Request, in *edited) (*editing, *plan.Plan, error) {
	if err := json.NewDecoder(r.Body).Decode(in); err != nil {
		return nil, nil, err
	}
	e, err := s.load(r.Context())
	if err != nil {
		return nil, nil, err
	}
	if in.Base != "" && in.Base != digest(e.text) {
		return nil, nil, admin.Failf("plan-changed", "the configuration was changed after this text was loaded, and applying it would undo that").
			Next("copy what you need, press \"Discard edits\", and edit again")
	}
	p, err := e.planner.Text(r.Context(), e.base, definitionName, []byte(in.Text))
	return e, p, err
}

func (s *Server) planDefinition(r *http.Request) (any, error) {
	_, p, err := s.planEdited(r, new(edited))
	if err != nil {
		return nil, err
	}
	var outages []string
	for i := range p.Interrupted {
		outages = append(outages, plan.Describe(&p.Interrupted[i]))
	}
	return map[string]any{"text": p.String(), "plan": p.ID, "refused": len(p.Errors) > 0,
		"changes": p.Changes, "actions": p.Actions, "outages": outages, "errors": p.Errors, "warnings": p.Warnings()}, nil
}

func (s *Server) applyDefinition(r *http.Request) (any, error) {
	var in edited
	e, p, err := s.planEdited(r, &in)
	if err != nil {
		return nil, err
	}
	if p.Count() == 0 {
		return map[string]string{"text": p.String()}, nil
	}
	if err := p.Check(in.Plan, false); err != nil {
		return nil, err
	}
	propose := func(entry *command.Entry) error { return admin.Connect(s.client).Propose(r.Context(), entry) }
	commit := func() error {
		return e.live.Commit(r.Context(), p.Base, p.Edits, editor.Options{Message: "by the web page"})
	}
	if err := p.Apply(propose, commit); err != nil {
		return nil, err
	}
	return map[string]string{"text": "Applied:\n  " + strings.Join(p.Changes, "\n  ")}, nil
}
