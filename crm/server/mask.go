package server

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

// mask returns a state with cib.Hidden in place of the passwords and keys that the caller of a request may not see. It
// is the one place that decides this. Handlers get their state by newest or show, which pass through here, so that a view
// which is added later cannot show more than the configuration does.
func (s *Server) mask(ctx context.Context, st *command.State) *command.State {
	var id acl.Identity
	if caller := Caller(ctx); caller != nil {
		id = *caller
	} else {
		id.UID = acl.NoUID
	}
	p := s.policy(ctx)
	if st == nil || p.Sees(id) {
		return st
	}
	if writes := p.Writes(id); writes != nil {
		return withoutSecrets(st, s.private(ctx), writes)
	}
	return s.masked.of(st, s.private(ctx))
}

// maskedState keeps the newest state without any secret, so that callers who poll share it and its view.
type maskedState struct {
	mu          sync.Mutex // guards what follows
	whole, made *command.State
	at          time.Time
}

func (m *maskedState) of(st *command.State, private cib.Private) *command.State {
	m.mu.Lock()
	made, fresh := m.made, m.whole == st && time.Since(m.at) < viewTime
	m.mu.Unlock()
	if fresh {
		return made
	}
	made = withoutSecrets(st, private, nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.whole, m.made, m.at = st, made, time.Now()
	return made
}

// withoutSecrets masks all parts of a state, but the objects for which kept is true.
func withoutSecrets(st *command.State, private cib.Private, kept func(kind, id string) bool) *command.State {
	out := *st
	out.Document = cib.WithoutSecretsBut(st.Document, private, kept)
	hide := func(name string, value *string) {
		if cib.Hides(name, *value) {
			*value = cib.Hidden
		}
	}
	out.Pending, out.Orphans = maskedActions(st.Pending, private), maskedActions(st.Orphans, private)
	out.Attributes = slices.Clone(st.Attributes)
	for i := range out.Attributes {
		a := &out.Attributes[i]
		a.Values = slices.Clone(a.Values)
		for j := range a.Values {
			hide(a.Name, &a.Values[j].Value)
		}
	}
	out.Refusals = slices.Clone(st.Refusals)
	for i := range out.Refusals {
		hide("", &out.Refusals[i].Error)
	}
	return &out
}

func maskedActions(list []command.Pending, private cib.Private) []command.Pending {
	list = slices.Clone(list)
	for i := range list {
		p := &list[i]
		agent := &cib.Resource{Class: p.Class, Provider: p.Provider, Type: p.Type}
		p.Attributes = maps.Clone(p.Attributes)
		for name, value := range p.Attributes {
			meta, isMeta := strings.CutPrefix(name, "CRM_meta_")
			if cib.Hides(meta, value) || !isMeta && private.Hides(agent, name, value) {
				p.Attributes[name] = cib.Hidden
			}
		}
	}
	return list
}

// withoutPasswords masks the words of a reason that hold a password. A reason is stored and shown to every reader.
func withoutPasswords(reason string) string {
	words := strings.Split(reason, " ")
	for i, word := range words {
		if cib.HoldsPassword(word) {
			words[i] = cib.Hidden
		}
	}
	return strings.Join(words, " ")
}

// maskDocument is mask for a document that is not that of the newest state.
func (s *Server) maskDocument(ctx context.Context, doc *cib.Document) *cib.Document {
	return s.mask(ctx, &command.State{Document: doc}).Document
}

// show masks a state and reduces it to what the caller of r may see.
func (s *Server) show(r *http.Request, id acl.Identity, st *command.State) (*command.State, error) {
	switch visibilityOf(r) {
	case seesStatus:
		return s.mask(r.Context(), st).Status(), nil
	case seesPart: // Pacemaker's permission to read an element is one to read its value
		data, ok, err := s.policy(r.Context()).Filter(id, cibxml.Write(st.Document, cibxml.Options{NoDeclaration: true}))
		if err != nil {
			return nil, err
		}
		out := st.Status()
		out.Document, out.Pending, out.Fencing = &cib.Document{}, nil, nil // they name what he may not see
		if ok {
			if out.Document, _, err = cibxml.Read(data); err != nil {
				return nil, err
			}
		}
		dropHiddenResources(out)
		out.Objects = st.Objects.In(&out.Document.Config) // what he changes is based on these
		return out, nil
	default:
		return s.mask(r.Context(), st), nil
	}
}

// withoutDetails returns fencings without what their agents wrote, as State.Status has those that are recorded.
func withoutDetails(list []api.OwnFencing) []api.OwnFencing {
	list = slices.Clone(list)
	for i := range list {
		list[i].Detail = ""
	}
	return list
}

// dropHiddenResources takes out of a reduced state what it knows of resources that its document does not have.
func dropHiddenResources(st *command.State) {
	shown := map[string]bool{}
	cib.EachResource(&st.Document.Config, func(r, _ *cib.Resource) { shown[r.ID] = true })
	hidden := func(instance string) bool {
		id, _, _ := strings.Cut(instance, ":")
		return !shown[id]
	}
	st.Claims = slices.DeleteFunc(slices.Clone(st.Claims), func(c *command.Claim) bool { return hidden(c.Resource) })
	st.Untried = slices.DeleteFunc(slices.Clone(st.Untried), func(u command.Untried) bool { return hidden(u.Resource) })
	st.Removed = nil
}

// showXML is show for a document as XML.
func (s *Server) showXML(r *http.Request, id acl.Identity, data []byte) ([]byte, error) {
	p := s.policy(r.Context())
	if visibilityOf(r) == seesPart {
		out, ok, err := p.Filter(id, data)
		if err == nil && !ok {
			err = s.denied(&acl.DeniedError{Identity: id, Verb: acl.ConfigRead}, api.PathCIB)
		}
		return out, err
	}
	if p.Sees(id) {
		return data, nil
	}
	doc, _, err := cibxml.Read(data)
	if err != nil {
		return nil, err
	}
	shown := s.maskDocument(r.Context(), doc)
	if visibilityOf(r) == seesStatus {
		shown = command.StatusDocument(shown)
	}
	if shown == doc {
		return data, nil
	}
	return cibxml.Write(shown, cibxml.Options{}), nil
}

// unhide lets an operator give orders to a resource or node whose password he sees as cib.Hidden. Any other value there
// is refused unless he may write it, the right one too, so that he cannot try them out.
func (s *Server) unhide(ctx context.Context, id acl.Identity, c *command.Config) error {
	p := s.policy(ctx)
	if c == nil || p.Document == nil || p.Sees(id) {
		return nil
	}
	secrets, writes := cib.NewSecrets(&p.Document.Config, s.private(ctx)), p.Writes(id)
	for _, x := range c.Changes {
		if x.Object == nil || writes != nil && writes(x.Kind, x.ID) {
			continue
		}
		stored, _ := cib.FindObject(&p.Document.Config, x.Kind, x.ID)
		if !secrets.Unhide(x.Object, &stored) {
			continue
		}
		if !p.Reads(id) { // else his permissions answer
			return s.denied(&acl.DeniedError{Identity: id, Verb: acl.ConfigWrite, Object: acl.Object{x.ID}}, api.PathPropose)
		}
	}
	return nil
}
