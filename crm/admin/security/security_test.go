package security

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func good() *Facts {
	now := time.Unix(1e9, 0)
	two := []cib.NodeLink{{Link: "lan", Address: "10.0.0.1"}, {Link: "backup", Address: "10.1.0.1"}}
	doc := &cib.Document{Config: cib.Configuration{
		Nodes:   []cib.Node{{Name: "a", Links: two}, {Name: "b", Links: two}},
		Targets: []cib.ACLTarget{{ID: "joe"}}, Alerts: []cib.Alert{{ID: "mail"}},
		Resources: []*cib.Resource{{ID: "power", Kind: cib.Primitive, Class: "stonith", Type: "fence_x"},
			{ID: "db", Kind: cib.Primitive, Class: "ocf", Type: "x", Params: []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: "password", Value: "ref:store:db"}}}}}},
	}}
	return &Facts{Now: now, Machines: []api.Machine{{Node: "a", Backup: now.Add(-time.Hour), Forwarded: now}, {Node: "b", Forwarded: now}},
		Logs: []audit.Answer{{Node: "a", Report: &audit.Report{}}, {Node: "b", Report: &audit.Report{}}}, State: &command.State{Document: doc,
			Members:    []command.Member{{Name: "a", Online: true, Feature: command.FeatureLevel}, {Name: "b", Online: true, Feature: command.FeatureLevel}},
			AuditHeads: map[string]command.AuditHead{"a": {Seq: 1}, "b": {Seq: 1}}}}
}

// A cluster with one practice broken gets exactly that finding.
func TestScore(t *testing.T) {
	t.Parallel()
	property := func(name, value string) func(*Facts) {
		return func(f *Facts) {
			f.State.Document.Config.Properties = []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: name, Value: value}}}}
		}
	}
	for _, test := range []struct {
		wrong string
		spoil func(*Facts)
	}{
		{"", func(*Facts) {}},
		{"1 password of db", func(f *Facts) { f.State.Document.Config.Resources[1].Params[0].Pairs[0].Value = "hunter2" }},
		{"1 values that are masked", func(f *Facts) { f.State.Document.Config.Resources[1].Params[0].Pairs[0].Value = cib.Hidden }},
		{"1 on b: node.key has mode 0644", func(f *Facts) { f.Machines[1].Weak = []string{"node.key has mode 0644"} }},
		{"1 b is offline, or|9 b is offline, or", func(f *Facts) { f.Machines = f.Machines[:1] }},
		{"1 no answer|8 there is no backup|9 no answer", func(f *Facts) { f.Machines, f.NoMachines = nil, "no answer" }},
		{"3 b has known", func(f *Facts) { f.Vulnerable = []string{"b"} }},
		{"3 no database", func(f *Facts) { f.NoVulnerabilities = "no database" }},
		{"5 b has dropped 3", func(f *Facts) { f.Logs[1].Report.Dropped = 3 }},
		{"5 b has no record of revision 4", func(f *Facts) { f.Logs[1].Report.Missing = []audit.Due{{What: "revision 4"}} }},
		{"5 b has not verified", func(f *Facts) { f.Logs[1].Keeper = "a" }},
		{"5 denied", func(f *Facts) { f.Logs, f.NoLogs = nil, "denied" }},
		{"6 b is offline", func(f *Facts) { f.State.Members[1].Online = false }},
		{"2 nobody but root", func(f *Facts) { f.State.Document.Config.Targets = nil }},
		{"3 b runs an older", func(f *Facts) { f.State.Members[1].Feature = 1 }},
		{"4 fencing is off", property("stonith-enabled", "false")},
		{"4 a part without quorum", property("no-quorum-policy", "ignore")},
		{"4 there is no fence device", func(f *Facts) { f.State.Document.Config.Resources = f.State.Document.Config.Resources[1:] }},
		{"5 the cluster knows no record of the log of b", func(f *Facts) { delete(f.State.AuditHeads, "b") }},
		{"5 the audit log of b was changed", func(f *Facts) { f.Logs[1].Bad = "record 3" }},
		{"6 on a: /usr/lib/ocf/x was changed", func(f *Facts) {
			f.State.Document.Status.Nodes = []cib.NodeState{{Name: "a", Attributes: []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: command.FilesAttribute, Value: "/usr/lib/ocf/x was changed"}}}}}}
		}},
		{"7 b has one link", func(f *Facts) { f.State.Document.Config.Nodes[1].Links = f.State.Document.Config.Nodes[1].Links[:1] }},
		{"8 the newest backup that was tried is 3 days old", func(f *Facts) { f.Machines[0].Backup = f.Now.Add(-80 * time.Hour) }},
		{"8 there is no backup", func(f *Facts) { f.Machines[0].Backup = time.Time{} }},
		{"9 no alert", func(f *Facts) { f.State.Document.Config.Alerts = nil }},
		{"9 the audit log of b was last sent", func(f *Facts) { f.Machines[1].Forwarded = f.Now.Add(-time.Hour) }},
		{"9 the audit log of b goes nowhere", func(f *Facts) { f.Machines[1].Forwarded = time.Time{} }},
		{"10 there is no quorum", func(f *Facts) { f.Unsure = "there is no quorum" }},
		{"10 when a node is lost, these do not come back: web", func(f *Facts) { f.Gone = []string{"web", "web"} }},
	} {
		f := good()
		test.spoil(f)
		var got []string
		for _, x := range Score(f) {
			found := slices.Concat(x.Wrong, x.Unchecked)
			if x.OK != (len(found) == 0) {
				t.Errorf("%s is ok: %v, with %q", x.Practice, x.OK, found)
			}
			for _, w := range found {
				number, _, _ := strings.Cut(x.Practice, " ")
				got = append(got, number+" "+w)
			}
		}
		if !slices.EqualFunc(got, strings.FieldsFunc(test.wrong, func(r rune) bool { return r == '|' }), strings.HasPrefix) {
			t.Errorf("found %q, want exactly %q", got, test.wrong)
		}
	}
}

func TestRules(t *testing.T) {
	t.Parallel()
	p := &Places{Programs: []string{"/usr/sbin/quorated"}, Etc: "/etc/quorate", Var: "/var/lib/quorate", Daemon: "/usr/sbin/quorated", Agents: []string{"/usr/lib/ocf/resource.d"}}
	for name, write := range Rules {
		text := write(p)
		if name != "wazuh" && !strings.Contains(text, "/usr/lib/ocf/resource.d") {
			t.Errorf("%s does not watch the agents:\n%s", name, text)
		}
		if !strings.HasPrefix(name, "wazuh") {
			continue
		}
		ids := []string{}
		for d := xml.NewDecoder(strings.NewReader(text)); ; {
			token, err := d.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if e, ok := token.(xml.StartElement); ok && e.Name.Local == "rule" {
				ids = append(ids, fmt.Sprint(e.Attr[0].Value))
			}
		}
		slices.Sort(ids)
		if n := len(ids); len(slices.Compact(ids)) != n || name == "wazuh" && n < 20 {
			t.Errorf("%s has %d rules, some with the same number", name, n)
		}
	}
}
