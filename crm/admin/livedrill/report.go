package livedrill

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/audit"
)

// Report is what came of a live drill.
type Report struct {
	Scenario string    `json:"scenario"`
	Cluster  string    `json:"cluster"`
	Begins   time.Time `json:"begins"`
	Ended    time.Time `json:"ended"` // links were put back
	// Noticed and Rested are counted from the beginning: until this node missed what was lost, and until the cluster had no more to do.
	Noticed     int64           `json:"noticed_ms"`
	Rested      int64           `json:"rested_ms"`
	Fenced      []Fencing       `json:"fenced"`
	Services    []drill.Service `json:"services"`
	Problems    []string        `json:"problems"`
	Interrupted bool            `json:"interrupted"`
}

// Fencing is a node that was fenced in the drill.
type Fencing struct {
	Node         string `json:"node"`
	By           string `json:"by"`
	Device       string `json:"device,omitempty"`
	Milliseconds int64  `json:"milliseconds"` // from the beginning of the drill
}

// turn is a moment at which a service came up or went down on a node.
type turn struct {
	at   time.Time
	node string
	up   bool
}

// measure finds out how long each service was down, by the audit logs of all nodes.
func (d *Drill) measure(ctx context.Context) error {
	if len(d.lost) > 0 {
		d.fencings(ctx) // one may have ended after the drill was broken off
	}
	list, err := d.client.Audits(ctx, audit.Query{Event: "agent-run", Since: d.report.Begins})
	if err != nil {
		return err
	}
	turns, err := turnsOf(list, d.gone())
	if err != nil {
		return err
	}
	now, err := admin.Connect(d.client).Read(ctx)
	if err != nil {
		return err
	}
	after, err := drill.Places(now.Input(time.Now()))
	if err != nil {
		return err
	}
	d.report.Services = []drill.Service{}
	for _, was := range d.Expected.Services {
		v := drill.Service{Resource: was.Resource, Before: was.Before, After: append([]string{}, after[was.Resource]...), Recorded: true}
		v.Milliseconds = downtime(turns, v.Resource, v.Before, d.gone(), d.report.Begins)
		switch {
		case v.Milliseconds < 0:
			d.problem("%s is not back", v.Resource)
		case v.Milliseconds > 0 && d.Kind == "link":
			d.problem("%s was down, though another link was up", v.Resource)
		}
		d.report.Services = append(d.report.Services, v)
	}
	return nil
}

// turnsOf reads from the logs when services came up or went down, by resource; a promotion is that of "RESOURCE!". What lost nodes did meanwhile does not count.
func turnsOf(list []audit.Answer, lost []string) (map[string][]turn, error) {
	out := map[string][]turn{}
	for _, a := range list {
		if slices.Contains(lost, a.Node) {
			continue
		}
		for _, line := range a.Lines {
			r, err := audit.Parse([]byte(line))
			if err != nil {
				return nil, err
			}
			if r.Text("rc") != "0" || r.Text("status") != "0" {
				continue
			}
			id, _, _ := strings.Cut(r.Text("resource"), ":")
			us, _ := strconv.ParseInt(r.Text("duration_us"), 10, 64)
			began := r.Time.Add(-time.Duration(us) * time.Microsecond)
			switch r.Text("operation") {
			case "start", "migrate_from":
				out[id] = append(out[id], turn{r.Time, a.Node, true})
			case "promote":
				out[id+"!"] = append(out[id+"!"], turn{r.Time, a.Node, true})
			case "stop":
				out[id] = append(out[id], turn{began, a.Node, false})
				out[id+"!"] = append(out[id+"!"], turn{began, a.Node, false})
			case "demote":
				out[id+"!"] = append(out[id+"!"], turn{began, a.Node, false})
			}
		}
	}
	for _, turns := range out {
		slices.SortStableFunc(turns, func(a, b turn) int { return a.at.Compare(b.at) })
	}
	return out, nil
}

// downtime adds up the time for which a service was active nowhere; -1 = it still is not. Of a promotable one the promoted instance counts.
func downtime(turns map[string][]turn, id string, before, lost []string, begins time.Time) int64 {
	up := map[string]bool{}
	key := id
	for _, place := range before {
		if node, promoted := strings.CutSuffix(place, " (Promoted)"); promoted {
			key, up = id+"!", map[string]bool{node: true}
			break
		}
		up[place] = true
	}
	for _, node := range lost {
		delete(up, node)
	}
	since, sum := begins, time.Duration(0)
	for _, t := range turns[key] {
		was := len(up)
		if t.up {
			up[t.node] = true
		} else {
			delete(up, t.node)
		}
		switch {
		case was == 0 && len(up) > 0:
			sum += max(0, t.at.Sub(since))
		case was > 0 && len(up) == 0:
			since = t.at
		}
	}
	if len(up) == 0 {
		return -1
	}
	return sum.Milliseconds()
}
