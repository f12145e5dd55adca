package why

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/policy/explain"
)

// Lines are the answer for people, if wanted with the scores of each node.
func (a *Answer) Lines(scores bool) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	for i := range a.Instances {
		in := &a.Instances[i]
		wanted := "wanted nowhere"
		if in.Wanted != "" {
			wanted = "wanted on " + in.Wanted + " as " + in.Role
		}
		add("%s: now on %s, %s", in.Resource, cmp.Or(strings.Join(in.Active, ", "), "(none)"), wanted)
		for _, line := range in.Why {
			add("  %s", line)
		}
		for _, action := range in.Actions {
			add("  To do: %s", action)
		}
		for _, action := range in.Blocked {
			add("  Cannot be done now: %s", action)
		}
		if !scores {
			continue
		}
		for _, n := range in.Scores {
			var parts []string
			for _, p := range n.Contributions {
				parts = append(parts, p.Words())
			}
			add("  %-12s %10s  = %s", n.Node, explain.Number(n.Score), cmp.Or(strings.Join(parts, "; "), "(none)"))
		}
	}
	lines = slices.Concat(lines, a.Failures, a.Waiting)
	for i := range lines {
		lines[i] = plain.Line(lines[i])
	}
	return lines
}

// Explanation is the answer as the API gives it.
func (a *Answer) Explanation() *api.Explanation {
	out := &api.Explanation{Instances: []api.Explained{}, Failures: a.Failures, Waiting: a.Waiting}
	for i := range a.Instances {
		in := &a.Instances[i]
		out.Instances = append(out.Instances, api.Explained{Resource: in.Resource, Active: in.Active, Wanted: in.Wanted, Role: in.Role,
			Why: in.Why, Actions: in.Actions, Blocked: in.Blocked})
	}
	return out
}
