package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// What is misspelt is named, and nothing is done.
func TestPublic_UnknownIsRefusedByName(t *testing.T) {
	f := newFixture(t)
	for _, row := range []struct {
		method, path string
		body         any
		code         int
		want         string
	}{
		{"POST", api.PathResourceDo, map[string]string{"resource": "web", "order": "stop", "forse": "yes"}, 400, `unknown field \"forse\"`},
		{"POST", api.PathResourceDo, map[string]string{"resource": "web", "order": "halt"}, 400, "none of start, stop"},
		{"POST", api.PathResourceDo, map[string]string{"resource": "wep", "order": "stop"}, 404, "no resource"},
		{"POST", api.PathResourceDo, map[string]int{"resource": 1}, 400, "resource"},
		{"POST", api.PathNodeOrder, map[string]string{"node": "n9", "order": "standby"}, 404, "no node"},
		{"POST", api.PathToken2, map[string]string{"nod": "n9"}, 400, `unknown field \"nod\"`},
		{"GET", api.PathNodes + "?nam=n1", nil, 400, "takes none"},
		{"GET", api.PathEvents2 + "?kinds=node", nil, 400, "it takes after, kind, node, resource"},
		{"GET", api.PathAgents2 + "?class=OFC", nil, 400, "none of ocf, stonith"},
		{"GET", api.PathMetadata2, nil, 400, "agent"},
		{"GET", api.PathMetadata2 + "?agent=nix:Dummy", nil, 400, "expected ocf"},
		{"POST", api.PathToken2, map[string]any{"lifetime": -1}, 400, "at least 0 and at most"},
		{"POST", api.PathToken2, map[string]any{"lifetime": 1 << 40}, 400, "at least 0 and at most"},
		{"GET", api.PathDefinition + "?form=yaml", nil, 400, "neither xml nor toml"},
	} {
		before := f.state.Index
		w := f.ask(acl.Identity{}, row.method, row.path, row.body)
		var e api.Error
		if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil || e.Code == "" || e.Hint == "" {
			t.Errorf("%s: %s is no error with a code and a next step", row.path, w.Body.String())
		}
		if w.Code != row.code || !strings.Contains(w.Body.String(), row.want) || f.state.Index != before {
			t.Errorf("%s %v: %d %s, want %d with %s", row.path, row.body, w.Code, w.Body.String(), row.code, row.want)
		}
	}
	// Who may not give the order does not learn whether there is such a resource.
	for _, name := range []string{"web", "wep"} {
		if w := f.ask(callers()["fencer"], "POST", api.PathResourceDo, api.ResourceOrder{Resource: name, Order: "stop"}); w.Code != http.StatusForbidden {
			t.Errorf("stop %s as fencer: %d %s", name, w.Code, w.Body.String())
		}
	}
	// Version 1 goes on to pass over what it does not know.
	if w := f.ask(acl.Identity{}, "POST", api.PathToken, map[string]string{"nod": "n9"}); w.Code != http.StatusOK {
		t.Errorf("version 1: %d %s", w.Code, w.Body.String())
	}
}

func TestPublic_Orders(t *testing.T) {
	f := newFixture(t)
	for _, row := range []struct {
		path, name, order string
		got               func(c *cib.Configuration) string
		want              string
	}{
		{api.PathResourceDo, "web", "stop", func(c *cib.Configuration) string { v, _ := cib.Value(c.Resources[0].Meta, "target-role"); return v }, "Stopped"},
		{api.PathResourceDo, "web", "start", func(c *cib.Configuration) string { v, _ := cib.Value(c.Resources[0].Meta, "target-role"); return v }, "Started"},
		{api.PathResourceDo, "web", "unmanage", func(c *cib.Configuration) string { v, _ := cib.Value(c.Resources[0].Meta, "is-managed"); return v }, "false"},
		{api.PathResourceDo, "web", "cleanup", func(*cib.Configuration) string { return "" }, ""},
		{api.PathNodeOrder, "n1", "standby", func(c *cib.Configuration) string { v, _ := cib.Value(c.Nodes[0].Attributes, "standby"); return v }, "on"},
		{api.PathNodeOrder, "n1", "ready", func(c *cib.Configuration) string { v, _ := cib.Value(c.Nodes[0].Attributes, "maintenance"); return v }, "off"},
	} {
		w := f.ask(callers()["operator"], "POST", row.path, map[string]string{map[string]string{api.PathResourceDo: "resource", api.PathNodeOrder: "node"}[row.path]: row.name, "order": row.order})
		if got := row.got(&f.state.Document.Config); w.Code != http.StatusOK || got != row.want {
			t.Errorf("%s %s: %d %s, then %q, want %q", row.order, row.name, w.Code, w.Body.String(), got, row.want)
		}
	}
	if v, _ := cib.Value(f.state.Document.Config.Resources[0].Params, "password"); v != "hunter2" {
		t.Errorf("the parameters did not stay: %q", v)
	}
	if who := f.state.Changes[len(f.state.Changes)-1].Who(); who != "u-operator (uid:1002)" {
		t.Errorf("the record names %s", who)
	}
}

func TestPublic_Walks(t *testing.T) {
	f := newFixture(t)
	if _, out := f.apply(&command.Entry{Kind: command.KindMemberAdd, MemberAdd: &command.MemberAdd{Name: "n2", Key: []byte("key2"),
		Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.2"}}, Feature: command.FeatureLevel}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	f.configure(func(c *cib.Configuration) { // no heartbeats are on this link, and it is not dead for that
		c.Cluster.Links = []cib.LinkSettings{{Name: "office", Purpose: cib.LinkAPI}}
		for i := range c.Nodes {
			c.Nodes[i].Links = append(c.Nodes[i].Links, cib.NodeLink{Link: "office", Address: "10.1.0." + c.Nodes[i].ID})
		}
	})
	f.backend.onLocal = func() api.Local {
		return api.Local{Node: "n1", Leader: "n1", Quorate: true, Matrix: []api.Row{{Node: "n1", Hears: []string{"n2/lan"}}}}
	}
	for path, want := range map[string]string{
		api.PathLinks: `[{"from":"n1","to":"n2","link":"lan","up":true,"loss":0.2,"state":"degraded"},{"from":"n2","to":"n1","link":"lan","up":false,"state":"dead"}]`,
		api.PathNodes: `"name":"n2","id":"2","state":`, api.PathResources: `[{"id":"web","kind":"primitive","agent":"ocf:heartbeat:Dummy","role":"Stopped"`,
		api.PathCluster: `"answers":"n1","leader":"n1","quorate":true`, api.PathFailures: `[]`, api.PathOperations: `[]`,
	} {
		if w := f.ask(callers()["monitor"], "GET", path, nil); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %s", path, w.Code, w.Body.String(), want)
		}
	}
}

// Who takes a node back means all of its standby, that until the next boot, too.
func TestOrder_OnlineEndsTransientStandby(t *testing.T) {
	f := newFixture(t)
	standby := []command.Attribute{{Node: "n1", Name: "standby", Value: "on"}, {Node: "n1", Name: cib.BootedAttribute, Value: "1"}}
	if _, out := f.apply(&command.Entry{Kind: command.KindAttributes, Attributes: standby}); out.Err != nil {
		t.Fatal(out.Err)
	}
	w := f.ask(callers()["operator"], "POST", api.PathNodeOrder, api.NodeOrder{Node: "n1", Order: "online"})
	if left := f.state.Resume("n1"); w.Code != http.StatusOK || len(left) > 0 {
		t.Errorf("online: %d %s, left: %v", w.Code, w.Body, left)
	}
}

// configure changes the configuration as root.
func (f *fixture) configure(edit func(c *cib.Configuration)) {
	f.t.Helper()
	if _, out := f.apply(edited(f.state, edit)); out.Err != nil {
		f.t.Fatal(out.Err)
	}
}

// edited is the entry that a client proposes for an edit of the state that it sees.
func edited(st *command.State, edit func(c *cib.Configuration)) *command.Entry {
	after := st.Document.Clone()
	edit(&after.Config)
	c := &command.Config{Changes: cib.Diff(st.Document, after), Based: map[string]uint64{}}
	for i := range c.Changes {
		c.Based[c.Changes[i].Key()] = st.Objects.Of(c.Changes[i].Key())
	}
	return &command.Entry{Kind: command.KindConfig, Config: c}
}

func addSite(c *cib.Configuration) {
	c.Resources = append(c.Resources, &cib.Resource{Kind: cib.Group, ID: "site", Members: []*cib.Resource{
		{Kind: cib.Primitive, ID: "ip", Class: "lsb", Type: "x"}, {Kind: cib.Primitive, ID: "app", Class: "lsb", Type: "x"}}})
}

// Failures are recorded for primitives: to clean up a group is to clean up its members.
func TestOrder_CleanupOfAGroup(t *testing.T) {
	f := newFixture(t)
	f.configure(addSite)
	failed := []cib.HistoryOp{{ID: "x_last_failure_0", Operation: "start", RC: 1}}
	f.state.Document.Status.Nodes = []cib.NodeState{{ID: "1", Name: "n1", History: []cib.ResourceHistory{{ID: "app", Operations: failed}, {ID: "web", Operations: failed}}}}
	w := f.ask(callers()["operator"], "POST", api.PathResourceDo, api.ResourceOrder{Resource: "site", Order: "cleanup"})
	if left := f.state.Document.Status.Nodes[0].History; w.Code != http.StatusOK || len(left) != 1 || left[0].ID != "web" {
		t.Errorf("cleanup: %d %s, left: %v", w.Code, w.Body, left)
	}
}

func TestOrder_Moves(t *testing.T) {
	f := newFixture(t)
	for _, row := range []struct {
		role, order, node string
		code              int
		want              string
	}{
		{"operator", "ban", "n1", 200, "cli-ban-web-on-n1"}, {"operator", "move", "n1", 200, "cli-prefer-web"}, {"fencer", "clear", "", 403, "cli-prefer-web"},
		{"operator", "clear", "", 200, ""}, {"operator", "move", "n9", 404, ""}, {"operator", "move", "", 400, ""}, {"operator", "stop", "n1", 400, ""},
	} {
		w := f.ask(callers()[row.role], "POST", api.PathResourceDo, map[string]string{"resource": "web", "order": row.order, "node": row.node})
		got := ""
		for _, k := range f.state.Document.Config.Constraints {
			got += k.ID
		}
		if w.Code != row.code || got != row.want {
			t.Errorf("%+v: %d %s, constraints %q", row, w.Code, w.Body, got)
		}
	}
}

// Who may only look is told, and recorded with, what he tried. The answer does not depend on what is hidden from him.
func TestRefusal_NamesTheAttempt(t *testing.T) {
	f := newFixture(t)
	stop := func(c *cib.Configuration) {
		cib.SetValue(c, &c.Resources[0].Meta, "web-meta", "target-role", "Stopped")
	}
	for role, seen := range map[string]*command.State{"monitor": f.state.Status(), "reader": withoutSecrets(f.state, f.s.private(t.Context()), nil)} {
		for _, row := range []struct {
			path string
			body any
			want string
		}{
			{api.PathPropose, edited(seen, stop), "resource:stop web"},
			{api.PathPropose, edited(f.state, stop), "config:write web"}, // with the right password
			{api.PathPropose, edited(seen, func(c *cib.Configuration) { cib.SetValue(c, &c.Nodes[0].Attributes, "nodes-1", "standby", "on") }), "node:standby node:n1"},
			{api.PathPropose, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: "web"}}, "history:forget web"},
			{api.PathPropose, &command.Entry{Kind: command.KindConfig, Config: &command.Config{}}, "config:write"},
			{api.PathPropose, &command.Entry{Kind: command.KindForget}, "config:write"},
			{api.PathPropose, "nonsense", "config:write"},
			{api.PathResourceDo, api.ResourceOrder{Resource: "web", Order: "start"}, "resource:start web"},
			{api.PathResourceDo, api.ResourceOrder{Resource: "made-up", Order: "start"}, "resource:start"},
			{api.PathNodeOrder, api.NodeOrder{Node: "n1", Order: "ready"}, "node:maintenance node:n1"},
		} {
			f.denied = nil
			before := f.state
			w := f.ask(callers()[role], "POST", row.path, row.body)
			if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "("+row.want+")") || f.state != before ||
				len(f.denied) != 1 || !strings.Contains(f.denied[0], strings.Fields(row.want)[0]) {
				t.Errorf("%s: %d %s, recorded %v, want %s", role, w.Code, w.Body, f.denied, row.want)
			}
		}
	}
}

// No body makes the server panic, and none lets a reader change anything.
func FuzzBodies(f *testing.F) {
	for _, body := range []string{`{"resource":"web","order":"move","node":"n1"}`, `{"node":"n1","order":"standby"}`, `null`,
		fmt.Sprintf(`{"Kind":%d,"Config":{"Changes":[{"Kind":"resource","ID":"web","Object":{}}]}}`, command.KindConfig),
		fmt.Sprintf(`{"Kind":%d,"Config":{"Changes":[{"Kind":"resource","ID":"web","Object":{"Resource":{"ID":"web","Members":[null]}}}]}}`, command.KindConfig)} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if !json.Valid(body) {
			return
		}
		x := newFixture(t)
		for _, path := range []string{api.PathPropose, api.PathResourceDo, api.PathNodeOrder} {
			before := x.state
			if w := x.ask(callers()["reader"], "POST", path, json.RawMessage(body)); w.Code != http.StatusForbidden || x.state != before {
				t.Errorf("%s as reader: %d %s", path, w.Code, w.Body)
			}
			if w := x.ask(callers()["operator"], "POST", path, json.RawMessage(body)); w.Code >= 500 {
				t.Errorf("%s as operator: %d %s", path, w.Code, w.Body)
			}
		}
	})
}

// A password that stands in the open, as in an upgraded cluster, does not keep an operator from his work.
func TestOperator_HiddenPassword(t *testing.T) {
	f := newFixture(t)
	stop := func(c *cib.Configuration) {
		cib.SetValue(c, &c.Resources[0].Meta, "web-meta", "target-role", "Stopped")
	}
	if w := f.ask(callers()["operator"], "POST", api.PathPropose, edited(f.state, stop)); w.Code != http.StatusForbidden {
		t.Errorf("with the password guessed: %d %s", w.Code, w.Body)
	}
	w := f.ask(callers()["operator"], "POST", api.PathPropose, edited(withoutSecrets(f.state, f.s.private(t.Context()), nil), stop))
	if v, _ := cib.Value(f.state.Document.Config.Resources[0].Params, "password"); w.Code != http.StatusOK || v != "hunter2" {
		t.Errorf("as he sees it: %d %s, then the password is %q", w.Code, w.Body, v)
	}
}

// Who may not see passwords sees no parameter of an agent that cannot be asked, neither in the configuration nor in an operation under way.
func TestReader_UnknownAgent(t *testing.T) {
	f := newFixture(t)
	st := *f.state
	st.Document = st.Document.Clone()
	r := st.Document.Config.Resources[0]
	r.Type = "Nothing"
	cib.SetValue(&st.Document.Config, &r.Params, "web-params", "pin", "CANARY")
	cib.SetValue(&st.Document.Config, &st.Document.Config.ResourceDefaults, "defaults", "password", "CANARY")
	st.Pending = []command.Pending{{Resource: r.ID, Class: r.Class, Provider: r.Provider, Type: r.Type, Attributes: map[string]string{"pin": "CANARY"}}}
	f.state = &st
	if w := f.ask(callers()["reader"], "GET", api.PathState, nil); w.Code != http.StatusOK || strings.Contains(w.Body.String(), "CANARY") {
		t.Errorf("a reader gets %d %s", w.Code, w.Body)
	}
}

func TestStreams_OneTooMany(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	f := newFixture(t)
	f.grant(cib.ACLRight{Verb: "monitor"}, cib.ACLRight{Verb: "client:name"})
	for range maxStreams {
		f.s.streams.take(holder(limited), false)
	}
	for _, path := range []string{api.PathEvents2, api.PathMessages + "?name=n"} {
		if w := f.ask(limited, "GET", path, nil); w.Code != http.StatusTooManyRequests || !strings.Contains(w.Body.String(), `"code":"busy"`) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}
