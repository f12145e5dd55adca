package server

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

// markedDoc has a secret, which begins with MARK, in each place that can hold one.
const markedDoc = `<cib><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o1" name="repl_password" value="MARK-property"/></cluster_property_set></crm_config><nodes/>
<resources>
<template id="t" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="tp"><nvpair id="tp1" name="passwd" value="MARK-template"/></instance_attributes></template>
<primitive id="web" class="ocf" provider="heartbeat" type="Dummy" description="log in with password=MARK-description" secret="MARK-element">
  <instance_attributes id="p"><nvpair id="p1" name="password" value="MARK-parameter"/><nvpair id="p2" name="state" value="https://u:MARK-url@h/"/></instance_attributes>
  <meta_attributes id="m"><nvpair id="m1" name="api_key" value="MARK-meta"/></meta_attributes>
  <utilization id="u"><nvpair id="u1" name="token" value="MARK-utilization"/></utilization>
  <operations><op id="op" name="monitor" interval="10s" passphrase="MARK-operation"><instance_attributes id="opp"><nvpair id="opp1" name="secret" value="MARK-operation-parameter"/></instance_attributes></op></operations></primitive>
<primitive id="own" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="op1"><nvpair id="op11" name="password" value="HIS-OWN"/></instance_attributes></primitive>
<bundle id="b"><podman image="i" options="-e DB_PASSWORD=MARK-container"/></bundle>
</resources>
<constraints><rsc_location id="l" rsc="web"><rule id="r" score="1"><rule id="r2"><expression id="e" attribute="api_token" operation="eq" value="MARK-rule"/></rule></rule></rsc_location></constraints>
<rsc_defaults><meta_attributes id="d"><nvpair id="d1" name="db_password" value="MARK-default"/></meta_attributes></rsc_defaults>
<op_defaults><meta_attributes id="od"><nvpair id="od1" name="db_password" value="MARK-operation-default"/></meta_attributes></op_defaults>
<alerts><alert id="a" path="/bin/true"><instance_attributes id="ap"><nvpair id="ap1" name="token" value="MARK-alert"/></instance_attributes><recipient id="ar" value="smtp://u:MARK-recipient@h"/></alert></alerts>
</configuration></cib>`

// limited may write the resource own, and no other.
var limited = acl.Identity{UID: 1500, GID: 1500, User: "u-limited"}

func (f *fixture) must(e *command.Entry) {
	f.t.Helper()
	if _, out := f.apply(e); out.Err != nil {
		f.t.Fatal(out.Err)
	}
}

// grant gives the user limited a role with these rights.
func (f *fixture) grant(rights ...cib.ACLRight) {
	f.configure(func(c *cib.Configuration) {
		c.Roles = []cib.ACLRole{{ID: "limited", Rights: rights}}
		c.Targets = append(c.Targets, cib.ACLTarget{ID: limited.User, Roles: []string{"limited"}})
	})
}

func markedFixture(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	doc, _, err := cibxml.Read([]byte(markedDoc))
	if err != nil {
		t.Fatal(err)
	}
	f.configure(func(c *cib.Configuration) {
		nodes, targets := c.Nodes, c.Targets
		*c = doc.Config
		c.Nodes, c.Targets = nodes, targets
		cib.SetValue(c, &c.Nodes[0].Attributes, "n", "api_token", "MARK-node")
	})
	f.grant(cib.ACLRight{Verb: "admin", On: "own"}, cib.ACLRight{Verb: "agent:configure", On: "ocf:heartbeat:Dummy"})
	f.must(&command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: []command.NodeFact{{Name: "n1", Change: command.NodeJoined, Incarnation: 1}}}})
	f.must(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: "auth_token", Value: "MARK-transient"},
		{Node: "n1", Name: "private_key", Value: "MARK-private", Private: true}, {Node: "n1", Name: "late_secret", Value: "MARK-dampened", DelayMS: 60000}}})
	f.must(&command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{ID: "T", Granted: "true", Extra: []cib.Attr{{Name: "authkey", Value: "MARK-ticket"}}}}})
	st := *f.state
	action := command.Pending{Node: "n1", Task: "start", Resource: "web", Class: "ocf", Provider: "heartbeat", Type: "Dummy",
		Attributes: map[string]string{"password": "MARK-action", "CRM_meta_token": "MARK-action-meta"}}
	st.Pending, st.Orphans = []command.Pending{action}, []command.Pending{action}
	st.Refusals = []command.Refusal{{Error: "a wrong value: password=MARK-refusal"}}
	f.state = &st
	return f
}

// Every route of the tables is asked by each role, so that one which is added later is tried without a word here.
func TestMask_EveryRouteAsEveryRole(t *testing.T) {
	f := markedFixture(t)
	queries := []string{"", "?form=toml", "?files=1", "?part=configuration", "?part=configuration&resource=web&node=n1", "?part=overview", "?part=secrets",
		"?part=attribute&name=auth_token", "?part=attribute&name=private_key", "?part=attribute&name=late_secret", "?after=0&wait=1",
		"?index=" + strconv.FormatUint(f.state.Revision, 10), "?resource=web", "?node=n1"}
	who := callers()
	who["limited"] = limited
	shown := map[string]string{}
	for role, id := range who {
		for _, e := range slices.Concat(api.Endpoints, endpointsOf(api.Routes)) {
			if e.Path == api.PathMessages || e.Method != http.MethodGet && f.s.policy(t.Context()).Sees(id) {
				continue // the one goes on for ever, and the others would change the cluster
			}
			for _, query := range queries {
				text := f.ask(id, e.Method, e.Path+query, struct{}{}).Body.String()
				var input struct{ Document string }
				if json.Unmarshal([]byte(text), &input) == nil {
					data, _ := base64.StdEncoding.DecodeString(input.Document) // of other answers it is no text
					text += string(data)
				}
				shown[role] += text
				if _, rest, found := strings.Cut(text, "MARK-"); found && role != "root" && role != "admin" {
					t.Errorf("%s%s shows MARK-%.20s to %s", e.Path, query, rest, role)
				}
			}
		}
	}
	for _, place := range strings.Fields(`property template description element parameter url meta utilization operation operation-parameter container rule
		default operation-default alert recipient node transient private dampened ticket action action-meta refusal`) {
		if !strings.Contains(shown["admin"], "MARK-"+place) {
			t.Errorf("no route shows MARK-%s to the administrator, so that the test says nothing of it", place)
		}
	}
	if !strings.Contains(shown["limited"], "HIS-OWN") || strings.Contains(shown["operator"], "HIS-OWN") {
		t.Error("a password is not shown to just those who may write its resource")
	}
}

// Questions that have a value in them get the same answer for a right guess and a wrong one.
func TestMask_GuessesAreNotConfirmed(t *testing.T) {
	f := markedFixture(t)
	operator := callers()["operator"]
	for name, ask := range map[string]func(value string) int{
		"MARK-parameter": func(value string) int {
			return f.ask(operator, "GET", api.PathAccess+"?verb=read&object="+url.QueryEscape("//nvpair[@value='"+value+"']"), nil).Code
		},
		"MARK-transient": func(value string) int {
			e := command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: "auth_token", Value: value}}}
			return f.ask(operator, "POST", api.PathPropose+"?unless=same", e).Code
		},
		"MARK-meta": func(value string) int {
			web := f.state.Document.Config.Resources[1].Clone()
			o := cib.Object{Resource: web}
			cib.NewSecrets(&f.state.Document.Config, nil).Hide(&o)
			web.Meta[0].Pairs = []cib.NVPair{{ID: "m1", Name: "api_key", Value: value}, {ID: "m2", Name: "target-role", Value: "Stopped"}}
			e := command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: []cib.Change{{Kind: cib.KindResource, ID: "web", Object: &o}}}}
			return f.ask(operator, "POST", api.PathPropose, e).Code
		},
	} {
		if right, wrong := ask(name), ask("wrong"); right != wrong || right == http.StatusOK {
			t.Errorf("%s: a right guess gets %d, a wrong one %d", name, right, wrong)
		}
	}
}

// Orders are made from the masked state, and what was masked stays what it is.
func TestMask_OrdersKeepSecrets(t *testing.T) {
	f := markedFixture(t)
	before := string(cibxml.Write(f.state.Document, cibxml.Options{}))
	operator := callers()["operator"]
	for _, order := range []struct {
		id   acl.Identity
		path string
		body any
	}{
		{operator, api.PathResourceDo, api.ResourceOrder{Resource: "web", Order: "stop"}},
		{operator, api.PathResourceDo, api.ResourceOrder{Resource: "b", Order: "stop"}},
		{operator, api.PathNodeOrder, api.NodeOrder{Node: "n1", Order: "standby"}},
		{limited, api.PathResourceDo, api.ResourceOrder{Resource: "own", Order: "stop"}},
	} {
		if w := f.ask(order.id, "POST", order.path, order.body); w.Code != http.StatusOK {
			t.Errorf("%v: %d %s", order.body, w.Code, w.Body)
		}
	}
	after := string(cibxml.Write(f.state.Document, cibxml.Options{}))
	if strings.Contains(after, cib.Hidden) || strings.Count(after, "MARK") != strings.Count(before, "MARK") || !strings.Contains(after, "HIS-OWN") {
		t.Errorf("secrets were lost:\n%s", after)
	}
	own := f.state.Document.Config.Resources[2].Clone()
	own.Params[0].Pairs = nil
	e := command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: []cib.Change{{Kind: cib.KindResource, ID: "own", Object: &cib.Object{Resource: own}}}}}
	if w := f.ask(limited, "POST", api.PathPropose, e); w.Code != http.StatusOK {
		t.Errorf("a change of his own password: %d %s", w.Code, w.Body)
	}
}

// An operation by hand and a dump run what the configuration says. To say something else is to configure an agent.
func TestAccess_WhatRunsByHand(t *testing.T) {
	for _, row := range []struct {
		name, agents, path string
		body               any
		want               int
	}{
		{"an operation", "none", api.PathRun, api.RunRequest{Resource: "web"}, http.StatusOK},
		{"of another resource", "*", api.PathRun, api.RunRequest{Resource: "db"}, http.StatusForbidden},
		{"with a configuration of its own", "ocf:*", api.PathRun, api.RunRequest{Resource: "web", Edited: []byte("<cib/>")}, http.StatusForbidden},
		{"of another resource, with a configuration", "*", api.PathRun, api.RunRequest{Resource: "db", Edited: []byte("<cib/>")}, http.StatusForbidden},
		{"that with the right to all agents", "*", api.PathRun, api.RunRequest{Resource: "web", Edited: []byte("<cib/>")}, http.StatusOK},
		{"its backup program", "none", api.PathDump, api.DumpRequest{Resource: "web:0", Program: "web-dump"}, http.StatusOK},
		{"another one", "none", api.PathDump, api.DumpRequest{Resource: "web", Program: "pg-dump"}, http.StatusForbidden},
		{"another one that he may name", "backup:pg-*", api.PathDump, api.DumpRequest{Resource: "web", Program: "pg-dump"}, http.StatusOK},
	} {
		f := newFixture(t)
		f.configure(func(c *cib.Configuration) { cib.SetValue(c, &c.Resources[0].Meta, "m", "backup", "web-dump") })
		on := "web"
		if row.path == api.PathDump {
			on = "*" // the route wants it
		}
		f.grant(cib.ACLRight{Verb: "agent:run", On: on}, cib.ACLRight{Verb: "agent:configure", On: row.agents})
		if w := f.ask(limited, "POST", row.path, row.body); w.Code != row.want {
			t.Errorf("%s: %d %s, want %d", row.name, w.Code, w.Body, row.want)
		}
	}
}

// Below level 4 older nodes apply the same entries, so the stricter rules are those of the node that takes the request.
func TestAccess_StricterRulesBelowLevel4(t *testing.T) {
	ticket := &cib.Object{Constraint: &cib.Constraint{Kind: cib.Ticket, ID: "k", Resource: "web", Ticket: "T", LossPolicy: "fence"}}
	huge := &cib.Object{Resource: &cib.Resource{Kind: cib.Clone, ID: "c", Members: []*cib.Resource{{Kind: cib.Group, ID: "g"}},
		Meta: []cib.AttributeSet{{ID: "cm", Pairs: []cib.NVPair{{ID: "cm1", Name: "clone-max", Value: "2000"}}}}}}
	for i := range 30 {
		group := huge.Resource.Members[0]
		group.Members = append(group.Members, &cib.Resource{ID: "p" + strconv.Itoa(i), Class: "lsb", Type: "x"})
	}
	auditor := &cib.Object{Target: &cib.ACLTarget{ID: "ann", Roles: []string{"auditor"}}}
	for _, row := range []struct {
		change cib.Change
		id     acl.Identity
		says   string
		// appliedAt says at which levels nodes apply the entry.
		appliedAt []uint32
	}{
		{cib.Change{Kind: cib.KindConstraint, ID: "k", Object: ticket}, limited, "fence:request", []uint32{command.Level3}},
		{cib.Change{Kind: cib.KindResource, ID: "c", Object: huge}, acl.Identity{}, "more than 50000 instances", []uint32{command.Level3}},
		{cib.Change{Kind: cib.KindACLTarget, ID: "ann", Object: auditor}, acl.Identity{}, "needs feature level 4", []uint32{command.Level4}},
	} {
		for _, level := range []uint32{command.Level3, command.Level4} {
			f := newFixture(t)
			f.configure(func(c *cib.Configuration) {
				c.Targets = slices.DeleteFunc(c.Targets, func(t cib.ACLTarget) bool { return t.ID == "u-auditor" })
			})
			f.grant(cib.ACLRight{Verb: "admin", On: "web*"})
			st := *f.state
			st.Feature, f.state = level, &st
			e := &command.Entry{Kind: command.KindConfig, Who: &row.id, Config: &command.Config{Force: true, Changes: []cib.Change{row.change}}}
			applied := slices.Contains(row.appliedAt, level)
			if w := f.ask(row.id, "POST", api.PathPropose, e); (level == command.Level3 || !applied) && !strings.Contains(w.Body.String(), row.says) {
				t.Errorf("%s at level %d: %d %s, want a refusal with %q", row.change.ID, level, w.Code, w.Body, row.says)
			}
			if _, out := f.apply(e); (out.Err == nil) != applied {
				t.Errorf("%s at level %d: Apply() = %v, want applied %v", row.change.ID, level, out.Err, applied)
			}
		}
	}
}

func TestMask_Reason(t *testing.T) {
	f := newFixture(t)
	order := api.ResourceOrder{Resource: "web", Order: "stop", Reason: "set password=hunter2 for  https://joe:hunter2@db today"}
	if w := f.ask(acl.Identity{}, "POST", api.PathResourceDo, order); w.Code != 200 {
		t.Fatal(w.Code, w.Body)
	}
	if got := f.state.Changes[len(f.state.Changes)-1].Message; !strings.HasSuffix(got, "set ****** for  ****** today") {
		t.Errorf("the reason is stored as %q", got)
	}
}
