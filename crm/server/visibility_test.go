package server

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// as is the context of a request of id.
func as(t *testing.T, id acl.Identity) context.Context {
	return context.WithValue(t.Context(), identityKey{}, func() acl.Identity { return id })
}

// Beside the document a state has values of attributes and actions. Their secrets are masked, and nothing else.
func TestMask_State(t *testing.T) {
	f := newFixture(t)
	st := *f.state
	st.Attributes = []command.AttributeState{{Name: "token", Values: []command.AttributeValue{{Value: "x"}}}, {Name: "rack", Values: []command.AttributeValue{{Value: "a"}}}}
	st.Pending = []command.Pending{
		{Class: "ocf", Provider: "heartbeat", Type: "Dummy", Attributes: map[string]string{"state": "a", "password": "x", "CRM_meta_token": "x"}},
		{Class: "lsb", Type: "unknown", Attributes: map[string]string{"pin": "x", "CRM_meta_timeout": "1"}},
	}
	for name, ctx := range map[string]context.Context{"a reader": as(t, callers()["reader"]), "no request": t.Context()} {
		got := f.s.mask(ctx, &st)
		if got.Attributes[0].Values[0].Value != cib.Hidden || got.Attributes[1].Values[0].Value != "a" ||
			!maps.Equal(got.Pending[0].Attributes, map[string]string{"state": "a", "password": cib.Hidden, "CRM_meta_token": cib.Hidden}) ||
			!maps.Equal(got.Pending[1].Attributes, map[string]string{"pin": cib.Hidden, "CRM_meta_timeout": "1"}) {
			t.Errorf("%s gets %+v and %+v", name, got.Attributes, got.Pending)
		}
	}
	if f.s.mask(as(t, acl.Identity{}), &st) != &st || f.s.mask(t.Context(), nil) != nil {
		t.Error("root does not get the state as it is, or a state is made of none")
	}
}

// Readers share one masked state until the state is another, or agents may have answered meanwhile.
func TestMask_Shared(t *testing.T) {
	f := newFixture(t)
	synctest.Test(t, func(t *testing.T) {
		first := f.s.mask(as(t, callers()["reader"]), f.state)
		if f.s.mask(as(t, callers()["operator"]), f.state) != first {
			t.Error("the same state is masked twice")
		}
		time.Sleep(viewTime)
		if f.s.mask(t.Context(), f.state) == first {
			t.Error("a masked state serves for ever")
		}
		if next := (&command.State{Index: 99}); f.s.mask(t.Context(), next).Index != next.Index {
			t.Error("a masked state serves for another")
		}
	})
}

// Permissions open the routes that can leave out elements, and no others.
func TestAccess_RoutesForPermissions(t *testing.T) {
	for _, row := range []struct {
		xpath, path string
		want        int
	}{
		{"//nodes", api.PathState, http.StatusOK},
		{"//nodes", api.PathCIB, http.StatusOK},
		{"//nodes", api.PathLocal, http.StatusOK},
		{"//nodes", api.PathEvents, http.StatusForbidden},
		{"//nodes", api.PathRevision, http.StatusForbidden},
		{"//nothing", api.PathState, http.StatusOK},
		{"//nothing", api.PathCIB, http.StatusForbidden},
	} {
		f := newFixture(t)
		f.permit(cib.ACLPermission{ID: "p", Kind: "read", XPath: row.xpath})
		f.backend.onLocal = func() api.Local { return api.Local{Decision: "about web"} }
		w := f.ask(limited, "GET", row.path, nil)
		if text := w.Body.String(); w.Code != row.want || strings.Contains(text, "web") || strings.Contains(text, "status_only") {
			t.Errorf("%s with read on %s: %d %s, want %d and nothing of the resource", row.path, row.xpath, w.Code, text, row.want)
		}
	}
}

// Beside its document a state names resources. Who sees a part learns only of those in it.
func TestShow_ResourcesBesideTheDocument(t *testing.T) {
	f := newFixture(t)
	f.configure(addSite)
	f.permit(cib.ACLPermission{ID: "p", Kind: "read", Reference: "site"})
	st := *f.state
	st.Claims = []*command.Claim{{Resource: "app:1", Node: "n1"}, {Resource: "web", Node: "n1"}}
	st.Removed = []command.Removed{{Resource: "web-old"}}
	f.state = &st
	text := f.ask(limited, "GET", api.PathState, nil).Body.String()
	if strings.Contains(text, "web") || !strings.Contains(text, `"app:1"`) || !strings.Contains(text, `"Untried":[{"Resource":"app"`) {
		t.Errorf("he sees %s", text)
	}
	f.backend.onLocal = func() api.Local { return api.Local{Decision: "about web"} }
	if text := f.ask(callers()["reader"], "GET", api.PathLocal, nil).Body.String(); !strings.Contains(text, "about web") {
		t.Errorf("a reader sees %s", text)
	}
}

// XML that cannot be read cannot be reduced or masked, and so is shown only to who sees everything.
func TestShow_UnreadableXML(t *testing.T) {
	f := newFixture(t)
	f.permit(cib.ACLPermission{ID: "p", Kind: "read", XPath: "/cib"})
	request := func(id acl.Identity, v visibility) *http.Request {
		return httptest.NewRequestWithContext(context.WithValue(as(t, id), visibilityKey{}, v), "GET", "/", nil)
	}
	reader := callers()["reader"]
	for _, row := range []struct {
		id    acl.Identity
		sees  visibility
		data  string
		shown bool
	}{
		{acl.Identity{}, seesAll, "<cib", true},
		{reader, seesAll, "<cib", false},
		{limited, seesPart, "<cib", false},
		{reader, seesAll, "<cib><!-- nothing to mask --></cib>", true},
	} {
		data, err := f.s.showXML(request(row.id, row.sees), row.id, []byte(row.data))
		if _, denied := errors.AsType[*acl.DeniedError](err); denied || (err == nil) != row.shown || (string(data) == row.data) != row.shown {
			t.Errorf("%s is shown to %s as %q, %v", row.data, row.id.Name(), data, err)
		}
	}
	for _, stored := range []string{"<", `<x a="1" a="2"/>`} {
		st := &command.State{Document: f.state.Document.Clone()}
		st.Document.Config.Resources[0].Unknown = []cib.Unknown{{XML: stored}}
		if shown, err := f.s.show(request(limited, seesPart), limited, st); err == nil {
			t.Errorf("a state with the element %s is shown as %+v", stored, shown)
		}
	}
}

// A change of who sees a part is judged as he made it: what he cannot see is neither removed nor taken for kept.
func TestRestore_Refusals(t *testing.T) {
	resource := func(id string, unknown ...cib.Unknown) *cib.Object {
		return &cib.Object{Resource: &cib.Resource{ID: id, Class: "lsb", Type: "x", Unknown: unknown}}
	}
	for _, row := range []struct {
		name   string
		change cib.Change
		want   string
	}{
		{"the removal of what is hidden", cib.Change{ID: "web"}, "no permission to write"},
		{"the removal of nothing", cib.Change{ID: "none"}, "no such object"},
		{"a name under which it is not found", cib.Change{ID: "db#x", Object: resource("db")}, "no permission to write"},
		{"what is no XML", cib.Change{ID: "db", Object: resource("db", cib.Unknown{XML: "<"})}, "XML syntax error"},
		{"what is no CIB", cib.Change{ID: "db", Object: resource("db", cib.Unknown{XML: `<x a="1" a="2"/>`})}, "given twice"},
	} {
		f := newFixture(t)
		f.permit(cib.ACLPermission{ID: "p", Kind: "write", XPath: "//nodes"})
		row.change.Kind = cib.KindResource
		w := f.ask(limited, "POST", api.PathPropose, command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: []cib.Change{row.change}}})
		if !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%s: %d %s, want %q", row.name, w.Code, w.Body, row.want)
		}
	}
}

// Another value in place of a masked one is refused unless the caller may write the object, or his permissions decide.
func TestUnhide(t *testing.T) {
	for _, row := range []struct {
		name    string
		prepare func(f *fixture)
		refused bool
	}{
		{"who writes it", func(f *fixture) { f.grant(cib.ACLRight{Verb: "config:write", On: "web"}) }, false},
		{"who writes another", func(f *fixture) { f.grant(cib.ACLRight{Verb: "config:write", On: "db"}) }, true},
		{"who has permissions", func(f *fixture) { f.permit(cib.ACLPermission{ID: "p", Kind: "read", XPath: "/cib"}) }, false},
		{"a cluster without roles, where the rights refuse it", func(f *fixture) { f.state.Feature = command.Level1 }, false},
	} {
		f := newFixture(t)
		row.prepare(f)
		e := edited(f.state, func(c *cib.Configuration) { cib.SetValue(c, &c.Resources[0].Params, "web-p", "password", "guess") })
		if err := f.s.unhide(t.Context(), limited, e.Config); (err != nil) != row.refused {
			t.Errorf("%s: unhide() = %v, want refused %v", row.name, err, row.refused)
		}
	}
}
