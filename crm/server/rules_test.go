package server

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/acl/accounts"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// permit gives the user limited a role with these permissions, and has them count.
func (f *fixture) permit(list ...cib.ACLPermission) {
	f.grant()
	f.configure(func(c *cib.Configuration) {
		c.Roles[0].Permissions = list
		cib.SetValue(c, &c.Properties, "o", "enable-acl", "true")
	})
}

// Roles count from feature level 2 on, and only by a state that the node could read.
func TestPolicy_WithoutRoles(t *testing.T) {
	f := newFixture(t)
	first := *f.state
	first.Feature = command.Level1
	for _, row := range []struct {
		name  string
		state *command.State
		err   error
	}{{"no state", nil, nil}, {"an error", f.state, errors.New("stopping")}, {"level 1", &first, nil}} {
		f.backend.onState = func(context.Context, bool) (*command.State, error) { return row.state, row.err }
		if f.s.policy(t.Context()).Document != nil {
			t.Errorf("%s: roles count", row.name)
		}
		if known := f.s.rules(t.Context()) != [2]uint64{}; known != (row.state == &first) {
			t.Errorf("%s: the rules are known: %v", row.name, known)
		}
	}
}

func TestAccess_Answers(t *testing.T) {
	f := newFixture(t)
	f.configure(func(c *cib.Configuration) {
		c.Resources = []*cib.Resource{{Kind: cib.Group, ID: "site", Members: c.Resources}}
	})
	f.permit(cib.ACLPermission{ID: "p1", Kind: "read", ObjectType: "primitive", Attribute: "type"}, cib.ACLPermission{ID: "p2", Kind: "read", XPath: "//nodes"})
	f.configure(func(c *cib.Configuration) {
		c.Roles[0].Rights = []cib.ACLRight{{Verb: "history:forget", On: "site"}, {Verb: "fence:request", On: "node:n1"}}
	})
	who := callers()
	who["limited"], who["container"] = limited, acl.Identity{UID: 65534}
	xpath := func(verb, path string) string { return "?verb=" + verb + "&object=" + url.QueryEscape(path) }
	for _, row := range []struct{ role, query, want string }{
		{"limited", "", `"on":"primitive with type"`},
		{"limited", "", `"on":"//nodes",`},
		{"limited", "?user=" + limited.User, `"elements":true`},
		{"container", "", "users of containers"},
		{"limited", "?verb=history:forget&object=web", `"allowed":true`},
		{"limited", "?verb=fence:request&object=node:n1", `"allowed":true`},
		{"limited", "?verb=fence:request&object=node:n2", `"allowed":false,"rule":"u-limited (uid:1500) may not`},
		{"limited", xpath("read", "//primitive"), `"allowed":true,"rule":"permissions of u-limited`},
		{"limited", xpath("write", "//primitive"), `"allowed":false,"rule":"no permission to write`},
		{"limited", xpath("read", "//nvpair[@value='hunter2']"), `"allowed":true`},
		{"limited", xpath("read", "//acl_role"), "no element of the configuration"},
		{"limited", xpath("read", "//"+strings.Repeat("a", maxXPath)), "at most 1000 characters"},
		{"root", xpath("write", "//primitive"), `"allowed":true,"rule":"root may do everything`},
	} {
		if w := f.ask(who[row.role], "GET", api.PathAccess+row.query, nil); !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%.60s as %s: %d %s, want %s", row.query, row.role, w.Code, w.Body, row.want)
		}
	}
	if w := f.ask(limited, "GET", api.PathAccess, nil); strings.Contains(w.Body.String(), "containers") {
		t.Errorf("a user is taken for nobody: %s", w.Body)
	}
}

// A holder of the role security exists as a user or group of the node, or as a client with a certificate.
func TestLastHolder_WhoExists(t *testing.T) {
	holder := func(name string) []cib.ACLTarget { return []cib.ACLTarget{{ID: name, Roles: []string{"security"}}} }
	for _, row := range []struct {
		name          string
		given, change func(c *cib.Configuration)
		want          int
	}{
		{"a group", func(c *cib.Configuration) { c.Groups = holder("u-staff") }, func(c *cib.Configuration) { c.Groups = nil }, http.StatusUnprocessableEntity},
		{"a group that does not exist", func(c *cib.Configuration) { c.Groups = holder("u-none") }, func(c *cib.Configuration) { c.Groups = nil }, http.StatusOK},
		{"a client", func(c *cib.Configuration) { c.Targets = append(holder("ann"), c.Targets...) },
			func(c *cib.Configuration) { c.Targets = c.Targets[1:] }, http.StatusUnprocessableEntity},
		{"a client for a group", func(c *cib.Configuration) { c.Groups = holder("u-staff") },
			func(c *cib.Configuration) { c.Groups, c.Targets = nil, holder("ann") }, http.StatusOK},
		{"a role that loses the right", func(c *cib.Configuration) {
			c.Roles = []cib.ACLRole{{ID: "r", Rights: []cib.ACLRight{{Verb: "acl:write"}}}}
			c.Groups = []cib.ACLTarget{{ID: "u-staff", Roles: []string{"r"}}}
		}, func(c *cib.Configuration) { c.Roles[0].Rights[0].Verb = "acl:read" }, http.StatusUnprocessableEntity},
	} {
		f := newFixture(t)
		f.s.cfg.Accounts = &accounts.Directory{Ask: func(_ context.Context, database, key string) (string, error) {
			return map[string]string{"group u-staff": "u-staff:x:70002:"}[database+" "+key], nil
		}}
		f.configure(row.given)
		if code, text := f.edit(acl.Identity{}, false, row.change); code != row.want {
			t.Errorf("%s: %d %s, want %d", row.name, code, text, row.want)
		}
	}
}

// Before roles count there is no document to ask, and questions are answered by the settings of the node.
func TestAccess_BeforeRolesCount(t *testing.T) {
	f := newFixture(t)
	f.state.Feature, f.s.cfg.Policy.ReadGroups = command.Level1, []uint32{limited.GID}
	if w := f.ask(limited, "GET", api.PathAccess+"?verb=read&object=/cib", nil); !strings.Contains(w.Body.String(), `"allowed":false`) {
		t.Errorf("a question about elements: %d %s", w.Code, w.Body)
	}
	if err := f.s.mayDump(t.Context(), acl.Identity{}, &api.DumpRequest{Resource: "web", Program: "dump"}); err != nil {
		t.Errorf("a dump by root: %v", err)
	}
}

// A right on names, however wide, is none on the whole cluster; and the right to a program is none to run it.
func TestAccess_NoRightStandsForAnother(t *testing.T) {
	f := newFixture(t)
	f.grant(cib.ACLRight{Verb: "history:forget", On: "**"}, cib.ACLRight{Verb: "agent:configure"})
	if w := f.ask(limited, "GET", api.PathAccess+"?verb=history:forget", nil); !strings.Contains(w.Body.String(), `"allowed":false`) {
		t.Errorf("a cleanup of everything: %d %s", w.Code, w.Body)
	}
	if err := f.s.mayDump(t.Context(), limited, &api.DumpRequest{Resource: "web", Program: "dump"}); err == nil {
		t.Error("a dump is allowed without agent:run")
	}
}
