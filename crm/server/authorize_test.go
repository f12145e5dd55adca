package server

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// After a start a user's roles are looked up only once the leader has confirmed the state. Root does not wait for that.
func TestAuthorize_AfterAStart(t *testing.T) {
	for role, want := range map[string]bool{"root": false, "reader": true} {
		f := newFixture(t)
		confirmed, entered := false, 0
		f.backend.onState = func(_ context.Context, linear bool) (*command.State, error) {
			confirmed = confirmed || linear
			return f.state, nil
		}
		f.s.cfg.Entered = func(acl.Identity) { entered++ }
		if w := f.ask(callers()[role], "GET", api.PathFigures, nil); w.Code != http.StatusOK || confirmed != want || entered != 1 {
			t.Errorf("%s: %d, confirmed %v, noted %d times", role, w.Code, confirmed, entered)
		}
	}
}

// A certificate counts while it is on the list. Without a state it is not called revoked: then no role counts either.
func TestAuthorize_Certificate(t *testing.T) {
	f := newFixture(t)
	f.s.caught.Store(true)
	for _, row := range []struct {
		certificate string
		state       *command.State
		err         error
		want        string
	}{
		{"4f", f.state, nil, "{"},
		{"50", f.state, nil, "revoked"},
		{"50", nil, nil, "status:read"},
		{"50", f.state, errors.New("stopping"), "status:read"},
	} {
		f.backend.onState = func(context.Context, bool) (*command.State, error) { return row.state, row.err }
		w := f.ask(acl.Identity{UID: acl.NoUID, User: "u-reader", Certificate: row.certificate}, "GET", api.PathFigures, nil)
		if (w.Code == http.StatusOK) != (row.certificate == "4f") || !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%s with error %v: %d %s, want %s", row.certificate, row.err, w.Code, w.Body, row.want)
		}
	}
}

// A stream goes on only while its caller may see just what he was let in for.
func TestAuthorize_AgainWhileItLasts(t *testing.T) {
	for role, want := range map[string]bool{"operator": true, "monitor": false, "": false} {
		f := newFixture(t)
		still := !want
		h := f.s.authorize(api.Endpoint{Path: api.PathEvents, Verb: acl.ConfigRead}, func(_ http.ResponseWriter, r *http.Request, _ acl.Identity) error {
			if !asked(r)() {
				t.Error("it ends although nothing has changed")
			}
			f.configure(func(c *cib.Configuration) {
				c.Targets = []cib.ACLTarget{{ID: "u-security", Roles: []string{"security"}}, {ID: "u-reader", Roles: strings.Fields(role)}}
			})
			still = asked(r)()
			return nil
		})
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(as(t, callers()["reader"]), "GET", api.PathEvents, nil))
		if still != want {
			t.Errorf("a reader who gets the role %q goes on: %v", role, still)
		}
	}
}

// failing is a backend whose node fails at what it is asked to do.
type failing struct{ *fakeBackend }

var errNode = errors.New("the node has failed")

func (failing) Run(context.Context, api.RunRequest, string) (api.RunReply, error) {
	return api.RunReply{}, errNode
}

func (failing) Dump(context.Context, api.DumpRequest, string) (api.DumpReply, error) {
	return api.DumpReply{}, errNode
}

func (failing) Drill(context.Context, api.DrillRequest, string) (api.DrillReply, error) {
	return api.DrillReply{}, errNode
}

func (failing) Secrets(context.Context) ([]api.SecretCheck, error) { return nil, errNode }

// What is allowed reaches the node, whose answer or error comes back. What cannot be read is not authorized as empty.
func TestAuthorize_ThenTheNodeAnswers(t *testing.T) {
	for path, method := range map[string]string{api.PathRun: "POST", api.PathDump: "POST", api.PathDrill: "POST", api.PathSecrets: "GET"} {
		f := newFixture(t)
		admin, body := callers()["admin"], map[string]any{}
		if path == api.PathDrill {
			body["nodes"] = []string{"n1"}
		}
		if w := f.ask(admin, method, path, body); w.Code != http.StatusOK || w.Body.Len() == 0 {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
		if w := f.ask(admin, method, path, "no object"); method == "POST" && w.Code != http.StatusBadRequest {
			t.Errorf("%s with a wrong body: %d %s", path, w.Code, w.Body)
		}
		f.s.cfg.Backend = failing{f.backend}
		if w := f.ask(admin, method, path, body); !strings.Contains(w.Body.String(), errNode.Error()) {
			t.Errorf("%s on a node that fails: %d %s", path, w.Code, w.Body)
		}
	}
}

// proposing is a backend that keeps the entry which it is given, and answers as it is told.
type proposing struct {
	*fakeBackend
	entry   *command.Entry
	outcome command.Outcome
	err     error
}

func (b *proposing) Propose(_ context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	b.entry = e
	return 1, b.outcome, b.err
}

// Each row is refused before it reaches the log, with the status of its cause.
func TestSubmit_Refusals(t *testing.T) {
	attribute := func(name, value string) *command.Entry {
		return &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: name, Value: value}}}
	}
	removal := &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: []cib.Change{{Kind: cib.KindACLTarget, ID: "none"}}}}
	for _, row := range []struct {
		name    string
		entry   *command.Entry
		prepare func(f *fixture)
		want    int
	}{
		{"an entry of the cluster", &command.Entry{Kind: command.KindResults}, nil, http.StatusBadRequest},
		{"a text past its limit", attribute(strings.Repeat("a", api.MaxName+1), "1"), nil, http.StatusBadRequest},
		{"what a node says of its watchdog", attribute(command.WatchdogAttribute, "1"), nil, http.StatusBadRequest},
		{"what it says of unfencing", attribute(command.UnfencingAttribute, "1"), nil, http.StatusBadRequest},
		{"no state", attribute("a", "1"), func(f *fixture) {
			f.backend.onState = func(context.Context, bool) (*command.State, error) { return nil, ErrNoQuorum }
		}, http.StatusServiceUnavailable},
	} {
		f := newFixture(t)
		backend := &proposing{fakeBackend: f.backend}
		f.s.cfg.Backend = backend
		if row.prepare != nil {
			row.prepare(f)
		}
		_, err := f.s.submit(t.Context(), acl.Identity{}, row.entry)
		if _, byTheLog := errors.AsType[*RefusedError](err); err == nil || byTheLog || backend.entry != nil {
			t.Errorf("%s: submit() = %#v, proposed %v", row.name, err, backend.entry != nil)
		} else if status, _ := f.s.answerTo(err); status != row.want {
			t.Errorf("%s: %d %v, want %d", row.name, status, err, row.want)
		}
	}
	f := newFixture(t)
	f.configure(func(c *cib.Configuration) { c.Targets = []cib.ACLTarget{{ID: "ann", Roles: []string{"security"}}} })
	if w := f.ask(acl.Identity{}, "POST", api.PathPropose, removal); w.Code != http.StatusUnprocessableEntity {
		t.Errorf("the removal of a user who is not there: %d %s", w.Code, w.Body)
	}
}

// Below level 2 entries name nobody, and the role security has no holder to keep. An open outcome is never a refusal.
func TestSubmit_WhatIsProposed(t *testing.T) {
	f := newFixture(t)
	backend := &proposing{fakeBackend: f.backend, outcome: command.Outcome{Err: errors.New("refused")}, err: ErrUnknown}
	f.s.cfg.Backend = backend
	f.configure(func(c *cib.Configuration) { c.Targets = []cib.ACLTarget{{ID: "ann", Roles: []string{"security"}}} })
	f.state.Feature = command.Level1
	_, err := f.s.submit(t.Context(), acl.Identity{}, edited(f.state, func(c *cib.Configuration) { c.Targets = nil }))
	if !errors.Is(err, ErrUnknown) || backend.entry.Who != nil {
		t.Errorf("submit() = %v with the entry %+v", err, backend.entry)
	}
}

// Hidden elements are put back only into changes of the configuration by who sees a part of it.
func TestSubmit_WhoSeesAPart(t *testing.T) {
	hidden := []cib.ACLPermission{{ID: "p1", Kind: "read", XPath: "/cib"}, {ID: "p2", Kind: "deny", XPath: "//nvpair[@name='state']"}}
	cleanup := &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: "web"}}
	f := newFixture(t)
	f.s.cfg.Denied = nil
	f.permit(hidden...)
	if w := f.ask(limited, "POST", api.PathPropose, cleanup); w.Code != http.StatusForbidden {
		t.Errorf("a cleanup without the right: %d %s", w.Code, w.Body)
	}
	f.configure(func(c *cib.Configuration) { c.Roles[0].Rights = []cib.ACLRight{{Verb: "admin"}} })
	code, text := f.edit(limited, false, func(c *cib.Configuration) { c.Resources[0].Params[0].Pairs = c.Resources[0].Params[0].Pairs[:1] })
	if _, kept := cib.Value(f.state.Document.Config.Resources[0].Params, "state"); code != http.StatusOK || kept {
		t.Errorf("who reads all by a right removes a parameter: %d %s, kept %v", code, text, kept)
	}

	// Without permissions nothing is put back, so that a change of access rules alone is taken as it is.
	f = newFixture(t)
	f.grant(cib.ACLRight{Verb: "acl:write"})
	if code, text := f.edit(limited, false, func(c *cib.Configuration) { c.Targets[0].Roles = nil }); code != http.StatusOK || len(f.state.Document.Config.Targets[0].Roles) > 0 {
		t.Errorf("a role is taken away: %d %s, and %v is left", code, text, f.state.Document.Config.Targets[0])
	}
}

// A drill needs the right to fence each node that it cuts off.
func TestAuthorize_DrillOfEachNode(t *testing.T) {
	f := newFixture(t)
	for role, want := range map[string]bool{"fencer": true, "operator": false} {
		w := httptest.NewRecorder()
		err := f.s.drill(w, httptest.NewRequest("POST", api.PathDrill, strings.NewReader(`{"nodes":["n1"]}`)), callers()[role])
		if (err == nil) != want {
			t.Errorf("%s: drill() = %v, want allowed %v", role, err, want)
		}
	}
}
