package policy_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/policy"
)

func TestConnectionOn(t *testing.T) {
	t.Parallel()
	pair := func(name, value string) string {
		return `<nvpair id="` + name + `-` + value + `" name="` + name + `" value="` + value + `"/>`
	}
	meta := func(id, inside string) string {
		return `<meta_attributes id="` + id + `">` + inside + `</meta_attributes>`
	}
	remote := func(inside string) string {
		return `<primitive id="r" class="ocf" provider="pacemaker" type="remote">` + inside + `</primitive>`
	}
	guest := func(more string) string {
		return `<primitive id="vm" class="ocf" provider="heartbeat" type="Dummy">` + meta("vm-m", pair("remote-node", "r")+more) + `</primitive>`
	}
	date := func(operation, bound string) string {
		return `<rule id="when" score="INFINITY"><date_expression id="date" operation="` + operation + `" ` + bound + `="1990-01-01"/></rule>`
	}
	const end = `</resources><constraints/>`
	off, on := pair("is-managed", "false"), pair("is-managed", "true")
	defaults := `<rsc_defaults>` + meta("d", off) + `</rsc_defaults>`
	for _, c := range []struct {
		name, node, config, addr string
		unmanaged                bool
	}{
		{"plain", "r", remote("") + end, "", false},
		{"unmanaged", "r", remote(meta("m", off)) + end, "", true},
		{"by default", "r", remote("") + end + defaults, "", true},
		{"managed in spite of the default", "r", remote(meta("m", on)) + end + defaults, "", false},
		{"by a rule", "r", remote(meta("m", date("gt", "start")+off)) + end, "", true},
		{"by a rule that has ended", "r", remote(meta("m", date("lt", "end")+off)) + end, "", false},
		{"by its group", "r", `<group id="g">` + meta("m", pair("maintenance", "true")) + remote("") + `</group>` + end, "", true},
		{"by a set of another resource", "r", remote(`<meta_attributes id-ref="m"/>`) +
			`<primitive id="a" class="ocf" provider="heartbeat" type="Dummy">` + meta("m", off) + `</primitive>` + end, "", true},
		{"an address for one member", "r", remote(`<instance_attributes id="p" score="2"><rule id="here" score="INFINITY">`+
			`<expression id="e" attribute="#uname" operation="eq" value="n1"/></rule>`+pair("addr", "near")+`</instance_attributes>`+
			`<instance_attributes id="q" score="1">`+pair("addr", "far")+`</instance_attributes>`) + end, "near", false},
		{"a guest", "r", guest(pair("remote-addr", "inside")) + end, "inside", false},
		{"a guest in maintenance", "r", guest(pair("maintenance", "true")) + end, "", true},
		{"a container", "a-b-1", `<bundle id="a-b"><podman image="i" replicas="2"/><network control-port="3122"/>` + meta("m", off) +
			`<primitive id="a" class="ocf" provider="heartbeat" type="Dummy"/></bundle>` + end, "#uname", true},
	} {
		text := hostile(c.config, nodeState("1", "n1", goodNode, ""))
		if strings.HasPrefix(c.config, "<group") { // a connection makes no node there
			text = strings.Replace(text, "</nodes>", `<node id="r" uname="r" type="remote"/></nodes>`, 1)
		}
		doc := mustRead(t, text)
		got, ok := policy.ConnectionOn(doc, c.node, "n1", documentTime)
		if !ok || got.Unmanaged != c.unmanaged || got.Params["addr"] != c.addr {
			t.Errorf("%s: %+v, %v", c.name, got, ok)
		}
		if _, ok := policy.ConnectionOn(doc, "n2", "n1", documentTime); ok {
			t.Errorf("%s: a member has a connection", c.name)
		}
	}
}
