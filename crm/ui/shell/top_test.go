package shell

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// lostNode is a cluster of which gamma went while web and db ran there; db runs on beta by now.
func lostNode() *health.Outlook {
	alpha, beta, gamma := &model.Node{Name: "alpha", Online: true}, &model.Node{Name: "beta", Online: true}, &model.Node{Name: "gamma"}
	service := func(id string, on ...*model.Node) *model.Resource {
		return &model.Resource{ID: id, ConfigID: id, Kind: cib.Primitive, Managed: true, Active: on}
	}
	web, db := service("web"), service("db", beta)
	return &health.Outlook{Quorate: true,
		Cluster: &model.Cluster{Nodes: []*model.Node{alpha, beta, gamma}, Resources: []*model.Resource{web, db, service("mail", alpha)}, Options: model.Options{FencingEnabled: true}},
		Local:   &api.Local{Node: "alpha", Lost: []api.Lost{{Node: "gamma", Time: time.Now(), Index: 11, Services: []string{"db", "web"}}}},
		State: &command.State{Document: &cib.Document{}, Members: []command.Member{{Name: "gamma"}},
			Fencing: []command.FencingRecord{{Target: "gamma", By: "alpha", Op: "off", OK: true, Ended: time.Now().UnixMilli(), Index: 12}}}}
}

// TestTop shows a failover in terminals of several widths: no line is longer, and the counts are those of the page.
func TestTop(t *testing.T) {
	t.Parallel()
	for _, width := range []int{40, 80, 200} {
		o := lostNode()
		for range 12 {
			o.Cluster.Resources = append(o.Cluster.Resources, &model.Resource{ID: "service-with-a-name", Kind: cib.Primitive, Managed: true, Failed: true, Active: o.Cluster.Nodes[:1]})
		}
		var out bytes.Buffer
		(&Shell{out: &out}).printTop(o, o.Verdict(), "alpha", width)
		for line := range strings.Lines(out.String()) {
			if n := len([]rune(strings.TrimSuffix(line, "\n"))); n > width {
				t.Errorf("width %d: %d characters: %s", width, n, line)
			}
		}
		text := strings.Join(strings.Fields(out.String()), " ")
		for _, want := range []string{"2 of 3 nodes online, 14 of 15 resources running.", "Nodes: gamma OFFLINE; alpha, beta online.", "web DOWN", "Warning: gamma is down since", "The cluster: What ran there runs now: db on beta.", "You: Find out why gamma failed"} {
			if !strings.Contains(text, want) {
				t.Errorf("width %d: %q is missing in\n%s", width, want, out.String())
			}
		}
		if _, nodes, _ := strings.Cut(out.String(), "\n\n"); strings.Contains(nodes, "name\n") {
			t.Errorf("width %d: a name is parted from what is said of it:\n%s", width, out.String())
		}
	}
}
