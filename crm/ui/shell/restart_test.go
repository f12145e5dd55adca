package shell

import (
	"context"
	"os"
	"strings"
	"testing"
)

// A restart brings a resource back to the node where it was: while it is stopped nothing else speaks for that node.
func TestRestart_Homes(t *testing.T) {
	t.Parallel()
	op := func(id string) string {
		return `<lrm_resource id="` + id + `" class="ocf" provider="test" type="Dummy"><lrm_rsc_op id="` + id + `_last_0" operation_key="` + id + `_start_0" operation="start" ` +
			`transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" call-id="1" rc-code="0" op-status="0" interval="0"/></lrm_resource>`
	}
	node := func(id, name, history string) string {
		return `<node_state id="` + id + `" uname="` + name + `" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="` + id + `"><lrm_resources>` + history + `</lrm_resources></lrm></node_state>`
	}
	dummy := func(id string) string { return `<primitive id="` + id + `" class="ocf" provider="test" type="Dummy"/>` }
	o := newOffline(t)
	text := `<cib have-quorum="1"><configuration><crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>` +
		`<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>` + dummy("web") + `<group id="g">` + dummy("a") + dummy("b") + `</group>` + dummy("moved") + dummy("off") +
		`<clone id="c">` + dummy("d") + `</clone></resources><constraints><rsc_location id="cli-prefer-moved" rsc="moved" node="n2" score="INFINITY"/></constraints></configuration><status>` +
		node("1", "n1", op("d")) + node("2", "n2", op("web")+op("a")+op("b")+op("moved")+op("d")) + `</status></cib>`
	if err := os.WriteFile(o.file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := &Shell{cfg: Config{Getenv: func(name string) string { return o.env[name] }}, levels: []*level{root()}}
	snap, err := s.load(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	for ids, want := range map[string]string{"web": "cli-prefer-web", "b": "cli-prefer-g", "g": "cli-prefer-g", "moved": "", "off": "", "c": "", "web a": "cli-prefer-web cli-prefer-g"} {
		homes, err := s.homes(context.Background(), snap.Doc, strings.Fields(ids))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, h := range homes {
			got = append(got, h.ID)
			if c := h.Rules[0].Conditions; c[0].Attribute.Value != "n2" || c[1].Date.End == "" {
				t.Errorf("%s: %+v", h.ID, h)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("homes(%s) = %q, want %q", ids, got, want)
		}
	}
}
