package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// A configuration has a remote node or a guest that has not joined, or below feature level 4 a bundle with a primitive. The cluster neither tries their connections nor fences
// for them, and starts everything else, the virtual machine included.
func TestQuestion_StoredConnections(t *testing.T) {
	t.Parallel()
	for name, resource := range map[string]string{
		"remote": `<primitive id="r" class="ocf" provider="pacemaker" type="remote"/>`,
		"guest": `<primitive id="vm" class="ocf" provider="t" type="x"><meta_attributes id="m"><nvpair id="n" name="remote-node" value="r"/>` +
			`</meta_attributes></primitive>`,
		"bundle": `<bundle id="b"><podman image="i" replicas="2"/><network control-port="3121"/><primitive id="in" class="ocf" provider="t" type="x"/></bundle>`,
	} {
		s := twoMembers(t, []byte(`<cib validate-with="pacemaker-3.9"><configuration><nodes><node id="1" uname="n1"/></nodes><resources>
<primitive id="f" class="stonith" type="fence_x"/><primitive id="web" class="ocf" provider="t" type="x"/>`+resource+`</resources></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>`))
		if name == "bundle" {
			s.Feature = command.Level3
		}
		a := (&Question{State: s, Node: "n1", Now: time.Unix(100, 0)}).Answer(nil)
		if a.Err != nil {
			t.Fatal(a.Err)
		}
		started := map[string]bool{}
		for x := range a.progress.All() {
			if x.Fencing() || x.Resource != nil && x.Resource.Type == "remote" {
				t.Errorf("%s: the decision has %s on %s", name, x.Key, x.Node)
			}
			if x.Task == "start" && x.Resource != nil {
				started[x.Resource.ID] = true
			}
		}
		if !started["web"] || name == "guest" && !started["vm"] {
			t.Errorf("%s: the decision starts only %v", name, started)
		}
	}
}
