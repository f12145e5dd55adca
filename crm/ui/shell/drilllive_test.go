package shell

import (
	"os/user"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// A live drill is refused where it would lose more than it is for, wants a yes, and puts the links back when the node is fenced.
func TestDrill_Live(t *testing.T) {
	t.Parallel()
	c, _ := newHandCluster(t)
	var asked []api.DrillRequest
	c.drill = func(r api.DrillRequest) (api.DrillReply, error) {
		if asked = append(asked, r); r.Time > 0 { // and the others fence it
			c.mu.Lock()
			defer c.mu.Unlock()
			st := *c.state
			st.Fencing = []command.FencingRecord{{Target: r.Nodes[0], Op: "reboot", By: "n1", Device: "power", OK: true, Ended: time.Now().UnixMilli()}}
			c.state = &st
		}
		return api.DrillReply{Begins: time.Now().Add(-time.Second)}, nil
	}
	c.audits = func(audit.Query) ([]audit.Answer, error) { return nil, nil }
	c.refused("for --live", "drill", "node", "n2", "--yes")
	c.refused("one at a time", "drill", "--live")
	c.refused("one at a time", "drill", "all", "--live")
	c.refused("is this node", "drill", "node", "n1", "--live")
	c.refused("has no quorum", "drill", "node", "n2", "n3", "--live")
	c.refused("fencing is off", "drill", "node", "n2", "--live")
	c.refused("there is no link", "drill", "link", "wan", "--live")
	c.refused("nobody is there to agree", "drill", "quorum", "--live")
	c.must("-F", "configure", "primitive", "power", "stonith:fence_x", "params", "pcmk_host_list=n1 n3")
	c.must("configure", "property", "fencing-enabled=true")
	c.refused("nothing can fence n2", "drill", "node", "n2", "--live")
	if len(asked) > 0 {
		t.Fatalf("asked %+v", asked)
	}
	c.must("resource", "param", "power", "set", "pcmk_host_list", "n1 n2 n3")
	out := c.must("drill", "node", "n2", "--live", "--yes", "--time", "1min")
	for _, want := range []string{"Lost: n2, really", "n2 fenced after 1", "by n1 (power)", "n2 is taken back by itself"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
	if len(asked) != 2 || asked[0].Time != time.Minute || asked[1].Time != 0 || asked[1].Nodes[0] != "n2" {
		t.Errorf("asked %+v, want the loss of n2 and its end", asked)
	}
	// Who sees the status alone is not told what an incomplete configuration would lead to.
	if me, err := user.Current(); err == nil {
		c.must("configure", "acl_target", me.Username, "fencer")
		admins := c.policy.Admins
		c.policy.Admins = nil
		for _, args := range [][]string{{"drill", "node", "n2", "--live", "--yes"}, {"drill"}, {"explain", "web"}, {"simulate"}} {
			c.refused("(config:read)", args...)
		}
		c.policy.Admins = admins
		// The report is made from the audit log, which the role admin does not read: that is found before anything breaks.
		c.must("configure", "delete", me.Username)
		c.must("configure", "acl_target", me.Username, "admin")
		c.policy.Admins = nil
		c.refused("(audit:read)", "drill", "node", "n2", "--live", "--yes")
		c.policy.Admins = admins
		if len(asked) != 2 {
			t.Errorf("without the right to the report it has asked %+v", asked[2:])
		}
	}
	// Links that are back before the node was fenced: what ran there has run on.
	c.mu.Lock()
	st, ed := *c.state, cib.NewEditor(c.state.Document)
	n := ed.Node("n2", "2")
	ed.Record(n, ed.History(n, "ip", cib.ResourceHistory{ID: "ip", Class: "ocf", Provider: "test", Type: "Dummy"}),
		cib.HistoryOp{ID: "ip_last_0", Operation: "start", Key: "ip_start_0", CallID: 1, TransitionKey: "1:1:0:x", TransitionMagic: "0:0;1:1:0:x"})
	st.Document, c.state = ed.Document(), &st
	c.mu.Unlock()
	c.drill = func(api.DrillRequest) (api.DrillReply, error) { return api.DrillReply{Begins: time.Now()}, nil }
	if code, out, msg := c.crm("drill", "node", "n2", "--live", "--yes", "--time", "1s"); code != 1 || !strings.Contains(msg, "not all were fenced") || strings.Contains(out, "NOT BACK") || !strings.Contains(out, "n2") {
		t.Errorf("exit %d\n%s%s", code, out, msg)
	}
}

// Without quorum nobody can say what a loss would lead to; the other practices are judged all the same.
func TestDrill_NoQuorum(t *testing.T) {
	t.Parallel()
	c, _ := newHandCluster(t)
	c.audits = func(audit.Query) ([]audit.Answer, error) { return nil, nil }
	c.mu.Lock()
	c.local.Leader, c.local.Quorate = "", false
	c.mu.Unlock()
	c.refused("there is no quorum now", "drill")
	if code, out, msg := c.crm("security", "score"); code != 1 || !strings.Contains(out, "practices are followed") || !strings.Contains(out, "there is no quorum now") {
		t.Errorf("exit %d\n%s%s", code, out, msg)
	}
}
