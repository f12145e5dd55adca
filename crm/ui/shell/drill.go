package shell

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/failover"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
)

// drillRow is the command crm drill.
func drillRow() *row {
	return &row{name: "drill", json: true, args: "[all | node NODE... | site ATTRIBUTE=VALUE | link LINK | quorum | disk NODE] [--live [--time TIME] [--yes]]", example: "crm drill node alpha",
		help: "play a disaster on a copy of the cluster: which services come back where, and after how long at worst; exit code 1 if one does not. With --live nodes, a link, a disk or the quorum are lost really, after you have typed the name of the cluster: for TIME at most, and until Ctrl-C", run: (*Shell).cmdDrill, complete: completeDrill}
}

func completeDrill(s *Shell, words []string) []string {
	if len(words) == 0 {
		return []string{"all", "node", "site", "link", "quorum", "disk"}
	}
	return append(completeNodes(s, words), "--live")
}

// drillView is what crm drill prints.
type drillView struct {
	Time    time.Time       `json:"time"`
	Cluster string          `json:"cluster"`
	Results []*drill.Result `json:"results"`
}

// settled is the cluster once it has done what it has to do. Without quorum it does nothing, and nobody can say what would come of a loss.
func settled(in policy.Input) (policy.Input, error) {
	if !in.Quorate {
		return in, explain(&client.Error{Reply: api.Error{Code: api.CodeNoQuorum, Message: "there is no quorum now, so nothing can be said of further losses",
			Hint: `look at "crm cluster status": are enough nodes up and connected?`}})
	}
	return forecast.Settle(in)
}

func (s *Shell) cmdDrill(c *call) error {
	live, err := readLive(s, c)
	if err != nil {
		return err
	}
	in, err := s.present(c.ctx)
	if err != nil {
		return err
	}
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	list, err := scenarios(c, snap.Doc, onlineNodes(in))
	if err != nil {
		return err
	}
	if live != nil {
		return s.drillLive(c, live, in, snap, list)
	}
	v := drillView{Time: in.Now, Results: []*drill.Result{}}
	if snap.State != nil {
		v.Cluster = snap.State.ClusterName()
	}
	rest, err := settled(in)
	if err != nil {
		return err
	}
	var gone []string
	for _, sc := range list {
		r, err := play(rest, in, snap, sc)
		if err != nil {
			return err
		}
		v.Results = append(v.Results, r)
		if !r.Quorate && len(list) > 1 {
			continue // that services stop without quorum is no fault of the cluster: among other disasters it is shown, and no failure
		}
		for _, id := range r.Gone {
			if !slices.Contains(gone, id) {
				gone = append(gone, id)
			}
		}
	}
	if c.json {
		err = s.printJSON(v)
	} else {
		for i, r := range v.Results {
			if i > 0 {
				s.printf("\n")
			}
			printDrill(s, r)
		}
	}
	if err == nil && len(gone) > 0 {
		err = failf("services-down", "not all services come back: %s", strings.Join(gone, " "))
		if len(list) > 1 || v.Results[0].Quorate {
			err = hint(err, "crm explain %s --if 'node NODE lost' says why", gone[0])
		} else {
			err = hint(err, "the property no-quorum-policy says what becomes of services without quorum")
		}
	}
	return err
}

// play plays a scenario on the cluster at rest.
func play(rest, in policy.Input, snap *editor.Snapshot, sc drill.Scenario) (*drill.Result, error) {
	if snap.State != nil {
		for _, node := range sc.Lost {
			before, err := failover.UntilRecovery(snap.State, node, admin.Foreseen(snap).Leader, in.Now)
			if err != nil {
				return nil, err
			}
			sc.Before = max(sc.Before, before)
		}
	}
	r, err := drill.Play(rest, in.Document, sc)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", sc.Name, err)
	}
	return r, nil
}

// onlineNodes names the nodes that could be lost.
func onlineNodes(in policy.Input) (names []string) {
	now, err := policy.State(in)
	if err != nil {
		return nil // whoever decides on it says so
	}
	for _, n := range now.Nodes {
		if n.Online && !n.IsRemoteKind() {
			names = append(names, n.Name)
		}
	}
	return names
}

func printDrill(s *Shell, r *drill.Result) {
	s.printf("%s\n", r.Scenario)
	if !r.Quorate {
		s.printf("What is left has no quorum.\n")
	}
	if len(r.Services) == 0 {
		s.printf("No service runs before.\n")
		return
	}
	rows := [][]string{{"SERVICE", "BEFORE", "AFTER", "DOWNTIME"}}
	for _, v := range r.Services {
		away := "-"
		switch {
		case v.Milliseconds < 0:
			away = "DOES NOT COME BACK"
		case v.Worst > 0:
			away = fmt.Sprintf("at most %v", milliseconds(v.Worst).Round(100*time.Millisecond))
			if v.Recorded {
				away += fmt.Sprintf(" (%v with operations as recorded)", milliseconds(v.Milliseconds).Round(100*time.Millisecond))
			}
		}
		rows = append(rows, []string{v.Resource, strings.Join(v.Before, ", "), orNone(strings.Join(v.After, ", ")), away})
	}
	s.table(rows)
}

// scenarios reads what is to be played. nodes are those that are online.
func scenarios(c *call, doc *cib.Document, nodes []string) ([]drill.Scenario, error) {
	lost := func(title string, names ...string) drill.Scenario {
		// Of two nodes one goes on alone; else a majority must be left.
		left := len(nodes) - len(names)
		return drill.Scenario{Name: title, Lost: names, NoQuorum: left*2 <= len(nodes) && (len(nodes) != 2 || left == 0)}
	}
	quorum := func() (drill.Scenario, error) {
		if len(nodes) < 2 {
			return drill.Scenario{}, failf("no-drill", "a cluster of one node cannot lose its quorum and continue")
		}
		sc := lost("Quorum is lost: "+nodes[0]+" is cut off from all others", nodes[1:]...)
		sc.NoQuorum = true
		return sc, nil
	}
	what, rest := "all", c.args
	if len(rest) > 0 {
		what, rest = rest[0], rest[1:]
	}
	for _, name := range rest {
		if (what == "node" || what == "disk") && !slices.Contains(nodes, name) {
			return nil, failf("which-node", "no node %s is online; these are: %s", name, orNone(strings.Join(nodes, ", ")))
		}
	}
	want := map[string]int{"all": 0, "quorum": 0, "site": 1, "link": 1, "disk": 1, "node": max(1, len(rest))}
	if n, known := want[what]; !known {
		return nil, c.usage("%q is none of all, node, site, link, quorum, disk", what)
	} else if len(rest) < n {
		return nil, c.usage("%s of what is missing", what)
	} else if len(rest) > n {
		return nil, c.usage("%q is too much", rest[n])
	}
	switch what {
	case "node":
		return []drill.Scenario{lost("Lost: "+strings.Join(rest, ", "), rest...)}, nil
	case "disk":
		return []drill.Scenario{lost("The disk of "+rest[0]+" is full: it cannot write its log, ends, and is lost", rest...)}, nil
	case "site":
		name, value, ok := strings.Cut(rest[0], "=")
		if !ok {
			return nil, c.usage("%q is no ATTRIBUTE=VALUE of nodes, such as site=north", rest[0])
		}
		var names []string
		for i := range doc.Config.Nodes {
			if got, _ := cib.Value(doc.Config.Nodes[i].Attributes, name); got == value && slices.Contains(nodes, doc.Config.Nodes[i].Name) {
				names = append(names, doc.Config.Nodes[i].Name)
			}
		}
		if len(names) == 0 {
			return nil, hint(fmt.Errorf("no node that is online has the attribute %s", rest[0]), "crm node attribute NODE set %s %s", name, value)
		}
		return []drill.Scenario{lost("Lost with "+rest[0]+": "+strings.Join(names, ", "), names...)}, nil
	case "link":
		sc, err := withoutLink(doc, rest[0], nodes)
		if err != nil || len(sc.Lost) == 0 {
			return []drill.Scenario{sc}, err
		}
		sc2 := lost(sc.Name, sc.Lost...)
		return []drill.Scenario{sc2}, nil
	case "quorum":
		sc, err := quorum()
		return []drill.Scenario{sc}, err
	}
	var list []drill.Scenario
	for _, name := range nodes {
		list = append(list, lost("Lost: "+name, name))
	}
	if sc, err := quorum(); err == nil && len(nodes) > 2 {
		list = append(list, sc)
	}
	return list, nil
}

// withoutLink finds the nodes that the largest part cannot reach when a link is gone.
func withoutLink(doc *cib.Document, link string, nodes []string) (drill.Scenario, error) {
	var parts [][]string // nodes that reach each other
	var names []string
	links := map[string]int{} // which part each link joins
	for i := range doc.Config.Nodes {
		n := &doc.Config.Nodes[i]
		if !slices.Contains(nodes, n.Name) {
			continue
		}
		own := []string{n.Name}
		for _, l := range doc.Config.Cluster.Joining(n) {
			if !slices.Contains(names, l.Link) {
				names = append(names, l.Link)
			}
			if l.Link == link {
				continue
			}
			if at, known := links[l.Link]; known && len(parts[at]) > 0 {
				own = append(own, parts[at]...)
				parts[at] = nil
			}
		}
		slices.Sort(own)
		parts = append(parts, slices.Compact(own))
		for name, at := range links {
			if len(parts[at]) == 0 {
				links[name] = len(parts) - 1
			}
		}
		for _, l := range doc.Config.Cluster.Joining(n) {
			if l.Link != link {
				links[l.Link] = len(parts) - 1
			}
		}
	}
	if !slices.Contains(names, link) {
		return drill.Scenario{}, notFound("there is no link %s; the links are %s", link, orNone(strings.Join(names, ", ")))
	}
	largest := slices.MaxFunc(parts, func(a, b []string) int { return len(a) - len(b) })
	sc := drill.Scenario{Name: "Link " + link + " is gone: the other links carry the cluster"}
	for _, name := range nodes {
		if !slices.Contains(largest, name) {
			sc.Lost = append(sc.Lost, name)
		}
	}
	if len(sc.Lost) > 0 {
		sc.Name = "Link " + link + " is gone, and no other joins all nodes: " + strings.Join(largest, ", ") + " no longer hears " + strings.Join(sc.Lost, ", ")
	}
	return sc, nil
}
