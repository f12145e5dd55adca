package web

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/recipe"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/verify"
)

// form is what the page asks for to add a service from a template or an agent.
type form struct {
	Name     string  `json:"name"`
	Category string  `json:"category,omitempty"`
	Help     string  `json:"help"`
	Fields   []field `json:"fields"`
}

// field is one parameter of a form.
type field struct {
	Name     string   `json:"name"`
	Help     string   `json:"help,omitempty"`
	More     string   `json:"more,omitempty"` // the long description
	Example  string   `json:"example,omitempty"`
	Default  string   `json:"default,omitempty"`
	Type     string   `json:"type,omitempty"`
	Options  []string `json:"options,omitempty"`
	Required bool     `json:"required,omitempty"`
	Secret   bool     `json:"secret,omitempty"`
}

// catalog answers with the templates, and the agents of this node.
func (s *Server) catalog(r *http.Request) (any, error) {
	var templates []form
	for i := range recipe.All {
		t := &recipe.All[i]
		f := form{Name: t.Name, Category: t.Category, Help: t.Help}
		for _, p := range recipe.Params(t.WithPulled()) {
			if p.Name != "id" { // every form asks for the name
				f.Fields = append(f.Fields, field{Name: p.Name, Help: p.Help, Example: p.Example, Default: p.Default, Required: p.Required})
			}
		}
		templates = append(templates, f)
	}
	names, err := s.client.Agents(r.Context(), agents.ClassOCF)
	if err != nil {
		return nil, err
	}
	for _, class := range []string{agents.ClassFence, agents.ClassSystemd} {
		more, _ := s.client.Agents(r.Context(), class) // a machine need not have systemd
		names = append(names, more...)
	}
	return map[string]any{"templates": templates, "agents": append([]string{}, names...)}, nil
}

// agent answers with the form for an agent, made from its metadata.
func (s *Server) agent(r *http.Request) (any, error) {
	name := r.URL.Query().Get("name")
	meta, err := admin.AgentsOf(s.client).Metadata(r.Context(), name)
	if err != nil {
		return nil, err
	}
	f := form{Name: name, Help: strings.TrimSpace(cmp.Or(meta.ShortDesc, meta.LongDesc)), Fields: []field{}}
	device := strings.HasPrefix(name, agents.ClassFence+":")
	if device {
		f.Fields = append(f.Fields, field{Name: "pcmk_host_list", Help: "The nodes that this device can fence, with spaces between them", Required: true})
	}
	for _, p := range meta.Parameters {
		if p.Deprecated || device && p.Name == "action" {
			continue
		}
		byCluster := device && slices.Contains([]string{"plug", "port", "nodename"}, p.Name) // it passes the name of the target
		f.Fields = append(f.Fields, field{Name: p.Name, Help: strings.TrimSpace(p.ShortDesc), More: strings.TrimSpace(p.LongDesc), Default: p.Default,
			Type: p.Type, Options: p.Options, Required: p.Required && p.Default == "" && !byCluster, Secret: verify.Private(meta, p.Name)})
	}
	return f, nil
}

// addService answers with the text of the configuration with a new service in it. It changes nothing: the page plans
// and applies that text like one from its editor.
func (s *Server) addService(r *http.Request) (any, error) {
	var in recipe.Service
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	e, err := s.load(r.Context())
	if err != nil {
		return nil, err
	}
	doc, err := in.Add(r.Context(), e.base.Doc, e.planner.Agents)
	if err != nil {
		return nil, err
	}
	text, err := cibtoml.Write(doc, e.planner.Agents.TOMLOptions(r.Context()))
	return map[string]string{"text": string(text), "base": digest(e.text)}, err
}
