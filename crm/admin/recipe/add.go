package recipe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

// Service is a new service, made from a recipe or from an agent.
type Service struct {
	ID       string            `json:"id"`
	Template string            `json:"template,omitempty"`
	Agent    string            `json:"agent,omitempty"`
	Values   map[string]string `json:"values,omitempty"`
	// Group is an existing group that takes a resource made from an agent as its last member.
	Group string `json:"group,omitempty"`
}

// Add returns a copy of a document with the service in it. It replaces nothing: a name that is taken is an error.
func (s *Service) Add(ctx context.Context, base *cib.Document, catalog *admin.Agents) (*cib.Document, error) {
	if !cib.ValidName(s.ID) {
		return nil, admin.Failf("bad-value", "name %q: a name has letters, digits, dot, dash and underscore", s.ID)
	}
	list, err := s.statements(ctx, base, catalog)
	if err != nil {
		return nil, err
	}
	doc := base.Clone()
	if err := cibcrm.NewEditor(&doc.Config).ApplyAll(list, cibcrm.Create); err != nil {
		return nil, err
	}
	if s.Group == "" {
		return doc, nil
	}
	group, _, found := cibcrm.Find(&doc.Config, s.Group)
	if !found || group.Kind != cib.Group || s.Template != "" {
		return nil, admin.Failf("bad-value", "%s cannot be put into %q: only a single resource can join a group that exists", s.ID, s.Group)
	}
	member, _, _ := cibcrm.Find(&doc.Config, s.ID)
	group.Members = append(group.Members, member)
	doc.Config.Resources = slices.DeleteFunc(doc.Config.Resources, func(r *cib.Resource) bool { return r == member })
	return doc, nil
}

func (s *Service) statements(ctx context.Context, doc *cib.Document, catalog *admin.Agents) ([]*cibcrm.Statement, error) {
	if s.Template == "" {
		meta, err := catalog.Metadata(ctx, s.Agent)
		if err != nil {
			return nil, fmt.Errorf("agent %s: %w", s.Agent, err)
		}
		st, err := s.primitive(meta)
		return []*cibcrm.Statement{st}, err
	}
	r := Find(s.Template)
	if r == nil {
		return nil, admin.Failf("bad-template", "there is no template %q", s.Template)
	}
	f := Filled{Recipes: r.WithPulled(), Values: map[string]string{}}
	maps.Copy(f.Values, s.Values)
	f.Values["id"] = s.ID
	text, errs := f.Statements(doc)
	if len(errs) > 0 {
		return nil, admin.Join(errs...)
	}
	list, errs := cibcrm.Parse(text)
	return list, admin.Join(errs...)
}

// primitive makes the statement of a resource with the operations and timeouts that its agent advises.
func (s *Service) primitive(meta *agents.Metadata) (*cibcrm.Statement, error) {
	words := []string{"primitive", s.ID, s.Agent}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		if !cib.ValidName(name) {
			return nil, admin.Failf("bad-value", "%q is no name of a parameter", name)
		}
		if s.Values[name] != "" {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		words = append(words, "params")
	}
	for _, name := range names {
		words = append(words, name+"=x") // the values are set below, so that nothing in them is read as syntax
	}
	st, err := cibcrm.ParseWords(append(words, advised(meta)...))
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		st.Resource.Params[0].Pairs[i].Value = s.Values[name]
	}
	return st, nil
}

// advised returns the words for start, stop and one monitor. A resource without a monitor would never be recovered.
func advised(meta *agents.Metadata) (words []string) {
	for _, name := range []string{"start", "stop", "monitor"} {
		at := slices.IndexFunc(meta.Actions, func(a agents.ActionInfo) bool {
			return a.Name == name && a.Role != "Promoted" && a.Role != "Master"
		})
		var action agents.ActionInfo
		if at >= 0 {
			action = meta.Actions[at]
		}
		if name != "monitor" && action.Timeout == 0 {
			continue
		}
		interval := "0s"
		if name == "monitor" {
			interval = "60s"
			if action.Interval.Seconds() >= 1 {
				interval = fmt.Sprintf("%.0fs", action.Interval.Seconds())
			}
		}
		words = append(words, "op", name, "interval="+interval)
		if action.Timeout.Seconds() >= 1 {
			words = append(words, fmt.Sprintf("timeout=%.0fs", action.Timeout.Seconds()))
		}
	}
	return words
}
