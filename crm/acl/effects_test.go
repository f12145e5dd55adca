package acl

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// teams is a cluster in which web-* belongs to one team, and the rest to others. A word in braces marks a place
// that rows of a test fill.
const teams = `<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="fencing-enabled" value="true"/>{property}</cluster_property_set></crm_config>
<nodes><node id="1" uname="alpha"><instance_attributes id="na"><nvpair id="na-token" name="api_token" value="t0"/>{attribute}</instance_attributes>{node}</node><node id="2" uname="beta"/></nodes>
<resources>
<primitive id="power" class="stonith" type="fence_dummy"><instance_attributes id="power-p"><nvpair id="power-pw" name="password" value="ref:store:fence"/></instance_attributes></primitive>
<template id="web-t" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="web-t-p">{lent template}</instance_attributes></template>
<template id="sealed-t" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="sealed-t-p"><nvpair id="sealed-t-pw" name="password" value="ref:store:db"/></instance_attributes></template>
<template id="plain-t" class="ocf" provider="heartbeat" type="Dummy"/>
<template id="ordered-t" class="ocf" provider="heartbeat" type="Dummy"/>
<primitive id="mail" template="web-t"/>
<primitive id="queue" template="ordered-t"/>
<primitive id="db" class="ocf" provider="heartbeat" type="Dummy">
  <instance_attributes id="db-p"><nvpair id="db-pw" name="password" value="open"/><nvpair id="db-pin" name="pin" value="1234"/><nvpair id="db-port" name="port" value="5432"/><nvpair id-ref="web-1-lent"/></instance_attributes>
  <operations id="db-ops"><op id="db-mon" name="monitor" interval="10s" on-fail="fence"/></operations></primitive>
<primitive id="web-1" class="ocf" provider="heartbeat" type="Dummy">
  <instance_attributes id="web-1-p"><nvpair id="web-1-pw" name="password" value="ref:store:web"/><nvpair id="web-1-lent" name="host" value="a{lent}"/>{param}</instance_attributes>
  <meta_attributes id="web-1-m"><nvpair id="web-1-own" name="owner" value="web"/>{meta}</meta_attributes>{sets}
  <operations>{op}<op id="web-1-stop" name="stop" interval="0" on-fail="block"{stop}/><op id="web-1-mon" name="monitor" interval="30s" on-fail="standby"/></operations></primitive>
<group id="shared"><primitive id="ledger" class="ocf" provider="heartbeat" type="Dummy">{ledger}</primitive><primitive id="web-2" class="ocf" provider="heartbeat" type="Dummy">{web-2}</primitive></group>
{resource}</resources>
<constraints><rsc_order id="o" first="ordered-t" then="db"/><rsc_location id="l" rsc="plain-t" node="beta" score="1"/>
<rsc_order id="os"><resource_set id="foreign-set"><resource_ref id="mail"/><resource_ref id="db"/></resource_set></rsc_order>{constraint}</constraints>
<tags><tag id="web-tag"><obj_ref id="db"/></tag></tags>
<rsc_defaults><meta_attributes id="rd">{default}</meta_attributes></rsc_defaults><op_defaults><meta_attributes id="od">{op default}</meta_attributes></op_defaults>
</configuration></cib>`

const teamRoles = `role web allow admin on:web-* allow config:write on:con* allow agent:configure on:ocf:heartbeat:Dummy allow agent:configure on:template:* allow agent:configure on:backup:web-* allow agent:configure on:container:podman allow agent:configure on:mount:/srv/web/*
role wider allow fence:request allow node:standby allow secret:refer allow agent:configure
role stopper allow resource:stop on:web-*
role starter allow resource:start on:web-*
role parker allow node:standby
role nodes allow config:write on:node:*
role defaults allow config:write on:rsc-defaults:* allow config:write on:op-defaults:*
acl_target web web
acl_target wider web wider
acl_target stopper stopper
acl_target starter starter
acl_target parker parker
acl_target nodes nodes
acl_target defaults defaults
acl_target operator operator
acl_target admin admin
`

// filled returns the cluster with texts in some of its places, given as pairs of place and text.
func filled(t *testing.T, places ...string) *cib.Document {
	t.Helper()
	text := teams
	for i := 0; i < len(places); i += 2 {
		mark := "{" + places[i] + "}"
		if !strings.Contains(text, mark) {
			t.Fatalf("there is no place %s", mark)
		}
		text = strings.Replace(text, mark, places[i+1]+mark, 1)
	}
	for strings.Contains(text, "{") {
		text = text[:strings.Index(text, "{")] + text[strings.Index(text, "}")+1:]
	}
	doc, _, err := cibxml.Read([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	roles := document(t, teamRoles).Config
	doc.Config.Roles, doc.Config.Targets = roles.Roles, roles.Targets
	if p := cib.FirstError(doc, cib.ShippedRoles...); p != nil {
		t.Fatal(p)
	}
	return doc
}

func nv(name, value string) string {
	return fmt.Sprintf(`<nvpair id="new-%s" name="%s" value="%s"/>`, cib.PartOfID(name), name, value)
}

func set(element, id, score, pairs string) string {
	return fmt.Sprintf(`<%s id="%s" score="%s">%s</%[1]s>`, element, id, score, strings.ReplaceAll(pairs, `id="new-`, `id="`+id+"-"))
}

// whoMay names the users of teamRoles who may make changes, but the administrator, who must be among them.
func whoMay(t *testing.T, before, after *cib.Document, changes []cib.Change, literal bool) string {
	t.Helper()
	p := &Policy{Document: before, Literal: literal, Private: func(_ *cib.Resource, parameter string) bool { return parameter == "pin" }}
	var got []string
	for _, target := range before.Config.Targets {
		_, err := p.Authorize(user(target.ID), ConfigWrite, nil, &Difference{Before: before, After: after, Changes: changes})
		var denied *DeniedError
		switch {
		case err != nil && (target.ID == "admin" || !errors.As(err, &denied)):
			t.Errorf("%s: %v", target.ID, err)
		case err == nil && target.ID != "admin":
			got = append(got, target.ID)
		}
	}
	return strings.Join(got, " ")
}

// Each row is a change that does more than it seems to, or one of the same form that does not and must stay possible.
func TestAuthorize_Effects(t *testing.T) {
	type at = []string
	const dummy = `class="ocf" provider="heartbeat" type="Dummy"`
	stopped, started := nv("target-role", "Stopped"), nv("target-role", "Started")
	stopOwn := set("meta_attributes", "m2", "0", stopped)
	move := func(more, rule string) at {
		return at{"constraint", `<rsc_location id="cli-prefer-web-1" rsc="web-1"` + more + `><rule id="r" ` + rule + `</rule></rsc_location>`}
	}
	for _, row := range []struct {
		name           string
		given, changed at
		allowed        string
	}{
		{"a parameter", nil, at{"param", nv("state", "/run/x")}, "web wider"},
		{"stickiness", nil, at{"meta", nv("resource-stickiness", "5")}, "web wider"},
		{"an option under its old name", nil, at{"meta", nv("master-max", "1")}, "web wider"},
		{"a new resource that is stopped", nil, at{"resource", `<primitive id="web-3" ` + dummy + `>` + stopOwn + `</primitive>`}, "web wider"},
		{"the removal of a resource", at{"resource", `<primitive id="web-3" ` + dummy + `/>`}, at{}, "web wider"},

		{"a secret by a pair of its own", nil, at{"meta", nv("description", "ref:store:db"), "param", `<nvpair id-ref="new-description" name="state"/>`}, "wider"},
		{"a secret by a foreign pair", nil, at{"param", `<nvpair id-ref="power-pw" name="state"/>`}, "wider"},
		{"a secret by a foreign set", nil, at{"sets", `<instance_attributes id-ref="power-p"/>`}, "wider"},
		{"a secret by a template", nil, at{"resource", `<primitive id="web-3" template="sealed-t"/>`}, "wider"},
		{"a secret for an operation", nil, at{"op", `<op id="x" name="start" interval="0"><instance_attributes id-ref="power-p"/></op>`}, "wider"},
		{"a secret of its own under another name", nil, at{"param", nv("state", "ref:store:web")}, "wider"},
		{"a secret as target-role", nil, at{"meta", nv("target-role", "ref:store:db")}, "wider"},
		{"a foreign password in the open", nil, at{"param", `<nvpair id-ref="db-pw" name="state"/>`}, ""},
		{"one that only the agent knows of", nil, at{"param", `<nvpair id-ref="db-pin" name="state"/>`}, ""},
		{"the token of a node", nil, at{"param", `<nvpair id-ref="na-token" name="state"/>`}, ""},
		{"a password of its own in the open", at{"param", nv("passwd", "x")}, at{"param", nv("passwd", "x") + `<nvpair id-ref="new-passwd" name="again"/>`}, "web wider"},
		{"a right guess at it", nil, at{"param", nv("state", "open")}, "web wider"},
		{"a foreign value that is no secret", nil, at{"param", `<nvpair id-ref="db-port"/>`}, "web wider"},

		{"a value that another resource borrows", nil, at{"lent", "b"}, ""},
		{"a template that another resource uses", nil, at{"lent template", nv("state", "/x")}, ""},
		{"a template that only a location names", nil, at{"resource", `<primitive id="web-3" template="plain-t"/>`}, "web wider"},
		{"a template that another resource waits for", nil, at{"resource", `<primitive id="web-3" template="ordered-t"/>`}, ""},
		{"a pattern", nil, at{"constraint", `<rsc_location id="x" rsc-pattern="db" node="alpha" score="-INFINITY"/>`}, ""},
		{"a tag of foreign resources", nil, at{"constraint", `<rsc_location id="x" rsc="web-tag" node="alpha" score="-INFINITY"/>`}, ""},
		{"a constraint on a template of foreign resources", nil, at{"constraint", `<rsc_location id="x" rsc="web-t" node="alpha" score="-INFINITY"/>`}, ""},
		{"a foreign set in a constraint", nil, at{"constraint", `<rsc_order id="x"><resource_set id="s"><resource_ref id="web-1"/></resource_set><resource_set id-ref="foreign-set"/></rsc_order>`}, ""},

		{"a ticket that stops", nil, at{"constraint", `<rsc_ticket id="x" rsc="web-1" ticket="T" loss-policy="stop"/>`}, "web wider"},
		{"a ticket that fences", nil, at{"constraint", `<rsc_ticket id="x" rsc="web-1" ticket="T" loss-policy="Fence"/>`}, "wider"},
		{"joining one by a template", at{"constraint", `<rsc_ticket id="x" rsc="plain-t" ticket="T" loss-policy="fence"/>`},
			at{"constraint", `<rsc_ticket id="x" rsc="plain-t" ticket="T" loss-policy="fence"/>`, "resource", `<primitive id="web-3" template="plain-t"/>`}, "wider"},
		{"on-fail=stop", nil, at{"op", `<op id="x" name="monitor" interval="5s" timeout="1s" on-fail="stop"/>`}, "web wider"},
		{"on-fail=fence", nil, at{"op", `<op id="x" name="monitor" interval="5s" on-fail="FENCE"/>`}, "wider"},
		{"on-fail=standby", nil, at{"op", `<op id="x" name="start" interval="0">` + set("meta_attributes", "xm", "0", nv("on-fail", "standby")) + `</op>`}, "wider"},
		{"on-fail of a foreign operation", nil, at{"op", `<op id-ref="db-mon"/>`}, "wider"},
		{"on-fail of foreign operations", nil, at{"resource", `<primitive id="web-3" ` + dummy + `><operations id-ref="db-ops"/></primitive>`}, "wider"},
		{"an unknown attribute of an operation", nil, at{"op", `<op id="x" name="start" interval="0" on_node="beta"/>`}, ""},
		{"a stop with time enough", nil, at{"stop", ` timeout="10s"`}, "web wider"},
		{"a stop that cannot succeed", nil, at{"stop", ` timeout="1ms"`}, "wider"},
		{"a stop in front of the one that blocks", nil, at{"op", `<op id="x" name="stop" interval="0s"/>`}, "wider"},
		{"disabling the one that blocks", nil, at{"stop", ` enabled="false"`}, "wider"},
		{"an on-fail that a stop cannot have", nil, at{"resource", `<primitive id="web-3" ` + dummy + `><operations><op id="x" name="stop" interval="0" on-fail="stop"/></operations></primitive>`}, "wider"},
		{"a fence device", nil, at{"resource", `<primitive id="web-3" class="stonith" type="fence_dummy"/>`}, "wider"},
		{"the removal of one", at{"resource", `<primitive id="web-3" class="stonith" type="fence_dummy"/>`}, at{}, "wider"},
		{"a remote node", nil, at{"resource", `<primitive id="web-3" class="ocf" provider="pacemaker" type="remote"/>`}, ""},
		{"a guest node", nil, at{"meta", nv("remote-node", "g")}, ""},
		{"a parameter of one", at{"meta", nv("remote-node", "g")}, at{"meta", nv("remote-node", "g"), "param", nv("state", "/x")}, ""},
		{"a container", nil, at{"meta", nv("container", "db")}, ""},
		{"a container as attribute of the element", nil, at{"resource", `<primitive id="web-3" container="db" ` + dummy + `/>`}, ""},
		{"requires=quorum", nil, at{"meta", nv("requires", "quorum")}, "web wider"},
		{"requires=unfencing", nil, at{"meta", nv("requires", "unfencing")}, ""},
		{"priority that ranks nothing", nil, at{"meta", nv("priority", "9"), "sets", set("utilization", "u", "0", nv("cpu", "9"))}, "web wider"},
		{"priority in a fencing race", at{"property", nv("priority-fencing-delay", "5s")}, at{"property", nv("priority-fencing-delay", "5s"), "meta", nv("priority", "9")}, ""},
		{"priority for capacity", at{"property", nv("placement-strategy", "balanced")}, at{"property", nv("placement-strategy", "balanced"), "meta", nv("priority", "9")}, ""},
		{"capacity", at{"property", nv("placement-strategy", "balanced")}, at{"property", nv("placement-strategy", "balanced"), "sets", set("utilization", "u", "0", nv("cpu", "9"))}, ""},

		{"tracing", nil, at{"param", nv("trace_ra", "1")}, "web wider"},
		{"the folder of traces", nil, at{"param", nv("trace_dir", "/etc")}, ""},
		{"that for one operation", nil, at{"op", `<op id="x" name="start" interval="0">` + set("instance_attributes", "xp", "0", nv("trace_dir", "/etc")) + `</op>`}, ""},
		{"what the cluster tells agents", nil, at{"param", nv("CRM_meta_on_node", "beta")}, ""},
		{"a backup program of its own", nil, at{"meta", nv("backup", "web-dump")}, "web wider"},
		{"a foreign one", nil, at{"meta", nv("backup", "pg-dump")}, "wider"},

		{"stop", nil, at{"web-2", stopOwn}, "web wider stopper operator"},
		{"start", at{"web-2", stopOwn}, at{"web-2", set("meta_attributes", "m2", "0", started)}, "web wider starter operator"},
		{"demote", nil, at{"web-2", set("meta_attributes", "m2", "0", nv("target-role", "Unpromoted"))}, "web wider operator"},
		{"a stop behind a start", nil, at{"web-2", set("meta_attributes", "m1", "0", started) + set("meta_attributes", "m2", "9", stopped)}, "web wider operator"},
		{"a foreign member by a higher score", at{"ledger", set("meta_attributes", "l1", "0", started)},
			at{"web-2", stopOwn, "ledger", set("meta_attributes", "l1", "0", started) + set("meta_attributes", "l2", "9", stopped)}, "operator"},
		{"a foreign member by the score alone", at{"ledger", set("meta_attributes", "l1", "5", started) + set("meta_attributes", "l2", "1", stopped)},
			at{"web-2", stopOwn, "ledger", set("meta_attributes", "l1", "5", started) + set("meta_attributes", "l2", "9", stopped)}, "operator"},
		{"a foreign member by a rule", at{"ledger", set("meta_attributes", "l1", "0", `<rule id="lr"><date_expression id="ld" operation="lt" end="2000-01-01"/></rule>`+stopped)},
			at{"web-2", stopOwn, "ledger", set("meta_attributes", "l1", "0", stopped)}, "operator"},
		{"a foreign member unmanaged", at{"ledger", set("meta_attributes", "l1", "0", nv("is-managed", "true"))},
			at{"web-2", stopOwn, "ledger", set("meta_attributes", "l1", "0", nv("is-managed", "true")) + set("meta_attributes", "l2", "9", nv("is-managed", "false"))}, "operator"},

		{"a move for a time", nil, move("", `score="INFINITY"><expression id="e" attribute="#uname" operation="eq" value="beta"/><date_expression id="d" operation="lt" end="2030-01-01"/>`), "web wider operator"},
		{"a move that asks for a token", nil, move("", `score="INFINITY"><rule id="in"><expression id="e" attribute="api_token" operation="lt" value="m"/></rule>`), "web wider"},
		{"a move that asks for a password", nil, move("", `score="INFINITY"><expression id="e" attribute="#uname" operation="lt" value="password" value-source="param"/>`), "web wider"},
		{"a move by the value of an attribute", nil, move("", `score-attribute="api_token"><expression id="e" attribute="#uname" operation="defined"/>`), "web wider"},
		{"a move that ends the probes", nil, move(` resource-discovery="never"`, `score="1"><expression id="e" attribute="#uname" operation="defined"/>`), "web wider"},

		{"standby", nil, at{"attribute", nv("standby", "on")}, "wider parker operator"},
		{"maintenance behind standby", at{"attribute", nv("maintenance", "false")},
			at{"attribute", nv("maintenance", "false") + nv("standby", "on"), "node", set("instance_attributes", "n2", "9", nv("maintenance", "true"))}, "operator"},
		{"an attribute of a node", nil, at{"attribute", nv("rack", "a")}, "nodes"},
		{"terminate by a second set", at{"attribute", nv("terminate", "false")}, at{"attribute", nv("terminate", "false"), "node", set("instance_attributes", "n2", "9", nv("terminate", "true"))}, ""},
		{"shutdown", nil, at{"attribute", nv("shutdown", "1")}, ""},

		{"a default", nil, at{"default", nv("resource-stickiness", "1"), "op default", nv("timeout", "60s")}, "defaults"},
		{"a default that stops", nil, at{"default", stopped}, ""},
		{"a default that unmanages", nil, at{"default", nv("is-managed", "false")}, ""},
		{"a default that unfences", nil, at{"default", nv("requires", "unfencing")}, ""},
		{"a default that fences", nil, at{"op default", nv("on-fail", "fence")}, ""},
		{"a default that no stop can meet", nil, at{"op default", nv("timeout", "1ms")}, ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			before, after := filled(t, row.given...), filled(t, row.changed...)
			changes := cib.Diff(before, after)
			if len(changes) == 0 {
				t.Fatal("nothing changes")
			}
			if got := whoMay(t, before, after, changes, false); got != row.allowed {
				t.Errorf("allowed to %q, want %q", got, row.allowed)
			}
		})
	}
}

// A change may call its object web-3#x, under which name it is not found afterwards. Its agent is judged all the same.
func TestAuthorize_NumberedChange(t *testing.T) {
	before := filled(t)
	changes := []cib.Change{{Kind: cib.KindResource, ID: "web-3#x", Object: &cib.Object{Resource: &cib.Resource{ID: "web-3", Class: "ocf", Provider: "heartbeat", Type: "anything"}}}}
	after, err := cib.Apply(before, changes)
	if err != nil {
		t.Fatal(err)
	}
	if got := whoMay(t, before, after, changes, false); got != "wider" {
		t.Errorf("allowed to %q, want wider", got)
	}
	// Nodes of the releases before level 4 answer so, and all nodes must agree.
	if got := whoMay(t, before, after, changes, true); got != "web wider" {
		t.Errorf("literally allowed to %q, want web wider", got)
	}
}

// Pacemaker's permissions answer for what rights refuse for its effects, also beside a change that rights allow.
func TestAuthorize_EffectsAndPermissions(t *testing.T) {
	with := func(xpath string, places ...string) *cib.Document {
		doc := filled(t, append(places, "property", nv("enable-acl", "true"))...)
		doc.Config.Roles[0].Permissions = []cib.ACLPermission{{ID: "p", Kind: "write", XPath: xpath}}
		return doc
	}
	const node, resource = "//node", "//primitive[@id='web-1']"
	trace, rack := []string{"param", nv("trace_dir", "/etc")}, []string{"attribute", nv("rack", "a")}
	for _, row := range []struct {
		xpath   string
		changed []string
		want    bool
	}{
		{resource, trace, true},
		{node, trace, false},
		{node, append(rack, "param", nv("state", "/x")), true},
		{node, append(rack, trace...), false},
	} {
		before, after := with(row.xpath), with(row.xpath, row.changed...)
		_, err := (&Policy{Document: before}).Authorize(user("web"), ConfigWrite, nil, &Difference{Before: before, After: after, Changes: cib.Diff(before, after)})
		if (err == nil) != row.want {
			t.Errorf("write on %s, change of %v: %v, want allowed %v", row.xpath, row.changed, err, row.want)
		}
	}
}

func TestFailureNeeds(t *testing.T) {
	for _, row := range []struct {
		resource string
		places   []string
		want     string
	}{
		{"db", nil, "[{fence:request []}]"},
		{"web-1:0", nil, "[{node:standby []}]"},
		{"web-2", nil, "[]"},
		{"web-2", []string{"web-2", `<operations><op id="x" name="start" interval="0" on-fail="fence"/></operations>`}, "[]"},
		{"web-2", []string{"op default", nv("on-fail", "fence")}, "[{fence:request []}]"},
	} {
		if got := fmt.Sprint(FailureNeeds(filled(t, row.places...), row.resource)); got != row.want {
			t.Errorf("FailureNeeds(%s, %v) = %s, want %s", row.resource, row.places, got, row.want)
		}
	}
}
