package acl

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

var alternatives = regexp.MustCompile(`\{([^{|}]*)\|([^{|}]*)\}`)

// edit reads sections of a configuration in which {old|new} marks what changes.
func edit(t *testing.T, sections string) *Difference {
	t.Helper()
	version := func(which string) *cib.Document {
		text := alternatives.ReplaceAllString(sections, which)
		return read(t, `<cib validate-with="pacemaker-3.9"><configuration>`+text+`</configuration></cib>`)
	}
	d := &Difference{Before: version("$1")}
	d.Changes = cib.Diff(d.Before, version("$2"))
	var err error
	if d.After, err = cib.Apply(d.Before, d.Changes); err != nil || len(d.Changes) == 0 {
		t.Fatalf("%d changes, %v", len(d.Changes), err)
	}
	return d
}

// needsJust checks that the rights, each "VERB" or "VERB PATTERN", allow a change and that none of them can be left out.
func needsJust(t *testing.T, d *Difference, literal bool, rights string) {
	t.Helper()
	authorize := func(list []string) error {
		role := cib.ACLRole{ID: "r"}
		for _, right := range list {
			verb, on, _ := strings.Cut(right, " ")
			role.Rights = append(role.Rights, cib.ACLRight{Verb: verb, On: on})
		}
		rules := cib.Configuration{Roles: []cib.ACLRole{role}, Targets: []cib.ACLTarget{{ID: "joe", Roles: []string{"r"}}}}
		_, err := (&Policy{Document: &cib.Document{Config: rules}, Literal: literal}).Authorize(user("joe"), ConfigWrite, nil, d)
		return err
	}
	list := strings.Split(rights, ", ")
	if err := authorize(list); err != nil {
		t.Errorf("with %s: %v", rights, err)
	}
	for i, right := range list {
		if authorize(slices.Delete(slices.Clone(list), i, i+1)) == nil {
			t.Errorf("it is allowed without %s", right)
		}
	}
}

func element(name, id, content string) string {
	return "<" + name + ` id="` + id + `">` + content + "</" + name + ">"
}

func resources(content string) string { return "<resources>" + content + "</resources>" }

func service(id, content string) string {
	return `<primitive id="` + id + `" class="lsb" type="x">` + content + `</primitive>`
}

func metaSet(pairs string) string { return element("meta_attributes", "m", pairs) }

func properties(pairs string) string {
	return "<crm_config>" + element("cluster_property_set", "o", pairs) + "</crm_config>"
}

func nodeWith(content string) string {
	return `<nodes><node id="1" uname="n">` + content + `</node></nodes>`
}

func constraints(content string) string {
	return resources(service("a", "")+service("b", "")) + "<constraints>" + content + "</constraints>"
}

// Below feature level 4 the objects that a change names decide alone.
func TestAuthorize_LiteralRights(t *testing.T) {
	attributes := func(pairs string) string { return nodeWith(element("instance_attributes", "i", pairs)) }
	location := func(rest string) string { return constraints(`{|<rsc_location node="n" score="1" ` + rest + `}`) }
	for _, row := range []struct{ name, sections, rights string }{
		{"another value of standby", attributes(nv("standby", "{on|off}")), "node:standby node:n"},
		{"an empty set of a node", nodeWith(`{|<instance_attributes id="i"/>}`), "config:write node:n"},
		{"a node attribute named like a property", attributes(nv("maintenance-mode", "{false|true}")), "config:write node:n"},
		{"an empty set of properties", `<crm_config>{|<cluster_property_set id="o"/>}</crm_config>`, "config:write properties:o"},
		{"the removal of a set of properties", `<crm_config>{` + element("cluster_property_set", "o", nv("maintenance-mode", "true")) + `|}</crm_config>`,
			"config:write properties:o"},
		{"the first property", `<crm_config>{|` + element("cluster_property_set", "o", nv("maintenance-mode", "true")) + `}</crm_config>`, "cluster:maintenance"},
		{"enable-acl", properties(nv("enable-acl", "{true|false}")), "config:write properties:o, acl:write"},
		{"a move", location(`id="cli-prefer-a" rsc="a"/>`), "resource:move a"},
		{"a ban", location(`id="cli-ban-a-on-n" rsc="a"/>`), "resource:move a"},
		{"a move with a pattern", location(`id="cli-prefer-a" rsc="a" rsc-pattern="."/>`), "config:write a, config:write constraint"},
		{"a move with a set", location(`id="cli-prefer-a" rsc="a"><resource_set id="s"><resource_ref id="b"/></resource_set></rsc_location>`),
			"config:write a, config:write b"},
		{"a colocation named like a move", constraints(`{|<rsc_colocation id="cli-prefer-a" rsc="a" with-rsc="b" score="1"/>}`), "config:write a, config:write b"},
		{"another node for a move", constraints(`<rsc_location id="cli-prefer-a" rsc="a" node="{n|m}" score="1"/>`), "resource:move a"},
		{"a move in place of a colocation", constraints(`<{rsc_colocation with-rsc="b"|rsc_location node="n"} id="cli-prefer-a" rsc="a" score="1"/>`),
			"config:write a, config:write b"},
		{"a ban whose id fits two resources", constraints(`<rsc_location id="cli-ban-a-on-b-on-n" rsc="{a-on-b|a}" node="n" score="1"/>`),
			"config:write a, config:write a-on-b"},
		{"a constraint that names no resource", location(`id="cli-prefer-"/>`), "config:write constraint:*"},
		{"a template", resources(`{|<primitive id="a" template="t"/>}`), "config:write a, agent:configure template:t"},
		{"a bundle", resources(`{|<bundle id="a"><podman image="i"/></bundle>}`), "config:write a, agent:configure container:podman"},
		{"an agent without a provider", resources(`{|` + service("a", "") + `}`), "config:write a, agent:configure lsb:x"},
	} {
		t.Run(row.name, func(t *testing.T) { needsJust(t, edit(t, row.sections), true, row.rights) })
	}
}

// The order of resources counts, so that a change of it is a change of the resource that moves.
func TestAuthorize_AnotherPlace(t *testing.T) {
	for _, role := range []string{"Started", "{Started|Stopped}"} {
		d := edit(t, resources("{"+service("b", "")+"|}"+service("a", metaSet(nv("target-role", role)))+"{|"+service("b", "")+"}"))
		a, _ := cib.FindObject(&d.After.Config, cib.KindResource, "a")
		d.Changes = []cib.Change{{Kind: cib.KindResource, ID: "a", Object: &a, Place: cib.PlaceFirst}}
		needsJust(t, d, true, "config:write a, agent:configure lsb:x")
	}
}

// A secret that comes with a change frees the reference to that stored secret, and no other one of its name.
func TestAuthorize_SealedIsForTheStore(t *testing.T) {
	for _, literal := range []bool{true, false} {
		for value, more := range map[string]string{"ref:store:own": "", "ref:own": ", secret:refer own"} {
			d := edit(t, resources(service("a", element("instance_attributes", "i", nv("password", "{x|"+value+"}")))))
			d.Sealed = map[string]bool{"own": true}
			needsJust(t, d, literal, "config:write a, agent:configure lsb:x"+more)
		}
	}
}

func TestAuthorize_RightsForEffects(t *testing.T) {
	const write = "config:write a, agent:configure lsb:x"
	const sometimes = `<rule id="r"><date_expression id="d" operation="lt" end="2030-01-01"/></rule>`
	defaults := func(set string) string { return "<rsc_defaults>" + set + "</rsc_defaults>" }
	option := func(name, value string) string { return resources(service("a", metaSet(nv(name, value)))) }
	for _, row := range []struct{ name, sections, rights string }{
		{"the first default", defaults("{|" + metaSet(nv("resource-stickiness", "1")) + "}"), "config:write rsc-defaults:m"},
		{"maintenance as a default", defaults(metaSet(nv("maintenance", "{false|true}"))), "config:write rsc-defaults:m, resource:manage"},
		{"maintenance", option("maintenance", "{false|true}"), "resource:manage a"},
		{"a new resource in its state", resources("{|" + service("a", metaSet(nv("target-role", "Stopped")+nv("is-managed", "false"))) + "}"), write},
		{"a new member of a group", resources(element("group", "a", service("b", "")+"{|"+service("c", "")+"}")), write},
		{"a parameter where capacities count", properties(nv("placement-strategy", "balanced")) +
			resources(service("a", element("instance_attributes", "i", nv("p", "{1|2}")))), write},
		{"a template and what uses it", resources(`<template id="a" class="lsb" type="x">` + element("instance_attributes", "i", nv("p", "{1|2}")) +
			`</template><primitive id="b" template="a"/>`), write + ", config:write b"},
		{"a start by the end of a rule", resources(service("a", metaSet(sometimes+nv("target-role", "{Stopped|Unpromoted}")))),
			"resource:start a, resource:stop a"},
	} {
		t.Run(row.name, func(t *testing.T) { needsJust(t, edit(t, row.sections), false, row.rights) })
	}
}

// A refusal names the first right that is missing.
func TestAuthorize_FirstRefusal(t *testing.T) {
	_, err := (&Policy{}).Authorize(user("joe"), ConfigWrite, nil, edit(t, resources("{|"+service("a", "")+"}")))
	if err == nil || !strings.Contains(err.Error(), "(config:write a)") {
		t.Errorf("Authorize() = %v", err)
	}
}

// The answer names the rule that allows a change. Changes that rights allow and that cannot be made excuse no others.
func TestAuthorize_RightsBesidePermissions(t *testing.T) {
	p := permitting(t, "read /cib")
	p.Document.Config.Roles[0].Rights = []cib.ACLRight{{Verb: "admin", On: "b*"}}
	ask := func(changes ...cib.Change) (string, error) {
		after, err := cib.Apply(p.Document, changes[:1])
		if err != nil {
			t.Fatal(err)
		}
		return p.Authorize(user("joe"), ConfigWrite, nil, &Difference{Before: p.Document, After: after, Changes: changes})
	}
	removal := func(id string) cib.Change { return cib.Change{Kind: cib.KindResource, ID: id} }
	if rule, err := ask(removal("b")); rule != "role r1 of user joe on b*" {
		t.Errorf("a change of his own: %q, %v", rule, err)
	}
	if _, err := ask(removal("a"), removal("b-none")); err == nil {
		t.Error("a foreign resource is removed beside one that is not there")
	}
}
