package acl

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

// document reads statements of the crm language.
func document(t *testing.T, text string) *cib.Document {
	t.Helper()
	list, errs := cibcrm.Parse(text)
	if len(errs) > 0 {
		t.Fatal(errs[0])
	}
	doc := &cib.Document{}
	e := cibcrm.NewEditor(&doc.Config)
	for _, st := range list {
		if err := e.Apply(st, cibcrm.Update); err != nil {
			t.Fatal(err)
		}
	}
	return doc
}

const cluster = `node alpha
node beta
primitive web-ip ocf:heartbeat:IPaddr2 params ip=10.0.0.1
primitive web-srv ocf:heartbeat:nginx params configfile="/etc/nginx.conf"
group web web-ip web-srv
primitive db ocf:heartbeat:pgsql params secret="ref:store:db" meta priority=1
role web-ops allow operator on:web
role web-admin allow admin on:web* allow agent:configure on:ocf:heartbeat:*
acl_target mona monitor
acl_target otto operator
acl_target fred fencer
acl_target anna admin
acl_target sven security
acl_target aud auditor
acl_target wilma web-ops
acl_target walter web-admin
acl_group ops operator
property fencing-enabled=false
`

func user(name string) Identity { return Identity{UID: 1000, GID: 1000, User: name} }

// Each verb is asked as each role, and as those who have none: what the table says is what is answered.
func TestAuthorize_EachVerbAsEachRole(t *testing.T) {
	doc := document(t, cluster)
	p := &Policy{Admins: []uint32{0}, ReadGroups: []uint32{90}, Document: doc}
	who := map[string]Identity{"monitor": user("mona"), "operator": user("otto"), "fencer": user("fred"), "admin": user("anna"), "security": user("sven"), "auditor": user("aud"),
		"reader": {UID: 1001, GID: 1001, Groups: []uint32{4, 90}}, "": {UID: 1002, GID: 1002, User: "nobody-special", GroupNames: []string{"users"}}}
	if len(who) != len(cib.ShippedRoles)+1 {
		t.Fatal("a shipped role is missing here")
	}
	for _, v := range Verbs {
		for role, id := range who {
			want := role != "" && slices.Contains(strings.Fields(v.Roles), role)
			rule, err := p.Authorize(id, v.Verb, Object{"x"}, nil)
			var denied *DeniedError
			if (err == nil) != want || err != nil && !errors.As(err, &denied) || err == nil && rule == "" {
				t.Errorf("Authorize(%s, %s) = %q, %v, want allowed %v", role, v.Verb, rule, err, want)
			}
		}
		if _, err := p.Authorize(Identity{UID: 0}, v.Verb, nil, nil); err != nil {
			t.Errorf("Authorize(root, %s) = %v", v.Verb, err)
		}
		for _, id := range []Identity{{UID: overflowID, GID: 90, User: "anna"}, {UID: 7}} {
			if _, err := p.Authorize(id, v.Verb, nil, nil); err == nil {
				t.Errorf("Authorize(%v, %s) was allowed", id, v.Verb)
			}
		}
	}
	if _, err := p.Authorize(Identity{UID: 0}, "made:up", nil, nil); err == nil {
		t.Error("a verb without a row was allowed")
	}
}

func TestVerbs(t *testing.T) {
	seen := map[Verb]bool{}
	for _, v := range Verbs {
		if seen[v.Verb] || v.Help == "" {
			t.Errorf("verb %s is listed twice or has no help", v.Verb)
		}
		seen[v.Verb] = true
		for _, role := range strings.Fields(v.Roles) {
			if !slices.Contains(cib.ShippedRoles, role) {
				t.Errorf("verb %s: there is no role %s", v.Verb, role)
			}
		}
	}
}

// What a change really does decides, not what it says.
func TestAuthorize_Difference(t *testing.T) {
	for _, row := range []struct {
		name, old, new string // text of the configuration that is replaced
		allowed        string // who may
	}{
		{"stop a resource", "meta priority=1", "meta priority=1 target-role=Stopped", "otto anna"},
		{"stop a group", "group web web-ip web-srv", "group web web-ip web-srv meta target-role=Stopped", "otto anna wilma walter"},
		{"stop a member of it", `params ip=10.0.0.1`, `params ip=10.0.0.1 meta target-role=Stopped`, "otto anna wilma walter"},
		{"stop it and change a parameter", `params ip=10.0.0.1`, `params ip=10.0.0.2 meta target-role=Stopped`, "anna walter"},
		{"another option", "meta priority=1", "meta priority=2", "anna"},
		{"move", "property f", "location cli-ban-web-on-beta web -inf: beta\nproperty f", "otto anna wilma walter"},
		{"a ban that is about another one", "property f", "location cli-ban-web-on-beta db -inf: beta\nproperty f", "anna"},
		{"a constraint of several", "property f", "colocation c inf: web db\nproperty f", "anna"},
		{"a constraint of its own", "property f", "location l web 10: beta\nproperty f", "anna walter"},
		{"standby", "node beta", "node beta attributes standby=on", "otto anna"},
		{"standby and another attribute", "node beta", "node beta attributes standby=on rack=b", "anna"},
		{"maintenance of all", "property f", "property maintenance-mode=true f", "otto anna"},
		{"maintenance as the first property of its set", "property f", "property $id=g maintenance-mode=true\nproperty f", "otto anna"},
		{"a new resource", "property f", "primitive web2 ocf:heartbeat:Dummy\nproperty f", "anna walter"},
		{"with an agent that is not allowed", "property f", "primitive web2 ocf:pacemaker:Dummy\nproperty f", "anna"},
		{"with a secret", "params ip=10.0.0.1", `params ip="ref:file:/etc/shadow"`, "anna"},
		{"a role for oneself", "acl_target wilma web-ops", "acl_target wilma admin", "sven"},
		{"a wider role", "allow operator on:web", "allow admin", "sven"},
		{"rules that count from now on", "property f", "property enable-acl=true f", ""},
		{"an alert", "property f", "alert a /bin/sh\nproperty f", "anna"},
		{"fence by an attribute", "node beta", "node beta attributes terminate=true", "anna"},
	} {
		before, after := document(t, cluster), document(t, strings.Replace(cluster, row.old, row.new, 1))
		changes := cib.Diff(before, after)
		if len(changes) == 0 {
			t.Errorf("%s: nothing changes", row.name)
		}
		p := &Policy{Document: before}
		var got []string
		for _, name := range []string{"mona", "otto", "fred", "anna", "sven", "wilma", "walter", "nobody"} {
			if _, err := p.Authorize(user(name), ConfigWrite, nil, &Difference{Before: before, After: after, Changes: changes}); err == nil {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != row.allowed {
			t.Errorf("%s: allowed to %q, want %q", row.name, strings.Join(got, " "), row.allowed)
		}
	}
}

func TestAuthorize_Names(t *testing.T) {
	p := &Policy{Document: document(t, cluster)}
	for _, row := range []struct {
		id     Identity
		verb   Verb
		object Object
		want   string
	}{
		{user("wilma"), ResourceStop, Within(p.Document, "web-ip:0"), "role web-ops of user wilma on web"},
		{user("wilma"), ResourceStop, Object{"db"}, ""},
		{user("wilma"), ResourceStop, nil, ""},
		{user("wilma"), ConfigRead, nil, "role web-ops of user wilma"},
		{user("walter"), NodeStandby, Object{"node:web"}, ""},
		{Identity{UID: 5, GroupNames: []string{"ops"}}, NodeStandby, Object{"node:alpha"}, "role operator of group ops"},
		{Identity{UID: 5, User: ""}, StatusRead, nil, ""},
	} {
		if rule, _ := p.Authorize(row.id, row.verb, row.object, nil); rule != row.want {
			t.Errorf("Authorize(%s, %s, %v) = %q, want %q", row.id.Name(), row.verb, row.object, rule, row.want)
		}
	}
	if !Secured(p.Document) || Secured(document(t, "acl_target anna admin")) {
		t.Error("Secured() does not tell whether somebody has the role security")
	}
}

func TestMatch(t *testing.T) {
	for _, row := range []struct {
		pattern, text string
		want          bool
	}{{"web", "web", true}, {"web", "web-1", false}, {"web*", "web-1", true}, {"*-db", "web-db", true}, {"a*b*c", "a-b-b-c", true}, {"a*b*c", "a-c", false},
		{"a*a", "a", false}, {"*", "", true}, {"ocf:*:Dummy", "ocf:x:Dummy", true}} {
		if got := match(row.pattern, row.text); got != row.want {
			t.Errorf("match(%q, %q) = %v", row.pattern, row.text, got)
		}
	}
}
