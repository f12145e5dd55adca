package command

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

func TestReaddressed(t *testing.T) {
	t.Parallel()
	document := func(params, lent string) *cib.Document {
		doc, _, err := cibxml.Read(fmt.Appendf(nil, `<cib><configuration><resources>
<primitive id="r" class="ocf" provider="pacemaker" type="remote">%s</primitive>
<primitive id="far" class="lsb" type="far"><instance_attributes id="f"><nvpair id="lent" name="host" value="%s"/></instance_attributes></primitive>
</resources></configuration></cib>`, params, lent))
		if err != nil {
			t.Fatal(err)
		}
		return doc
	}
	set := func(id, content string) string {
		return `<instance_attributes id="` + id + `">` + content + `</instance_attributes>`
	}
	server := func(id, host string) string { return `<nvpair id="` + id + `" name="server" value="` + host + `"/>` }
	on := func(node string) string {
		return `<rule id="u" score="0"><expression id="x" attribute="#uname" operation="eq" value="` + node + `"/></rule>`
	}
	plain, borrowed := set("a", server("s", "here")), set("a", `<nvpair id-ref="lent" name="server"/>`)
	ruled := func(node, other string) string {
		return set("a", on(node)+server("s", "here")) + set("b", server("t", other))
	}
	for _, row := range []struct{ name, before, after, lent, want string }{
		{"another value", plain, set("a", server("s", "typo")), "here", "r"},
		{"no value any more", plain, "", "here", "r"},
		{"another value behind a reference", borrowed, borrowed, "typo", "r"},
		{"another rule", ruled("n1", "there"), ruled("n2", "there"), "here", "r"},
		{"another value where a rule fails", ruled("n1", "there"), ruled("n1", "typo"), "here", "r"},
		{"the same rule in another line", ruled("n1", "there"), "\n" + ruled("n1", "there"), "typo", ""},
		{"the same value by a reference", plain, borrowed, "here", ""},
		{"other ids and parameters", plain, set("b", server("t", "here")+`<nvpair id="i" name="reconnect_interval" value="9"/>`), "here", ""},
	} {
		s := &State{Document: document(row.before, "here"), Remotes: []*RemoteNode{{Node: Member{Name: "r", Online: true}}},
			Claims: []*Claim{{Resource: "far", Node: "r", State: ClaimActive}}}
		if got := s.Readdressed(document(row.after, row.lent)); got != row.want {
			t.Errorf("%s: %q, want %q", row.name, got, row.want)
		}
	}
}
