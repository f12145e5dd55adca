package twin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Kind says what differs.
type Kind string

// Kinds of differences.
const (
	KindRest        Kind = "rest"        // a cluster did not come to rest
	KindOutput      Kind = "output"      // output or exit code of the step's command
	KindFenced      Kind = "fenced"      // who was fenced
	KindPlacement   Kind = "placement"   // where services run, and in which role
	KindCalls       Kind = "calls"       // the operations of one resource on one node, with their results
	KindOrder       Kind = "order"       // an operation did not wait for another
	KindEnvironment Kind = "environment" // a variable of a call, or a line of a fence agent's input
	KindTools       Kind = "tools"       // output or exit code of a tool that an agent called
	KindMonitors    Kind = "monitors"    // the recurring monitors at rest
	KindStatus      Kind = "status"      // what crm_mon says at rest
)

// absent stands for a variable that is not set.
const absent = "(not set)"

// Difference is one thing that the outside saw otherwise on Quorate than on Pacemaker.
type Difference struct {
	Step int
	Kind Kind
	// Subject is the variable, or the resource on a node.
	Subject      string
	Theirs, Ours string
	// Call is Quorate's call and TheirCall Pacemaker's, for differences in environment and tools.
	Call, TheirCall *Call
	// Intended is the name of the difference in docs/fidelity.md; it is empty if the difference is unexplained.
	Intended string
}

func (d Difference) String() string {
	what := strings.TrimSpace(string(d.Kind) + " " + d.Subject)
	if d.Call != nil {
		what += " in " + d.Call.String()
	}
	if d.Kind == KindOutput {
		theirs, ours := strings.Split(d.Theirs, "\n"), strings.Split(d.Ours, "\n")
		if missing, added := without(theirs, ours), without(ours, theirs); len(missing)+len(added) > 0 {
			return fmt.Sprintf("%s, lines that differ: Pacemaker %q, Quorate %q", what, missing, added)
		}
	}
	return fmt.Sprintf("%s: Pacemaker %q, Quorate %q", what, d.Theirs, d.Ours)
}

// without returns the lines that the others do not have, or not as often.
func without(lines, others []string) []string {
	rest := slices.Clone(lines)
	for _, line := range others {
		if i := slices.Index(rest, line); i >= 0 {
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return rest
}

// Result is the comparison of one scenario.
type Result struct {
	Differences []Difference
	// Steps and Calls count what was compared. The comparison ends where the two clusters have taken different ways.
	Steps, Calls int
}

// Unexplained returns the differences that are not intended.
func (r Result) Unexplained() []Difference { return unexplained(r.Differences) }

func unexplained(list []Difference) []Difference {
	return slices.DeleteFunc(slices.Clone(list), func(d Difference) bool { return d.Intended != "" })
}

// Compare holds a recording of Quorate against one or several of Pacemaker, whose runs vary. Each step is compared with
// the most similar run among those that have taken the same way so far.
func Compare(s *Scenario, theirs []Recording, ours Recording) Result {
	var result Result
	for step := range ours {
		var best []Difference
		var together []Recording
		compared := false
		for _, run := range theirs {
			if step >= len(run) {
				continue
			}
			pair := &stepPair{scenario: s, step: step, theirs: &run[step], ours: &ours[step], earlier: ours[:step]}
			if step+1 < len(run) {
				pair.theirNext = &run[step+1]
			}
			found := pair.compare()
			if !compared || len(unexplained(found)) < len(unexplained(best)) {
				best, compared = found, true
			}
			if !slices.ContainsFunc(found, parts) {
				together = append(together, run)
			}
		}
		if !compared {
			break
		}
		result.Differences = append(result.Differences, best...)
		result.Steps++
		result.Calls += len(ours[step].Calls)
		theirs = together
	}
	return result
}

// parts reports whether the clusters are in different states after the difference, so that later steps mean nothing.
func parts(d Difference) bool {
	return d.Kind == KindRest || d.Kind == KindFenced || d.Kind == KindPlacement || d.Kind == KindStatus && d.Intended == renamedName ||
		d.Intended == demotedName
}

// stepPair is one step on both stacks.
type stepPair struct {
	scenario     *Scenario
	step         int
	theirs, ours *Outcome
	earlier      Recording // Quorate's outcomes of the steps before
	theirNext    *Outcome  // Pacemaker's outcome of the next step; nil after the last one
	found        []Difference
}

func (p *stepPair) note(d Difference) {
	if d.Theirs != d.Ours {
		d.Step = p.step
		d.Intended = intendedAs(p, d)
		p.found = append(p.found, d)
	}
}

// noteSets notes the lines that only one side has.
func (p *stepPair) noteSets(kind Kind, theirs, ours []string) {
	p.note(Difference{Kind: kind, Theirs: strings.Join(without(theirs, ours), "; "), Ours: strings.Join(without(ours, theirs), "; ")})
}

func (p *stepPair) compare() []Difference {
	if p.theirs.Restless != "" || p.ours.Restless != "" {
		// Two clusters that do not rest are not alike for that.
		p.note(Difference{Kind: KindRest, Theirs: "waited for: " + p.theirs.Restless, Ours: p.ours.Restless})
		return p.found
	}
	theirOutputs, ourOutputs := byCommand(p.theirs.Output, p.ours.Output)
	for i := range theirOutputs {
		d := Difference{Kind: KindOutput, Theirs: theirOutputs[i], Ours: ourOutputs[i]}
		if command, _, _ := strings.Cut(d.Ours, "\n"); i > 0 {
			d.Subject = command
		}
		p.note(d)
	}
	p.noteSets(KindFenced, fenced(p.theirs), fenced(p.ours))
	p.noteSets(KindPlacement, p.theirs.Services, p.ours.Services)
	matches := p.compareCalls()
	p.compareOrder(matches)
	for _, m := range append(matches, p.matchMonitors()...) {
		p.compareCall(m)
	}
	p.noteSets(KindMonitors, p.theirs.Monitors, p.ours.Monitors)
	theirs, ours := byFirstWords(p.theirs.Status), byFirstWords(p.ours.Status)
	for _, subject := range keysOfBoth(theirs, ours) {
		p.noteSets(KindStatus, theirs[subject], ours[subject])
	}
	return p.found
}

// byFirstWords groups facts by what they are about, such as "resource db".
func byFirstWords(facts []string) map[string][]string {
	groups := map[string][]string{}
	for _, fact := range facts {
		words := strings.Fields(fact)
		subject := strings.Join(words[:min(2, len(words))], " ")
		groups[subject] = append(groups[subject], fact)
	}
	return groups
}

// fenced lists the nodes that were fenced, and how. To switch off and on again is a reboot.
func fenced(o *Outcome) []string {
	var list []string
	for i := range o.Calls {
		c := &o.Calls[i]
		if c.fences() && c.Result == "0" {
			list = append(list, c.Operation+" "+c.Node)
		}
		if off := slices.Index(list, "off "+c.Node); off >= 0 && c.followsFencing() && c.Operation == "on" {
			list[off] = "reboot " + c.Node
		}
	}
	return list
}

func keysOfBoth[V any](a, b map[string]V) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))))
}

// match is the same call on both stacks.
type match struct{ theirs, ours *Call }

// sequences groups the calls by resource and node, without those that are left to chance.
func (p *stepPair) sequences(o *Outcome) map[string][]*Call {
	groups := map[string][]*Call{}
	for i := range o.Calls {
		if c := &o.Calls[i]; !c.followsFencing() && !byChance(p.scenario.Steps[p.step], o, c) {
			subject := c.Resource + " on " + c.Node
			groups[subject] = append(groups[subject], c)
		}
	}
	return groups
}

// compareCalls compares the operations of each resource on each node. It returns the calls of those resources that have
// the same operations everywhere; for the others it is open which call stands for which.
func (p *stepPair) compareCalls() []match {
	text := func(calls []*Call) string {
		var words []string
		for _, c := range calls {
			operation := c.Operation
			if c.fences() {
				operation = "fence" // fenced compares the kind
			}
			words = append(words, strings.TrimSuffix(operation+"="+c.Result, "=0"))
		}
		return strings.Join(words, " ")
	}
	theirs, ours := p.sequences(p.theirs), p.sequences(p.ours)
	for subject, calls := range theirs {
		if text(calls) != text(ours[subject]) { // both may have repeated one, after the same failure
			theirs[subject] = withoutRepeatedAnnouncements(calls)
		}
	}
	var matches []match
	unequal := map[string]bool{}
	for _, subject := range keysOfBoth(theirs, ours) {
		d := Difference{Kind: KindCalls, Subject: subject, Theirs: text(theirs[subject]), Ours: text(ours[subject])}
		if d.Theirs != d.Ours {
			p.note(d)
			resource, _, _ := strings.Cut(subject, " ")
			unequal[resource] = true
			continue
		}
		for i, c := range theirs[subject] {
			matches = append(matches, match{c, ours[subject][i]})
		}
	}
	return slices.DeleteFunc(matches, func(m match) bool { return unequal[m.ours.Resource] })
}

// matchMonitors pairs the last routine monitors of each kind.
func (p *stepPair) matchMonitors() []match {
	last := func(o *Outcome) map[string]*Call {
		calls := map[string]*Call{}
		for i := range o.Calls {
			if c := &o.Calls[i]; c.routine() {
				calls[c.String()] = c
			}
		}
		return calls
	}
	theirs, ours := last(p.theirs), last(p.ours)
	var matches []match
	for _, key := range keysOfBoth(theirs, ours) {
		if theirs[key] != nil && ours[key] != nil {
			matches = append(matches, match{theirs[key], ours[key]})
		}
	}
	return matches
}

func (p *stepPair) compareCall(m match) {
	value := func(c *Call, name string) string {
		if v, found := c.Environment[name]; found {
			return withoutChance(c, name, v)
		}
		return absent
	}
	for _, name := range keysOfBoth(m.theirs.Environment, m.ours.Environment) {
		p.note(Difference{Kind: KindEnvironment, Subject: name, Call: m.ours, TheirCall: m.theirs,
			Theirs: value(m.theirs, name), Ours: value(m.ours, name)})
	}
	theirs, ours := byCommand("\n"+m.theirs.Tools, "\n"+m.ours.Tools)
	for i := range theirs {
		p.note(Difference{Kind: KindTools, Call: m.ours, TheirCall: m.theirs, Theirs: theirs[i], Ours: ours[i]})
	}
}

// byCommand splits two outputs at the lines that show a command. Outputs with different numbers of commands stay whole.
func byCommand(a, b string) (partsOfA, partsOfB []string) {
	partsOfA, partsOfB = strings.Split(a, "\n$ "), strings.Split(b, "\n$ ")
	if len(partsOfA) != len(partsOfB) {
		return []string{a}, []string{b}
	}
	return partsOfA, partsOfB
}

// compareOrder notes each call that waited for another on Pacemaker and did not on Quorate.
func (p *stepPair) compareOrder(matches []match) {
	for _, first := range matches {
		for _, then := range matches {
			if first.theirs.End < then.theirs.Begin && first.ours.End > then.ours.Begin && p.related(first.ours, then.ours) {
				p.note(Difference{Kind: KindOrder, Subject: then.ours.String(), Theirs: "after " + first.ours.String(), Ours: "not after it"})
			}
		}
	}
}

// related reports whether it is more than chance that one call comes before the other.
func (p *stepPair) related(first, then *Call) bool {
	rises := func(c *Call) bool { return c.Operation == "start" || c.Operation == "promote" }
	switch {
	case first.fences():
		return rises(then)
	case first.Resource != then.Resource:
		name := func(c *Call) string { return strings.Split(c.Resource, ":")[0] }
		if first.Operation == "stop" {
			awaited := p.scenario.ordered[[2]string{name(then), name(first)}]
			return then.Operation == "demote" && awaited != "" || then.Operation == "stop" && awaited == "start"
		}
		return p.scenario.ordered[[2]string{name(first), name(then)}] != "" &&
			(first.Operation == "start" && then.Operation == "start" || first.Operation == "promote" && rises(then))
	case first.Operation == "probe":
		return rises(then)
	}
	return first.Resource != fenceAgentName && first.Operation != then.Operation && then.Operation != "probe"
}
