package acl

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule"
)

// listed returns needs as "VERB OBJECT", sorted and each once. An object is followed by what it is part of.
func listed(needs []explained) string {
	var list []string
	for _, n := range needs {
		list = append(list, strings.TrimSpace(string(n.Verb)+" "+strings.Join(n.Object, "<")))
	}
	slices.Sort(list)
	return strings.Join(slices.Compact(list), ", ")
}

func effectsOf(d *Difference) *effects {
	return &effects{before: newEffective(d.Before), after: newEffective(d.After)}
}

func parameters(id, pairs string) string { return element("instance_attributes", id, pairs) }

// untilDate is a rule that passes for some time.
const untilDate = `<rule id="r"><date_expression id="d" operation="lt" end="2030-01-01"/></rule>`

// The effects on a resource ask for their rights by themselves: the change that causes them may name another object.
func TestEffects_Resources(t *testing.T) {
	role := func(values string) string { return resources(service("a", metaSet(nv("target-role", values)))) }
	agent := func(name string) string { return resources(`{|<primitive id="a" ` + name + `/>}`) }
	password := func(id, value string) string {
		return parameters(id, `<nvpair id="`+id+`-pw" name="password" value="`+value+`"/>`)
	}
	borrows := func(id string) string { return parameters("i", `{|<nvpair id-ref="`+id+`" name="state"/>}`) }
	for _, row := range []struct{ name, sections, want string }{
		{"stopped in another spelling", role("{Stopped|stopped}"), "resource:stop a"},
		{"started in another spelling", role("{Started|started}"), "resource:start a"},
		{"a demotion", role("{Started|Unpromoted}"), "resource:stop a"},
		{"more than it sometimes was, and less than at other times", resources(service("a", metaSet(untilDate+nv("target-role", "{Stopped|Unpromoted}")))),
			"resource:start a, resource:stop a"},
		{"the role of its group counts from now on", resources(element("group", "g", element("meta_attributes", "gm", `<nvpair id="gr" name="target-role" value="Stopped"/>`)+
			service("a", "{"+metaSet(nv("target-role", "Started"))+"|}"))), "resource:stop a<g"},

		{"a remote node", agent(`class="OCF" provider="pacemaker" type="remote"`), "config:write, config:write a"},
		{"another agent of its provider", agent(`class="ocf" provider="pacemaker" type="Dummy"`), "config:write a"},
		{"its name at another provider", agent(`class="ocf" provider="own" type="remote"`), "config:write a"},
		{"its name in another class", agent(`class="lsb" provider="pacemaker" type="remote"`), "config:write a"},

		{"a new unknown element", resources(service("a", "{|<x/>}")), "config:write, config:write a"},
		{"another unknown element", resources(service("a", "<{x|y}/>")), "config:write, config:write a"},
		{"one that stays", resources(service("a", "<x/>"+parameters("i", nv("p", "{1|2}")))), "config:write a"},

		{"a secret that moves to another set", resources(service("a", "{"+password("i", "ref:env:P")+"|"+password("j", "ref:env:P")+"}")), "config:write a"},
		{"a secret that comes with the change", resources(service("a", password("i", "{x|ref:store:own}"))), "config:write a"},
		{"one of its name that is not stored", resources(service("a", password("i", "{x|ref:own}"))), "config:write a, secret:refer own"},
		{"a member with the id of its group", resources("{|" + element("group", "g", service("g", "")) + "}"), "config:write g"},
		{"the password of a member of a group", resources(element("group", "g", service("b", password("b", "x"))) + service("a", borrows("b-pw"))),
			"config:write a, config:write b<g"},
		{"the password of a node", nodeWith(password("n", "x")) + resources(service("a", borrows("n-pw"))), "config:write a, config:write node:n"},
		{"a borrowed password under a second name", resources(service("a", parameters("h", `<nvpair id-ref="b-pw"/>`)+borrows("b-pw")) + service("b", password("b", "x"))),
			"config:write a, config:write b"},
		{"another value with the id of a password", resources(service("a", parameters("i", `{|<nvpair id="b-pw" name="p" value="1"/>}`)) + service("b", password("b", "x"))),
			"config:write a, config:write b"},
		{"a password that stands in no pair is lent to nobody", resources(service("a", `<operations><op id="o" name="start" interval="0" timeout="{1|2}"/></operations>`)) +
			`<alerts><alert id="m" path="/x"><recipient id="r" value="smtp://u:p@h"/></alert></alerts>`, "config:write a"},
	} {
		t.Run(row.name, func(t *testing.T) {
			x := effectsOf(edit(t, row.sections))
			x.sealed = map[string]bool{"own": true}
			x.resources()
			if got := listed(x.needs); got != row.want {
				t.Errorf("needs %q, want %q", got, row.want)
			}
		})
	}
}

func TestEffects_Constraints(t *testing.T) {
	const template = `<template id="t" class="lsb" type="x"/>`
	joins := func(constraint string) string {
		return resources(`<primitive id="a" template="t"/>`+template+`{|<primitive id="b" template="t"/>}`+service("c", "")) + "<constraints>" + constraint + "</constraints>"
	}
	member := func(changes func(string) string) string {
		return resources(element("group", "g", service("a", "")+changes(service("b", "")))) +
			"<constraints>" + changes(`<rsc_location id="l" rsc="b" node="n" score="1"/>`) + "</constraints>"
	}
	moveBy := func(conditions string) string {
		return constraints(`{|<rsc_location id="cli-prefer-a" rsc="a"><rule id="r" score="1">` + conditions + `</rule></rsc_location>}`)
	}
	for _, row := range []struct{ name, sections, want string }{
		{"another score", constraints(`<rsc_location id="l" rsc="a" node="n" score="{1|2}"/>`), "config:write a"},
		{"a move to another node", constraints(`<rsc_location id="cli-prefer-a" rsc="a" node="{n|m}" score="1"/>`), "resource:move a"},
		{"the end of a move", constraints(`{<rsc_location id="cli-prefer-a" rsc="a" node="n" score="1"/>|}`), "resource:move a"},
		{"a move by nested rules on name and time", moveBy(`<rule id="in"><expression id="e" attribute="#uname" operation="eq" value="n"/>` +
			`<date_expression id="d" operation="lt" end="2030-01-01"/></rule>`), "resource:move a"},
		{"a location that is no move", constraints(`{|<rsc_location id="l" rsc="a" node="n" score="1"/>}`), "config:write a"},
		{"a template with a location gets a resource", joins(`<rsc_location id="l" rsc="t" node="n" score="1"/>`), "config:write b"},
		{"one with a ticket does", joins(`<rsc_ticket id="l" rsc="t" ticket="T"/>`), "config:write b"},
		{"one with an order does", joins(`<rsc_order id="l" first="t" then="c"/>`), "config:write a, config:write b, config:write c"},
		{"a template that nothing uses", resources(template) + `<constraints>{|<rsc_location id="l" rsc="t" node="n" score="1"/>}</constraints>`, ""},
		{"it comes with a member of a group", member(func(s string) string { return "{|" + s + "}" }), "config:write b<g"},
		{"it goes with a member of a group", member(func(s string) string { return "{" + s + "|}" }), "config:write b<g"},
		{"an unknown attribute", constraints(`<rsc_location id="l" rsc="a" node="n" score="1"{| x="1"}/>`), "config:write, config:write a"},
		{"one that stays", constraints(`<rsc_location id="l" rsc="a" node="n" score="{1|2}" x="1"/>`), "config:write a"},
	} {
		t.Run(row.name, func(t *testing.T) {
			x := effectsOf(edit(t, row.sections))
			x.constraints()
			if got := listed(x.needs); got != row.want {
				t.Errorf("needs %q, want %q", got, row.want)
			}
		})
	}
}

// What an option needs beside the right to write its resource. An empty value stands for its removal.
func TestEffects_Options(t *testing.T) {
	const all, fence = "config:write", "fence:request"
	for _, row := range []struct{ of, name, value, want string }{
		{"meta", "target-role", "Stopped", ""},
		{"meta", "is-managed", "false", ""},
		{"meta", "maintenance", "true", ""},
		{"meta", "container", "quorum", all},
		{"meta", "backup", "dump", "agent:configure backup:dump"},
		{"meta", "backup", "", ""},

		{"parameter", "trace_file", "/x", all},
		{"parameter", "crm_feature_set", "1", all},
		{"parameter", "trace_dir=/x a", "1", all},

		{"stop", "timeout", "9999ms", fence},
		{"stop", "timeout", "soon", fence},
		{"stop", "timeout", "", ""},
		{"stop", "description", "1", ""},
		{"start", "timeout", "1s", ""},
		{"stop", "on-fail", "block", ""},
		{"stop", "on-fail", "standby", fence},
		{"monitor", "on-fail", "", ""},
		{"monitor", "on-fail", "demote", ""},
		{"monitor", "on-fail", "standby", "node:standby"},
		{"monitor", "on-fail", "fence", fence},
	} {
		x := &effects{after: newEffective(&cib.Document{})}
		switch row.of {
		case "meta":
			x.metaNeeds("a", row.name, []string{row.value})
		case "parameter":
			x.parameterNeeds("a", row.name)
		default:
			x.operationNeeds("a", row.of, row.name, []string{row.value})
		}
		if got := listed(x.needs); got != row.want {
			t.Errorf("%s: %s=%s needs %q, want %q", row.of, row.name, row.value, got, row.want)
		}
	}
}

// A stop is harmless only if the operation that says so is sure to count.
func TestStopIsHarmless(t *testing.T) {
	for attributes, want := range map[string]bool{
		`name="stop" interval="0" on-fail="block"`:                 true,
		`name="stop" interval="0" on-fail="block" enabled="true"`:  true,
		`name="stop" interval="0" on-fail="block" enabled="false"`: false,
		`name="stop" interval="5s" on-fail="block"`:                false,
		`name="stop" interval="soon" on-fail="block"`:              false,
		`name="stop" interval="0" on-fail="fence"`:                 false,
		`name="start" interval="0" on-fail="block"`:                false,
	} {
		d := edit(t, resources("{|"+service("a", `<operations><op id="m" name="monitor" interval="5s"/><op id="o" `+attributes+`/></operations>`)+"}"))
		if got := stopIsHarmless(d.After.Config.Resources[0]); got != want {
			t.Errorf("stopIsHarmless(%s) = %v, want %v", attributes, got, want)
		}
	}
}

// Sets are read as a decision reads them: of equal scores the later one first, and up to the first value that always counts.
func TestSettings_Possible(t *testing.T) {
	always := func(value string) cib.AttributeSet {
		return cib.AttributeSet{Pairs: []cib.NVPair{{Name: "p", Value: value}}}
	}
	sometimes := always("sometimes")
	sometimes.Rules = []rule.Rule{{ID: "r"}}
	for _, row := range []struct {
		name string
		sets []cib.AttributeSet
		want []string
	}{
		{"two values", []cib.AttributeSet{always("1"), always("2")}, []string{"2"}},
		{"a rule", []cib.AttributeSet{always("1"), sometimes}, []string{"sometimes", "1"}},
		{"a value that takes back others", []cib.AttributeSet{always("1"), always("#Default"), always("2")}, []string{"2", "#Default", "1", ""}},
		{"a pair without a value", []cib.AttributeSet{always("1"), {Pairs: []cib.NVPair{{Name: "p", NoValue: true}}}}, []string{"1"}},
		{"a pair without a name", []cib.AttributeSet{{Pairs: []cib.NVPair{{Value: "2"}}}, always("1")}, []string{"1"}},
	} {
		s := settings{}.sets(row.sets)
		if got := possible(s["p"]); !slices.Equal(got, row.want) || len(s) != 1 {
			t.Errorf("%s: possible() = %q of %v, want %q", row.name, got, s, row.want)
		}
	}
}

// The same value under the same rules is no change, however the list of rules was decoded.
func TestSettings_ChangedFrom(t *testing.T) {
	with := func(value string, rules []rule.Rule) settings { return settings{"p": {{value: value, rules: rules}}} }
	for _, row := range []struct {
		name    string
		was, is settings
		want    int
	}{
		{"another value", with("1", nil), with("2", nil), 1},
		{"no rules, and an empty list", with("1", nil), with("1", []rule.Rule{}), 0},
		{"the same rule", with("1", []rule.Rule{{ID: "r"}}), with("1", []rule.Rule{{ID: "r"}}), 0},
		{"a new rule", with("1", nil), with("1", []rule.Rule{{ID: "r"}}), 1},
	} {
		if got := row.is.changedFrom(row.was); len(got) != row.want {
			t.Errorf("%s: changedFrom() = %q", row.name, got)
		}
	}
}

// Properties that are set to their defaults make no resources compete.
func TestEffects_PropertiesAtTheirDefaults(t *testing.T) {
	x := effectsOf(edit(t, properties(nv("placement-strategy", "Default")+nv("priority-fencing-delay", "0s"))+
		resources(service("a", metaSet(nv("priority", "{1|2}"))))))
	x.resources()
	if got := listed(x.needs); got != "config:write a" {
		t.Errorf("needs %q", got)
	}
}

func TestNamesBackupProgram(t *testing.T) {
	doc := edit(t, resources("{|"+element("clone", "c", metaSet(nv("backup", "dump"))+service("a", ""))+service("b", "")+"}")).After
	if !NamesBackupProgram(doc, "a:1", "dump") || NamesBackupProgram(doc, "a", "other") || NamesBackupProgram(doc, "b", "dump") {
		t.Error("the program of a clone must be that of its instances, and of nothing else")
	}
}
