package history

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
)

// toldFailures is how many failures the story tells one by one. The chart has all.
const toldFailures = 4

// story tells an incident in sentences: the causes and fencings in their order, then what became of services and nodes.
func story(in *api.Incident) []string {
	var told []string
	failures := 0
	for i := range in.Steps {
		s := &in.Steps[i]
		if s.Result == resultFailed {
			failures++
		}
		if text := sentence(s); text != "" && (s.Result != resultFailed || failures <= toldFailures) {
			told = append(told, text)
		}
	}
	if failures > toldFailures {
		told = append(told, fmt.Sprintf("There were %d failures in all.", failures))
	}
	told = append(told, outcomes(in)...)
	for _, n := range in.Nodes {
		if !n.Back.IsZero() {
			told = append(told, fmt.Sprintf("%s joined the cluster again at %s, after %s.", n.Name, clock(n.Back), Duration(n.Back.Sub(in.Began))))
		} else if !in.Partial && !in.Active && !n.Fenced {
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

// outcomes tells where services came back, and which did not.
func outcomes(in *api.Incident) (told []string) {
	if len(in.Outages) == 0 {
		return []string{"No service was down."}
	}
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
		told = append(told, fmt.Sprintf("%s %s, after an outage of %s.", admin.Some(names), what, down))
	}
	switch down := admin.Some(serviceNames(stillDown(in))); {
	case down == "":
	case in.Partial:
		told = append(told, "Not seen to come back: "+down+".")
	case in.Active:
		told = append(told, "Still down: "+down+".")
	default:
		told = append(told, "Did not come back: "+down+".")
	}
	return told
}
