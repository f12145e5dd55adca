package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
)

// States of an incident.
const (
	Recovering   = "recovering"
	Recovered    = "recovered"
	NotRecovered = "not recovered"
	Incomplete   = "incomplete" // no node that is online has seen its end
)

// Summary is an incident in one line.
type Summary struct {
	ID    uint64    `json:"id"`
	Title string    `json:"title"`
	State string    `json:"state"`
	Began time.Time `json:"began"`
	// Impact says how many services were down, and for how long.
	Impact string `json:"impact"`
}

// Report is an incident for people: the shell, the page and the exported file all show this.
type Report struct {
	Summary
	// Story tells in sentences what happened.
	Story []string `json:"story"`
	// Figures are the main durations.
	Figures []Figure `json:"figures"`
	// Length is that of the chart in milliseconds, and Ticks are the marks on its axis.
	Length int64  `json:"length_ms"`
	Ticks  []Tick `json:"ticks"`
	// Outages and Steps are the rows of the chart.
	Outages []Bar `json:"outages"`
	Steps   []Bar `json:"steps"`
	// Note says where the times come from.
	Note string `json:"note"`
}

// Figure is a named duration or count.
type Figure struct {
	Label string `json:"label"`
	Value string `json:"value"`
}

// Tick is a mark on the time axis.
type Tick struct {
	At    int64  `json:"at_ms"`
	Label string `json:"label"`
}

// Bar is one row of the chart.
type Bar struct {
	Kind     string `json:"kind"` // outage, detection, fencing, operation or failed
	Label    string `json:"label"`
	Detail   string `json:"detail,omitempty"`
	Resource string `json:"resource,omitempty"`
	// From and Length are milliseconds; From counts from the beginning of the incident.
	From   int64 `json:"from_ms"`
	Length int64 `json:"length_ms"`
	// Open says that it has no end, and so reaches to the end of the chart.
	Open bool `json:"open,omitempty"`
	// Took is Length in words.
	Took string `json:"took"`
}

// Incidents returns the incidents of a cluster, newest first.
func Incidents(ctx context.Context, c *client.Client) ([]api.Incident, error) {
	list, err := c.Incidents(ctx)
	if admin.Code(err) == api.CodeNotFound {
		return nil, admin.Failf("no-incident", "the daemon of this node is of an earlier release, which records no incidents")
	}
	return list, err
}

// Find returns the incident with an id. Without an id it returns the newest.
func Find(list []api.Incident, id string) (*api.Incident, error) {
	if len(list) == 0 {
		return nil, admin.Failf("no-incident", "no incident is on record: no node was lost or fenced, and no service has failed")
	}
	if id == "" {
		return &list[0], nil
	}
	for i := range list {
		if strconv.FormatUint(list[i].ID, 10) == id {
			return &list[i], nil
		}
	}
	return nil, admin.Failf("no-incident", "incident %q is not on record; the newest is %d", id, list[0].ID)
}

// Duration writes a length of time with about three digits.
func Duration(d time.Duration) string {
	switch d = max(d, 0); {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	}
	return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
}

// Summarize puts an incident into one line.
func Summarize(in *api.Incident) Summary {
	s := Summary{ID: in.ID, Title: title(in), State: Recovered, Began: in.Began.Local(), Impact: "No service was down"}
	down := serviceNames(stillDown(in))
	unfenced := slices.ContainsFunc(in.Nodes, func(n api.IncidentNode) bool { return fencingFails(in, n) })
	switch {
	case in.Partial:
		s.State = Incomplete
	case in.Active:
		s.State = Recovering
	case len(down) > 0 || unfenced:
		s.State = NotRecovered
	}
	switch all := serviceNames(in.Outages); {
	case len(down) > 0 && in.Partial:
		s.Impact = count(len(all), "service") + " went down"
	case len(down) > 0 && in.Active:
		s.Impact = count(len(down), "service") + " still down"
	case len(down) > 0:
		s.Impact = count(len(down), "service") + " did not come back"
	case len(all) == 1:
		s.Impact = all[0] + " was down for " + Duration(longestOutage(in))
	case len(all) > 1:
		s.Impact = count(len(all), "service") + " were down for up to " + Duration(longestOutage(in))
	}
	return s
}

func fencingFails(in *api.Incident, n api.IncidentNode) bool {
	return !n.Fenced && n.Back.IsZero() && hasStep(in, api.TaskFencing, n.Name)
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func serviceName(o *api.Outage) string {
	if o.Promoted {
		return o.Resource + " (promoted)"
	}
	return o.Resource
}

func serviceNames(list []api.Outage) (names []string) {
	for i := range list {
		names = append(names, serviceName(&list[i]))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func longestOutage(in *api.Incident) (longest time.Duration) {
	for _, o := range in.Outages {
		if !o.Ended.IsZero() {
			longest = max(longest, o.Ended.Sub(o.Began))
		}
	}
	return longest
}

// title names the first cause, and the nodes that went.
func title(in *api.Incident) string {
	var parts, lost, fenced, confirmed []string
	isNode := func(name string) bool {
		return slices.ContainsFunc(in.Nodes, func(n api.IncidentNode) bool { return n.Name == name })
	}
	has := func(match func(s api.IncidentStep) bool) bool { return slices.ContainsFunc(in.Steps, match) }
	if len(in.Steps) > 0 && in.Steps[0].Resource != "" && in.Steps[0].Result == resultFailed && !isNode(in.Steps[0].Resource) {
		first := &in.Steps[0]
		parts = append(parts, fmt.Sprintf("%s failed on %s", cib.WithoutInstance(first.Resource), first.Node))
		if first.Task != cib.OpMonitor && first.Task != "probe" {
			parts[0] = fmt.Sprintf("%s failed to %s on %s", cib.WithoutInstance(first.Resource), first.Task, first.Node)
		}
	}
	for _, n := range in.Nodes {
		disconnected := has(func(s api.IncidentStep) bool { return s.Resource == n.Name && s.Result == resultFailed })
		switch {
		case slices.Contains(lost, n.Name) || slices.Contains(fenced, n.Name): // it came back and went again
		case n.Fenced && !disconnected && !hasStep(in, api.TaskFencing, n.Name) && !has(func(s api.IncidentStep) bool { return s.Task == api.TaskDetection }):
			fenced = append(fenced, n.Name) // a guest, by the stop of its launcher
		case disconnected || hasStep(in, api.TaskDetection, n.Name) || !hasStep(in, api.TaskFencing, n.Name):
			lost = append(lost, n.Name)
		case has(func(s api.IncidentStep) bool { return s.Node == n.Name && s.Result == resultConfirmed }):
			confirmed = append(confirmed, n.Name)
		case n.Fenced:
			fenced = append(fenced, n.Name)
		default:
			parts = append(parts, n.Name+" is to be fenced")
		}
	}
	for _, group := range []struct {
		names []string
		verb  string
	}{{lost, "lost"}, {fenced, "fenced"}, {confirmed, "confirmed to be off"}} {
		if len(group.names) == 1 {
			parts = append(parts, fmt.Sprintf("Node %s was %s", group.names[0], group.verb))
		} else if len(group.names) > 1 {
			parts = append(parts, fmt.Sprintf("Nodes %s were %s", admin.Some(group.names), group.verb))
		}
	}
	return strings.Join(parts, "; ")
}

// Describe makes the report of an incident. now is where the chart of one that is still active ends.
func Describe(in *api.Incident, now time.Time) *Report {
	r := &Report{Summary: Summarize(in), Story: story(in), Figures: figures(in), Outages: []Bar{}, Steps: []Bar{},
		Note: "Times are by the clock of " + in.Observer + ". An operation counts from its dispatch until its result is recorded. " +
			"An outage counts from the last heartbeat of a lost node, or from the report of a failure."}
	end := in.Began
	later := func(times ...time.Time) { end = slices.MaxFunc(append(times, end), time.Time.Compare) }
	for _, s := range in.Steps {
		later(s.Began, s.Ended)
	}
	for _, o := range in.Outages {
		later(o.Began, o.Ended)
	}
	if in.Active {
		later(now)
	}
	r.Length, r.Ticks = axis(end.Sub(in.Began))
	bar := func(b Bar, began, ended time.Time, open string) Bar {
		b.From = max(began.Sub(in.Began).Milliseconds(), 0)
		b.Length, b.Took = max(ended.Sub(began).Milliseconds(), 0), Duration(ended.Sub(began))
		if ended.IsZero() {
			b.Open, b.Length, b.Took = true, r.Length-b.From, open
		}
		if b.Open && in.Partial {
			b.Took = "end not seen"
		}
		return b
	}
	for i := range in.Outages {
		o := &in.Outages[i]
		b := Bar{Kind: "outage", Label: serviceName(o), Detail: "on " + o.From, Resource: o.Resource}
		if o.To != "" && o.To != o.From {
			b.Detail = "from " + o.From + " to " + o.To
		}
		r.Outages = append(r.Outages, bar(b, o.Began, o.Ended, "not back"))
	}
	for i := range in.Steps {
		s := &in.Steps[i]
		r.Steps = append(r.Steps, bar(stepBar(s), s.Began, s.Ended, "under way"))
	}
	slices.SortStableFunc(r.Outages, func(a, b Bar) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Length, b.Length)) })
	slices.SortStableFunc(r.Steps, func(a, b Bar) int { return cmp.Compare(a.From, b.From) })
	return r
}

func stepBar(s *api.IncidentStep) Bar {
	b := Bar{Kind: s.Task, Resource: cib.WithoutInstance(s.Resource)}
	switch {
	case s.Task == api.TaskDetection:
		b.Label = "Detect loss of " + s.Node
	case s.Task == api.TaskFencing && s.Result == resultConfirmed:
		b.Label, b.Detail = "Confirm "+s.Node+" is off", "by "+s.By
	case s.Task == api.TaskFencing:
		b.Label, b.Detail = "Fence "+s.Node, "by "+s.By
	default:
		b.Kind, b.Detail = "operation", "on "+s.Node
		b.Label = strings.ToUpper(s.Task[:min(1, len(s.Task))]) + s.Task[min(1, len(s.Task)):] + " " + s.Resource
	}
	if s.Result == resultFailed {
		b.Kind = resultFailed
		b.Detail += ", failed"
	}
	if s.Detail != "" {
		b.Detail += ": " + s.Detail
	}
	return b
}

// axis returns the length of a chart that has room for a span, and its marks at round times.
func axis(span time.Duration) (length int64, ticks []Tick) {
	const most = 5 // marks after the first, which fit on a phone
	const ms, s, minute, hour = time.Millisecond, time.Second, time.Minute, time.Hour
	step := (span/(most*hour) + 1) * hour
	for _, round := range []time.Duration{10 * ms, 20 * ms, 50 * ms, 100 * ms, 200 * ms, 500 * ms, s, 2 * s, 5 * s, 10 * s, 20 * s,
		minute, 2 * minute, 5 * minute, 10 * minute, 20 * minute} {
		if span < most*round {
			step = round
			break
		}
	}
	unit, name := s, "s"
	if step >= hour {
		unit, name = hour, "h"
	} else if step >= minute {
		unit, name = minute, "min"
	}
	for at := time.Duration(0); at <= span+step; at += step {
		length = at.Milliseconds()
		ticks = append(ticks, Tick{At: length, Label: fmt.Sprintf("%g %s", float64(at)/float64(unit), name)})
	}
	return length, ticks
}

// figures returns how long each phase took, from its first step to its last.
func figures(in *api.Incident) []Figure {
	list := []Figure{}
	phase := func(label string, has func(s *api.IncidentStep) bool) {
		var began, ended time.Time
		open := false
		for i := range in.Steps {
			if s := &in.Steps[i]; has(s) {
				began = cmp.Or(began, s.Began)
				ended = slices.MaxFunc([]time.Time{ended, s.Ended}, time.Time.Compare)
				open = open || s.Ended.IsZero()
			}
		}
		if open && !in.Partial {
			list = append(list, Figure{label, "under way"})
		} else if !open && !began.IsZero() {
			list = append(list, Figure{label, Duration(ended.Sub(began))})
		}
	}
	phase("Detection", func(s *api.IncidentStep) bool { return s.Task == api.TaskDetection })
	phase("Fencing", func(s *api.IncidentStep) bool { return s.Task == api.TaskFencing })
	// What begins when all services are back, such as the start of a replica on the node that has returned, is no part of the outage.
	afterwards := func(s *api.IncidentStep) bool {
		return len(in.Outages) > 0 && !slices.ContainsFunc(in.Outages, func(o api.Outage) bool { return o.Ended.IsZero() || !o.Ended.Before(s.Began) })
	}
	phase("Operations", func(s *api.IncidentStep) bool {
		return s.Resource != "" && s.Task != "probe" && s.Task != cib.OpMonitor && !afterwards(s)
	})
	list = append(list, Figure{"Services affected", strconv.Itoa(len(serviceNames(in.Outages)))})
	if len(in.Outages) > 0 && len(stillDown(in)) == 0 {
		list = append(list, Figure{"Longest outage", Duration(longestOutage(in))})
	}
	return list
}
