package twin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Summary counts the results of scenarios. Its zero value is empty.
type Summary struct {
	Failed                  int
	scenarios, steps, calls int
	intended                map[string]int // scenarios by the name of a difference
}

// Add counts a scenario that has a result or could not be played, and returns the lines that report it.
func (m *Summary) Add(s *Scenario, result Result, err error) string {
	m.scenarios++
	m.steps += result.Steps
	m.calls += result.Calls
	if m.intended == nil {
		m.intended = map[string]int{}
	}
	names := map[string]bool{}
	for _, d := range result.Differences {
		if d.Intended != "" && !names[d.Intended] {
			names[d.Intended] = true
			m.intended[d.Intended]++
		}
	}
	problems := problemsOf(s, result)
	if err != nil {
		problems = []string{err.Error()}
	}
	verdict := "ok  "
	if len(problems) > 0 {
		verdict = "FAIL"
		m.Failed++
	}
	head := fmt.Sprintf("%s %s: %d of %d steps, %d calls", verdict, s.Name, result.Steps, len(s.Steps), result.Calls)
	return strings.Join(append([]string{head}, problems...), "\n    ") + "\n"
}

// problemsOf lists the unexplained differences, and each variable once. For a control it lists those that are missing.
func problemsOf(s *Scenario, result Result) []string {
	var lines []string
	found := result.Unexplained()
	if len(s.Differs) > 0 {
		for _, kind := range s.Differs {
			if !slices.ContainsFunc(found, func(d Difference) bool { return d.Kind == kind }) {
				lines = append(lines, fmt.Sprintf("the deliberate difference in %s was not found", kind))
			}
		}
		return lines
	}
	step, variables := -1, map[string]bool{}
	for _, d := range found {
		if d.Kind == KindEnvironment {
			if variables[d.Subject] {
				continue
			}
			variables[d.Subject] = true
		}
		if d.Step != step {
			step = d.Step
			lines = append(lines, fmt.Sprintf("step %d: %s", step, s.Steps[step].Line))
		}
		lines = append(lines, "  "+d.String())
	}
	return lines
}

func (m *Summary) String() string {
	text := fmt.Sprintf("\n%d scenarios, %d steps, %d calls of agents; %d failed\n", m.scenarios, m.steps, m.calls, m.Failed)
	for _, name := range slices.Sorted(maps.Keys(m.intended)) {
		text += fmt.Sprintf("intended, in %d scenarios: %s\n", m.intended[name], name)
	}
	return text
}
