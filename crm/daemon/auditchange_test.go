package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

func TestBeforeAndAfter(t *testing.T) {
	t.Parallel()
	doc := func(agent, port string) *cib.Document {
		d, _, err := cibxml.Read(fmt.Appendf(nil, `<cib><configuration><resources><group id="g"><primitive id="ip" class="ocf" provider="x" type="ip"/><primitive id="db" class="ocf" provider="x" type=%q>
<instance_attributes id="db-instance_attributes"><nvpair id="db-instance_attributes-pin" name="pin" value="CANARY"/><nvpair id="db-instance_attributes-port" name="port" value=%q/></instance_attributes>
</primitive></group></resources></configuration></cib>`, agent, port))
		must(t, err)
		return d
	}
	known := map[string]*agents.Metadata{"ocf:x:db": {Parameters: []agents.Parameter{{Name: "pin", Private: true}, {Name: "port"}}}}
	old := doc("db", "1")
	for agent, want := range map[string]string{"db": "primitive db ocf:x:db params pin=****** port=2", "gone": "primitive db ocf:x:gone params pin=****** port=******"} {
		before, after := beforeAndAfter(&old.Config, cib.Diff(old, doc(agent, "2")), func(agent string) *agents.Metadata { return known[agent] })
		if got := strings.ReplaceAll(before+"|"+after, `"`, ""); got != "primitive db ocf:x:db params pin=****** port=1|"+want {
			t.Errorf("with agent %s: %s", agent, got)
		}
	}
	if len(cib.Diff(old, doc("db", "1"))) > 0 {
		t.Error("the configuration itself was masked")
	}
}

// What was done on a node, and that it was announced first, is known when the node and its log are gone.
func TestAudit_NodeIsGone(t *testing.T) {
	c := newHandCluster(t)
	_, err := c.b.client().Propose(c.ctx, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: "nothing"}})
	must(t, err)
	q := audit.Query{Resource: "nothing", Copies: true}
	c.a.wait(c.da, func(*api.Local) bool {
		a, err := audit.Ask(filepath.Join(c.a.paths.nodeDir(), "audit-copies", "2-000001"), q)
		return err == nil && len(a.Lines) == 2
	})
	must(t, os.RemoveAll(filepath.Join(c.b.paths.runnerDir(), "audit")))
	list, err := c.a.client().Audits(c.ctx, q)
	must(t, err)
	if a := list[len(list)-1]; a.Node != "beta" || a.Keeper != "alpha" || len(a.Lines) != 2 || !strings.Contains(a.Lines[0], `"change-intent"`) {
		t.Errorf("Audits() = %+v, want intent and change from the copy", list)
	}
}

// A password is masked wherever it stands.
func TestBeforeAndAfter_Defaults(t *testing.T) {
	t.Parallel()
	set := cib.AttributeSet{ID: "s", Pairs: []cib.NVPair{{ID: "p", Name: "password", Value: "CANARY"}}}
	sets := []cib.AttributeSet{set}
	next := &cib.Document{Config: cib.Configuration{ResourceDefaults: sets, OpDefaults: sets, Properties: sets, Nodes: []cib.Node{{ID: "1", Name: "n1", Attributes: sets}},
		Resources: []*cib.Resource{{ID: "db", Class: "ocf", Provider: "x", Type: "db", Meta: sets}}}}
	if _, after := beforeAndAfter(&cib.Configuration{}, cib.Diff(&cib.Document{}, next), func(string) *agents.Metadata { return nil }); strings.Count(after, cib.Hidden) != 5 {
		t.Errorf("the record has %s", after)
	}
}
