package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Disasters are played on a CIB with history, as on a cluster.
func TestDrill(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	file := filepath.Join(t.TempDir(), "cib.xml")
	state := func(id, name, history string) string {
		return `<node_state id="` + id + `" uname="` + name + `" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="` + id + `"><lrm_resources>` + history + `</lrm_resources></lrm></node_state>`
	}
	text := `<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1"><configuration><crm_config/>
<nodes><node id="1" uname="alpha"><instance_attributes id="a"><nvpair id="a-site" name="site" value="north"/></instance_attributes></node><node id="2" uname="beta"/><node id="3" uname="gamma"/></nodes>
<resources><primitive id="fence" class="stonith" type="fence_x"/><primitive id="web" class="ocf" provider="p" type="t"/></resources>
<constraints><rsc_location id="l" rsc="web" node="alpha" score="10"/></constraints></configuration><status>` + state("1", "alpha", "") + state("2", "beta", "") + state("3", "gamma", "") + `</status></cib>`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o.env["CIB_file"] = file
	for _, test := range []struct {
		args string
		code int
		want []string
	}{
		{"drill node alpha", 0, []string{"Lost: alpha", "web      alpha", "at most"}},
		{"drill site site=north", 0, []string{"Lost with site=north: alpha"}},
		{"drill", 0, []string{"Lost: beta", "Quorum is lost", "DOES NOT COME BACK"}},
		{"drill quorum", 1, []string{"not all services come back: web", "no-quorum-policy"}},
		{"drill disk delta", 1, []string{"no node delta is online"}},
		{"drill link lan", 1, []string{"there is no link lan"}},
		{"drill node", 1, []string{"node of what is missing"}},
		{"drill fire", 1, []string{`"fire" is none of all, node`}},
	} {
		code, out, msg := o.crm("", strings.Fields(test.args)...)
		for _, want := range test.want {
			if code != test.code || !strings.Contains(out+msg, want) {
				t.Errorf("crm %s: exit %d, want %d and %q in:\n%s%s", test.args, code, test.code, want, out, msg)
			}
		}
	}
}
