package rename

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib/cibxml"
)

func TestNode(t *testing.T) {
	t.Parallel()
	primitive := func(class string, params ...string) string {
		text := `<resources><primitive id="p" class="` + class + `" type="x"><instance_attributes id="i">`
		for i := 0; i < len(params); i += 2 {
			text += fmt.Sprintf(`<nvpair id="i%d" name=%q value=%q/>`, i, params[i], params[i+1])
		}
		return text + `</instance_attributes></primitive></resources>`
	}
	device := func(params ...string) string { return primitive("stonith", params...) }
	location := func(id, node string) string {
		return `<constraints><rsc_location id="` + id + `" rsc="p" node="` + node + `" score="1"/></constraints>`
	}
	rule := func(op string) string {
		return `<constraints><rsc_location id="l" rsc="p"><rule id="r" score="1"><rule id="rr"><expression id="e" attribute="#uname" operation="` + op + `" value="N1"/></rule></rule></rsc_location></constraints>`
	}
	level := func(target string) string {
		return `<fencing-topology><fencing-level id="f" index="1" devices="p" ` + target + `/></fencing-topology>`
	}
	for _, tc := range []struct{ name, config, want string }{
		{"node", "", `uname="db"`},
		{"location", location("l", "n1"), `node="db"`},
		{"ban", location("cli-ban-p-on-n1", "n1"), `"cli-ban-p-on-db"`},
		{"location of a former node", location("l", "db"), "doubt: constraint l names db already"},
		{"rule", rule("ne"), `value="db"`},
		{"order of names", rule("lt"), "doubt: constraint l goes by the order"},
		{"list", device(hostList, "n10,n1 xn1"), `"n10,db xn1"`},
		{"a list keeps the plug", device(hostList, "n1", hostMap, "n2:2"), `"n2:2;db:n1"`},
		{"map", device(hostMap, "n2:n1;n1:7"), `"n2:n1;db:7"`},
		{"delay", device(hostList, "n1", delayBase, "n1:5s"), `"db:5s"`},
		{"device that is asked", device(), "doubt: fence device p has no pcmk_host_list"},
		{"device that stays asked", device("pcmk_host_check", "status"), `"db:n1"`},
		{"plug of a former node", device(hostMap, "db:3;n1:1"), "error: fence device p knows a node db"},
		{"level", level(`target="n1"`), `target="db"`},
		{"level of a former node", level(`target="db"`), "error: the fencing topology has a level"},
		{"pattern", level(`target-pattern="n.*"`), "error: the pattern"},
		{"parameter", primitive("lsb", "node_list", "n2 n1.example.org"), "doubt: resource p has n1 in the value of node_list"},
		{"another word", primitive("lsb", "node_list", "n10"), `"n10"`},
	} {
		doc, _, err := cibxml.Read([]byte(`<cib validate-with="pacemaker-3.9"><configuration><nodes><node id="1" uname="n1"/></nodes>` + tc.config + `</configuration><status/></cib>`))
		if err != nil {
			t.Fatal(tc.name, err)
		}
		before := string(cibxml.Write(doc, cibxml.Options{}))
		var got string
		switch out, doubts, err := Node(doc, "n1", "db"); {
		case err != nil:
			got = "error: " + err.Error()
		case len(doubts) > 0:
			got = "doubt: " + doubts[0]
		default:
			got = string(cibxml.Write(out, cibxml.Options{}))
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%s: Node() = %s, want %s", tc.name, got, tc.want)
		}
		if string(cibxml.Write(doc, cibxml.Options{})) != before {
			t.Errorf("%s: the document was changed", tc.name)
		}
	}
}
