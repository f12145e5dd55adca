package server

import (
	"net/http"
	"os/user"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// edit changes the configuration as somebody would.
func (f *fixture) edit(id acl.Identity, force bool, change func(c *cib.Configuration)) (int, string) {
	f.t.Helper()
	after := f.state.Document.Clone()
	change(&after.Config)
	e := &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(f.state.Document, after), Based: map[string]uint64{}, Force: force}}
	for i := range e.Config.Changes {
		e.Config.Based[e.Config.Changes[i].Key()] = f.state.Index
	}
	w := f.ask(id, "POST", api.PathPropose, e)
	return w.Code, w.Body.String()
}

// What is not there is told as everything else.
func TestUnknown(t *testing.T) {
	f := newFixture(t)
	for _, row := range []struct {
		method, path string
		status       int
		want         string
	}{
		{"GET", "/v2/node", 404, `"code":"not-found"`}, {"GET", "/", 404, `"code":"not-found"`}, {"DELETE", "/v2/nodes", 405, `/v2/nodes takes GET, not DELETE`}, {"PUT", api.PathMessages, 405, `takes GET and POST`},
	} {
		w := f.ask(acl.Identity{}, row.method, row.path, nil)
		if w.Code != row.status || !strings.Contains(w.Body.String(), row.want) || w.Header().Get("Content-Type") != api.JSON {
			t.Errorf("%s %s: %d %s", row.method, row.path, w.Code, w.Body.String())
		}
	}
}

// The last one who exists and may give roles stays, whoever else is named in the configuration.
func TestLastHolder(t *testing.T) {
	f := newFixture(t)
	me, err := user.Current()
	if err != nil {
		t.Skip(err)
	}
	if code, text := f.edit(acl.Identity{}, false, func(c *cib.Configuration) {
		c.Targets = append(c.Targets, cib.ACLTarget{ID: me.Username, Roles: []string{"security"}})
	}); code != http.StatusOK {
		t.Fatal(text)
	}
	without := func(c *cib.Configuration) { c.Targets = c.Targets[:len(c.Targets)-1] }
	if code, text := f.edit(acl.Identity{}, false, without); code != http.StatusUnprocessableEntity || !strings.Contains(text, "none exists here") {
		t.Errorf("the last holder is removed: %d %s", code, text)
	}
	if code, text := f.edit(acl.Identity{}, true, without); code != http.StatusOK {
		t.Errorf("with force: %d %s", code, text)
	}
}

// A role that allows to stop is enough to stop.
func TestRoleToStop(t *testing.T) {
	f := newFixture(t)
	f.edit(acl.Identity{}, false, func(c *cib.Configuration) {
		c.Roles = []cib.ACLRole{{ID: "stopper", Rights: []cib.ACLRight{{Verb: "resource:stop", On: "web"}}}}
		c.Targets = append(c.Targets, cib.ACLTarget{ID: "stan", Roles: []string{"stopper"}})
	})
	stan := acl.Identity{UID: 1500, GID: 1500, User: "stan"}
	if w := f.ask(stan, "GET", api.PathState+"?part=configuration&resource=web", nil); w.Code != 200 || !strings.Contains(w.Body.String(), "/run/web") || strings.Contains(w.Body.String(), "hunter2") {
		t.Errorf("he sees %d %s", w.Code, w.Body.String())
	}
	role := func(value string) func(c *cib.Configuration) {
		return func(c *cib.Configuration) {
			cib.SetValue(c, &c.Resources[0].Params, "web-p", "password", cib.Hidden) // as he got it
			cib.SetValue(c, &c.Resources[0].Meta, "web-m", "target-role", value)
		}
	}
	if code, text := f.edit(stan, false, role("Stopped")); code != http.StatusOK {
		t.Errorf("stop: %d %s", code, text)
	}
	if code, text := f.edit(stan, false, role("Started")); code != http.StatusForbidden {
		t.Errorf("start: %d %s", code, text)
	}
}

// What is asked about Pacemaker's permissions is answered as they are applied; a resource that one may not see does not tell of its failures,
// and does not stand in the way of changes of others.
func TestAccess_AskedOfPermissions(t *testing.T) {
	f := newFixture(t)
	if code, text := f.edit(acl.Identity{}, false, func(c *cib.Configuration) {
		c.Resources = append(c.Resources, &cib.Resource{ID: "db", Class: "ocf", Provider: "heartbeat", Type: "Dummy"})
		c.Constraints = append(c.Constraints, cib.Constraint{Kind: cib.Colocation, ID: "both", Resource: "web", With: "db", Score: "INFINITY"},
			cib.Constraint{Kind: cib.Order, ID: "first", First: "db", Then: "web"})
		c.Tags = append(c.Tags, cib.Tag{ID: "all", Refs: []string{"web", "db"}})
		c.Roles = []cib.ACLRole{{ID: "webmaster", Permissions: []cib.ACLPermission{{ID: "p1", Kind: "read", XPath: "/cib"}, {ID: "p2", Kind: "deny", Reference: "db"},
			{ID: "p3", Kind: "write", XPath: "//nvpair[@name='target-role']"}, {ID: "p4", Kind: "write", XPath: "//constraints"}}}}
		c.Targets = append(c.Targets, cib.ACLTarget{ID: "wim", Roles: []string{"webmaster"}})
		cib.SetValue(c, &c.Properties, "o", "enable-acl", "true")
	}); code != http.StatusOK {
		t.Fatal(text)
	}
	if _, out := f.apply(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: "fail-count-db#monitor_10000", Value: "3"}, {Node: "n1", Name: "fail-count-web#monitor_10000", Value: "4"}}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	wim := acl.Identity{UID: 1500, GID: 1500, User: "wim"}
	for _, path := range []string{api.PathState, api.PathCIB} {
		if w := f.ask(wim, "GET", path, nil); w.Code != 200 || strings.Contains(w.Body.String(), "fail-count-db") || !strings.Contains(w.Body.String(), "fail-count-web") {
			t.Errorf("%s: %d %s", path, w.Code, w.Body.String())
		}
	}
	for query, want := range map[string]string{
		"":                                              `"verb":"deny","on":"id db","rule":"role webmaster of user wim"`,
		"?verb=resource:stop&object=web":                `"allowed":true`,
		"?verb=resource:stop&object=db":                 `"allowed":true`, // the deeper permission wins, there as well
		"?verb=resource:manage&object=web":              `"allowed":false`,
		"?verb=resource:move&object=web":                `"allowed":true`,
		"?verb=config:read":                             `"allowed":true`,
		"?verb=config:write&object=web":                 "ask about write with an XPath",
		"?verb=node:standby&object=node:n1":             `"allowed":false`,
		"?verb=token:issue":                             `"allowed":false`,
		"?verb=write&object=//nvpair[@name='password']": `"allowed":false`,
	} {
		if w := f.ask(wim, "GET", api.PathAccess+query, nil); w.Code != 200 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %s", query, w.Code, w.Body.String(), want)
		}
	}
	if w := f.ask(wim, "POST", api.PathResourceDo, api.ResourceOrder{Resource: "web", Order: "stop"}); w.Code != 200 {
		t.Errorf("stop: %d %s", w.Code, w.Body.String())
	}
}
