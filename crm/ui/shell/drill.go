package shell

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/api/editor"
)

// drillRow is the command crm drill.
func drillRow() *row {
	return &row{name: "drill", json: true, args: "[all | node NODE... | site ATTRIBUTE=VALUE | link LINK | quorum | disk NODE | ticket TICKET] [--live [--time TIME] [--yes]]", example: "crm drill node alpha",
		help: "play a disaster on a copy of the cluster: which services come back where, and after how long at worst; exit code 1 if one does not. For a ticket: how long it takes to stop what depends on it. With --live nodes, a link, a disk or the quorum are lost really, after you have typed the name of the cluster: for TIME at most, and until Ctrl-C", run: (*Shell).cmdDrill, complete: completeDrill}
}

func completeDrill(s *Shell, words []string) []string {
	if len(words) == 0 {
		return []string{"all", "node", "site", "link", "quorum", "disk", "ticket"}
	}
	return append(completeNodes(s, words), "--live")
}

// drillView is what crm drill prints.
type drillView struct {
	Time    time.Time       `json:"time"`
	Cluster string          `json:"cluster"`
	Results []*drill.Result `json:"results"`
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
	list, err := scenarios(c, drill.LossesOf(in))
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
	rest, err := drill.Settled(in)
	if err != nil {
		return explain(err)
	}
	leader := ""
	if snap.State != nil {
		now, err := s.cluster().ReadBy(c.ctx, (*editor.Live).Overview)
		if err != nil {
			return explain(err)
		}
		leader = now.Leader
	}
	var gone []string
	for _, sc := range list {
		r, err := drill.PlayOn(rest, in, snap, leader, sc)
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
	if err == nil && len(list) == 1 && list[0].Ticket != "" { // that services stop is the purpose of a ticket
		return explain(stillActive(v.Results[0]))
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

func printDrill(s *Shell, r *drill.Result) {
	s.printf("%s\n", r.Scenario)
	if !r.Quorate {
		s.printf("What is left has no quorum.\n")
	}
	printTicketLosses(s, r)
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
			away = forecast.Describe(v.Usual, v.Worst, v.Unrecorded)
		}
		rows = append(rows, []string{v.Resource, strings.Join(v.Before, ", "), orNone(strings.Join(v.After, ", ")), away})
	}
	s.table(rows)
}

// scenarios reads what is to be played.
func scenarios(c *call, losses drill.Losses) ([]drill.Scenario, error) {
	what, rest := "all", c.args
	if len(rest) > 0 {
		what, rest = rest[0], rest[1:]
	}
	want := map[string]int{"all": 0, "quorum": 0, "site": 1, "link": 1, "disk": 1, "ticket": 1, "node": max(1, len(rest))}
	if n, known := want[what]; !known {
		return nil, c.usage("%q is none of all, node, site, link, quorum, disk, ticket", what)
	} else if len(rest) < n {
		return nil, c.usage("%s of what is missing", what)
	} else if len(rest) > n {
		return nil, c.usage("%q is too much", rest[n])
	}
	var sc drill.Scenario
	var err error
	switch what {
	case "node":
		sc, err = losses.Nodes(rest)
	case "disk":
		sc, err = losses.Disk(rest[0])
	case "ticket":
		sc, err = losses.Ticket(rest[0])
	case "site":
		name, value, ok := strings.Cut(rest[0], "=")
		if !ok {
			return nil, c.usage("%q is no ATTRIBUTE=VALUE of nodes, such as site=north", rest[0])
		}
		sc, err = losses.Site(name, value)
	case "link":
		sc, err = losses.Link(rest[0])
	case "quorum":
		sc, err = losses.Quorum()
	default:
		return losses.All(), nil
	}
	return []drill.Scenario{sc}, explain(err)
}
