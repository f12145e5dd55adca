package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
)

// toldFailures is how many failures the story tells one by one. The chart has all.
const toldFailures = 4

// event is a sentence of the story, with the time at which it became true.
type event struct {
	at   time.Time
	text string
}

// story tells an incident in sentences: what happened, in the order of time, and then what is left open.
func story(in *api.Incident) []string {
	var events []event
	failures := 0
	for i := range in.Steps {
		s := &in.Steps[i]
		if s.Result == resultFailed {
			failures++
		}
		if text := sentence(s); text != "" && (s.Result != resultFailed || failures <= toldFailures) {
			events = append(events, event{cmp.Or(s.Ended, s.Began), text})
		}
	}
	events = append(events, recoveries(in)...)
	for _, n := range in.Nodes {
		if !n.Back.IsZero() {
			text := fmt.Sprintf("%s joined the cluster again at %s, after %s.", n.Name, clock(n.Back), Duration(n.Back.Sub(in.Began)))
			events = append(events, event{n.Back, text})
		}
	}
	slices.SortStableFunc(events, func(a, b event) int { return a.at.Compare(b.at) })
	var told []string
	for _, e := range events {
		told = append(told, e.text)
	}
	if failures > toldFailures {
		told = append(told, fmt.Sprintf("There were %d failures in all.", failures))
	}
	if text := outcome(in); text != "" {
		told = append(told, text)
	}
	for _, n := range in.Nodes {
		if n.Back.IsZero() && !in.Partial && !in.Active && !n.Fenced {
			told = append(told, n.Name+" has not been fenced.")
		}
	}
	if in.Omitted > 0 {
		told = append(told, fmt.Sprintf("%d later steps are not kept.", in.Omitted))
	}
	if in.Partial {
		told = append(told, "The record is incomplete: "+in.Observer+" was offline before the incident ended.")
	}
	return told
}

func clock(t time.Time) string { return t.Local().Format(time.TimeOnly) }

// sentence tells a step. It is empty for an operation that did not fail.
func sentence(s *api.IncidentStep) string {
	took := Duration(s.Ended.Sub(s.Began))
	switch {
	case s.Task == api.TaskDetection:
		return fmt.Sprintf("%s sent its last heartbeat at %s. After %s the cluster treated it as lost.", s.Node, clock(s.Began), took)
	case s.Task != api.TaskFencing && s.Result == resultFailed:
		return fmt.Sprintf("The %s of %s on %s failed at %s: %s.", s.Task, s.Resource, s.Node, clock(s.Ended), strings.TrimSuffix(s.Detail, "."))
	case s.Task != api.TaskFencing:
		return ""
	case s.Result == resultConfirmed:
		return fmt.Sprintf("At %s, %s confirmed that %s was off.", clock(s.Ended), s.By, s.Node)
	case s.Result == resultFailed:
		return fmt.Sprintf("%s could not fence %s: %s.", s.By, s.Node, strings.TrimSuffix(s.Detail, "."))
	case s.Result == resultOK:
		text := fmt.Sprintf("%s fenced %s (%s) in %s, so that nothing could run twice.", s.By, s.Node, s.Detail, took)
		if s.Reason != "" {
			text += " Reason: " + strings.TrimSuffix(s.Reason, ".") + "."
		}
		return text
	}
	return fmt.Sprintf("%s began to fence %s at %s. Its services start elsewhere only when that is confirmed.", s.By, s.Node, clock(s.Began))
}

// recoveries tells where services came back.
func recoveries(in *api.Incident) (events []event) {
	type move struct{ from, to string }
	var moves []move
	moved := map[move][]api.Outage{}
	for _, o := range slices.SortedStableFunc(slices.Values(in.Outages), func(a, b api.Outage) int { return a.Ended.Compare(b.Ended) }) {
		m := move{o.From, o.To}
		if o.Ended.IsZero() {
			continue
		}
		if !slices.Contains(moves, m) {
			moves = append(moves, m)
		}
		moved[m] = append(moved[m], o)
	}
	for _, m := range moves {
		names := serviceNames(moved[m])
		what := fmt.Sprintf("moved from %s to %s", m.from, m.to)
		if m.from == m.to {
			what = "came back on " + m.to
		}
		down := Duration(longestOutage(&api.Incident{Outages: moved[m]}))
		if len(moved[m]) > 1 {
			down = "up to " + down
		}
		last := moved[m][len(moved[m])-1].Ended
		events = append(events, event{last, fmt.Sprintf("%s %s, after an outage of %s.", admin.Some(names), what, down)})
	}
	return events
}

// outcome tells which services did not come back, or that none was down. It is empty if all are back.
func outcome(in *api.Incident) string {
	switch down := admin.Some(serviceNames(stillDown(in))); {
	case len(in.Outages) == 0:
		return "No service was down."
	case down == "":
		return ""
	case in.Partial:
		return "Not seen to come back: " + down + "."
	case in.Active:
		return "Still down: " + down + "."
	default:
		return "Did not come back: " + down + "."
	}
}
