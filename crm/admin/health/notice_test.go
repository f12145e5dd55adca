package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// lostNode is a cluster of which gamma went while web and db ran there; db runs on beta by now.
func lostNode() *Outlook {
	alpha, beta, gamma := &model.Node{Name: "alpha", Online: true}, &model.Node{Name: "beta", Online: true}, &model.Node{Name: "gamma"}
	service := func(id string, on ...*model.Node) *model.Resource {
		return &model.Resource{ID: id, ConfigID: id, Kind: cib.Primitive, Managed: true, Active: on}
	}
	web, db := service("web"), service("db", beta)
	return &Outlook{Quorate: true,
		Cluster: &model.Cluster{Nodes: []*model.Node{alpha, beta, gamma}, Resources: []*model.Resource{web, db, service("mail", alpha)}, Options: model.Options{FencingEnabled: true}},
		Local:   &api.Local{Node: "alpha", Lost: []api.Lost{{Node: "gamma", Time: time.Now(), Index: 11, Services: []string{"db", "web"}}}},
		State: &command.State{Document: &cib.Document{}, Members: []command.Member{{Name: "gamma"}},
			Fencing: []command.FencingRecord{{Target: "gamma", By: "alpha", Op: "off", OK: true, Ended: time.Now().UnixMilli(), Index: 12}}}}
}

// TestNotices asks what somebody who does not know the cluster asks: what failed, what does the cluster do, what am I to do.
func TestNotices(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name   string
		change func(o *Outlook, gamma *model.Node)
		level  string
		offer  string
		says   []string // in what, does and do
	}{
		{"it was fenced", func(*Outlook, *model.Node) {}, levelLook, "",
			[]string{"gamma is down since", "it was fenced at", "(off by alpha)", "db on beta", "Not running: web", "start it again"}},
		{"it left in order", func(o *Outlook, _ *model.Node) { o.Local.Lost[0].Index, o.Local.Lost[0].Services = 20, nil }, levelLook, "",
			[]string{"it left in order", "crm cluster start"}},
		{"somebody vouched for it", func(o *Outlook, _ *model.Node) { o.State.Fencing[0].By, o.State.Fencing[0].Actor = "", "joe" }, levelLook, "",
			[]string{"joe confirmed at"}},
		{"it is about to be fenced", func(o *Outlook, gamma *model.Node) {
			gamma.Unclean, o.State.Fencing, gamma.Running = true, nil, []*model.Resource{o.Cluster.Resources[0]}
		}, levelWait, "", []string{"gamma does not answer since", "fences gamma first", "starts elsewhere what ran there: web", "Nothing now"}},
		{"fencing fails", func(o *Outlook, gamma *model.Node) {
			gamma.Unclean, o.State.Fencing[0].OK, o.State.Fencing[0].Index, o.State.Fencing[0].Detail = true, false, 1, "no answer"
		}, levelAct, "clearstate", []string{"has FAILED at", "no answer", "tries again", "power switch", "crm node clearstate gamma"}},
		{"nothing can fence it", func(o *Outlook, gamma *model.Node) {
			gamma.Unclean, o.State.Fencing = true, nil
			o.Local.Deferred = []api.Deferral{{Operation: "stonith", Node: "gamma", Reason: "no-fencer", Text: "no device"}}
		}, levelAct, "clearstate", []string{"cannot fence gamma: no device", "crm node clearstate gamma"}},
		{"one of two nodes fails to fence it", func(o *Outlook, gamma *model.Node) {
			gamma.Unclean, o.Quorate, o.State.Fencing = true, false, nil
			o.Local.Waits, o.Local.Fencings = "crm cluster recover gamma", []api.OwnFencing{{Target: "gamma", Ended: time.Unix(9, 0)}}
		}, levelAct, "", []string{"tries again and again to fence gamma", "Repair the fence device", "crm cluster recover gamma"}},
		{"without quorum", func(o *Outlook, gamma *model.Node) {
			gamma.Unclean, o.Quorate, o.State.Fencing = true, false, nil
			o.Local.Waits = "1 of 3; when you have seen for yourself that the missing nodes are off for good: crm cluster recover beta gamma"
		}, levelAct, "", []string{"cannot fence gamma", "Bring the nodes back"}},
	} {
		o := lostNode()
		row.change(o, o.Cluster.Nodes[2])
		list := o.Notices()
		at := slices.IndexFunc(list, func(n notice) bool { return n.Node == "gamma" })
		if at < 0 {
			t.Errorf("%s: nothing is said of gamma: %+v", row.name, list)
			continue
		}
		n := list[at]
		if n.Level != row.level || n.Offer != row.offer {
			t.Errorf("%s: level %s, offer %q, want %s, %q", row.name, n.Level, n.Offer, row.level, row.offer)
		}
		for _, want := range row.says {
			if text := n.What + " | " + n.Does + " | " + n.Do; !strings.Contains(text, want) {
				t.Errorf("%s: %q is missing in %q", row.name, want, text)
			}
		}
	}
}

// A failure is as urgent as what became of its service.
func TestNotices_Failures(t *testing.T) {
	t.Parallel()
	o := lostNode()
	c := o.Cluster
	for _, r := range c.Resources[:2] {
		c.FailedOps = append(c.FailedOps, model.FailedOp{Node: c.Nodes[0], Resource: r, Op: &cib.HistoryOp{Operation: "start", RC: 5, ExitReason: "no program"}},
			model.FailedOp{Node: c.Nodes[1], Resource: r, Op: &cib.HistoryOp{Operation: "start", RC: 5, ExitReason: "no program"}})
	}
	list := o.Notices()
	if n := list[0]; n.Level != levelAct || !strings.Contains(n.What, "start of web failed on alpha, beta: not installed (no program)") || !strings.Contains(n.Does, "NOWHERE") || !strings.Contains(n.Do, "crm resource cleanup web") {
		t.Errorf("first of all %+v, want the service that does not run", n)
	}
	if n := list[len(list)-1]; n.Level != levelLook || n.Does != "db runs on beta." {
		t.Errorf("last of all %+v, want the service that runs again", n)
	}
}

// A service that no node may run is down as much as one that failed.
func TestNotices_Homeless(t *testing.T) {
	t.Parallel()
	o := lostNode()
	if n := o.Notices()[0]; n.Level != levelAct || n.Resource != "web" || !strings.Contains(n.Do, "crm explain web") {
		t.Errorf("first of all %+v, want the service that does not run", n)
	}
	o.Cluster.Resources[0].TargetRole = "Stopped"
	if list := o.Homeless(); list != nil {
		t.Errorf("of a service that was stopped: %+v", list)
	}
}

// The loss of a replica is no move of the primary.
func TestNotices_LostReplica(t *testing.T) {
	t.Parallel()
	o := lostNode()
	clone := &model.Resource{ID: "pgs", Kind: cib.Clone, Clone: &model.Clone{Promotable: true}}
	clone.Children = []*model.Resource{{ID: "pg:0", ConfigID: "pg", Kind: cib.Primitive, Parent: clone, Role: model.RolePromoted, Active: o.Cluster.Nodes[:1]}}
	o.Cluster.Resources = []*model.Resource{clone}
	if text := o.moved(&api.Lost{Services: []string{"pg"}}); text != "" {
		t.Errorf("of a replica: %s", text)
	}
	if text := o.moved(&api.Lost{Services: []string{"pg"}, Promoted: []string{"pg"}}); !strings.Contains(text, "pgs (promoted) on alpha") {
		t.Errorf("of the primary: %s", text)
	}
}

// A failure that is ignored is no proof that the service runs.
func TestNotices_IgnoredFailure(t *testing.T) {
	t.Parallel()
	o := lostNode()
	db := o.Cluster.Resources[1]
	db.FailureIgnored = true
	o.Cluster.FailedOps = []model.FailedOp{{Node: db.Active[0], Resource: db, Op: &cib.HistoryOp{Operation: "monitor", RC: 7}}}
	if list := o.failures(); len(list) != 1 || list[0].Level != levelAct || !strings.Contains(list[0].Does, "db is shown as started, but has not worked since") {
		t.Errorf("failures() = %+v", list)
	}
}

// The promoted role of a lost node is missing until another instance has it.
func TestNotices_NotPromotedYet(t *testing.T) {
	t.Parallel()
	o := lostNode()
	db := o.Cluster.Resources[1]
	db.Parent = &model.Resource{ID: "dbs", Kind: cib.Clone, Clone: &model.Clone{}, Children: []*model.Resource{db}}
	lost := &api.Lost{Services: []string{"db"}, Promoted: []string{"db"}}
	if got, want := o.moved(lost), "Not running: dbs (promoted)."; got != want {
		t.Errorf("before the promotion: %q, want %q", got, want)
	}
	db.Role = model.RolePromoted
	if got, want := o.moved(lost), "What ran there runs now: dbs (promoted) on beta."; got != want {
		t.Errorf("after the promotion: %q, want %q", got, want)
	}
}
