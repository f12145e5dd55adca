package policy_test

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// A failed stop has its node fenced, unless the service was never started there and its agent works nowhere.
func TestDecide_BrokenEverywhere(t *testing.T) {
	t.Parallel()
	node := func(id int, op string, rc, expected int, reason string) string {
		return fmt.Sprintf(`<node_state id="%d" uname="n%[1]d" in_ccm="true" crmd="online" join="member" expected="member"><lrm><lrm_resources><lrm_resource id="s" class="lsb" type="s">
<lrm_rsc_op id="s_last_0" operation=%q call-id="1" interval="0" op-status="0" rc-code="%d" transition-key="1:1:%d:00000000-0000-0000-0000-000000000001" exit-reason=%q/></lrm_resource></lrm_resources></lrm></node_state>`, id, op, rc, expected, reason)
	}
	for _, tc := range []struct {
		name, reason, onFail string
		probe                int
		fenced               bool
	}{
		{"broken everywhere", agents.NeverStarted + "x", "", 1, false},
		{"was started", "x", "", 1, true},
		{"works elsewhere", agents.NeverStarted + "x", "", 7, true},
		{"fencing is asked for", agents.NeverStarted + "x", `on-fail="fence"`, 1, true},
	} {
		doc, _, err := cibxml.Read([]byte(`<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
<primitive id="f" class="stonith" type="fence_x"/><primitive id="s" class="lsb" type="s"><operations><op id="o" name="stop" interval="0" ` + tc.onFail + `/></operations></primitive>
</resources></configuration><status>` + node(1, "stop", 1, 0, tc.reason) + node(2, "monitor", tc.probe, 7, "") + `</status></cib>`))
		if err != nil {
			t.Fatal(err)
		}
		if got := decideOn(t, doc).Cluster.Nodes[0].Unclean; got != tc.fenced {
			t.Errorf("%s: n1 is to be fenced: %v, want %v", tc.name, got, tc.fenced)
		}
	}
}
