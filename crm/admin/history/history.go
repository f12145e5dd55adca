// Package history tells what came of the decisions of a cluster. A decision says what was wanted; whether it happened is
// known only from the results of its operations. It also records incidents (Recorder, which each daemon feeds) and
// describes them (Report), for the shell, the page and the exported file.
package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Step is what one decision has really done.
type Step struct {
	Decision *api.Decision
	// Lines have the form of a transition summary.
	Lines []string
	// Unconfirmed says that the results of that time are not kept, so that Lines are only what was decided.
	Unconfirmed bool
}

// result is an operation that succeeded, by the decision that ordered it and the resource without its instance number.
type result struct{ decision, resource, task string }

// lastTask is the operation with which each kind of change is complete.
var lastTask = map[string][]string{
	"Start": {"start"}, "Move": {"start"}, "Restart": {"start"}, "Recover": {"start"}, "Stop": {"stop"}, "Migrate": {"migrate_from"},
	"Promote": {"promote"}, "Re-promote": {"promote"}, "Demote": {"demote"}, "Reload": {"reload", "reload-agent"},
}

// Steps returns the steps of those decisions that did something or failed, oldest first. decisions are newest first.
func Steps(decisions []api.Decision, kept *api.Results, fencings []command.FencingRecord) (steps []Step) {
	done := map[result][]string{} // the nodes
	for _, e := range kept.Operations {
		if e.State == "ok" {
			key := result{e.Decision, cib.WithoutInstance(e.Resource), e.Task}
			done[key] = append(done[key], e.Node)
		}
	}
	fenced := map[uint64]bool{} // fencings that a step has named, by their index
	var before []string
	for i := range slices.Backward(decisions) {
		d := &decisions[i]
		step := Step{Decision: d, Unconfirmed: kept.From == 0 || d.Index+1 < kept.From}
		for _, line := range d.Changes {
			words := strings.Fields(line)
			switch {
			case len(words) < 3:
			case words[0] == "Fence":
				if f := fencingAfter(fencings, words[2], d.Index); f != nil && !fenced[f.Index] {
					fenced[f.Index] = true
					step.Lines = append(step.Lines, line)
				}
			case step.Unconfirmed || lastTask[words[0]] == nil:
				if !slices.Contains(before, line) { // what is under way is decided again and again
					step.Lines = append(step.Lines, line)
				}
			default:
				step.Lines = append(step.Lines, carriedOut(line, words, d.ID, done)...)
			}
		}
		before = d.Changes
		if len(step.Lines) > 0 || d.Error != "" {
			steps = append(steps, step)
		}
	}
	return steps
}

// fencingAfter returns the first fencing of a node that succeeded after an index, or nil.
func fencingAfter(fencings []command.FencingRecord, node string, index uint64) *command.FencingRecord {
	for i := range fencings {
		if f := &fencings[i]; f.Target == node && f.OK && !f.Confirmed() && f.Index > index {
			return f
		}
	}
	return nil
}

// carriedOut returns a line of a decision if the decision completed it, the start or stop if it got only so far, and else nothing.
func carriedOut(line string, words []string, decision string, done map[result][]string) []string {
	details := words[2:]
	if end := slices.Index(details, ")"); end >= 0 {
		details = details[:end]
	}
	on := func(task string) int {
		return slices.IndexFunc(details, func(node string) bool {
			return slices.Contains(done[result{decision, cib.WithoutInstance(words[1]), task}], node)
		})
	}
	if slices.ContainsFunc(lastTask[words[0]], func(task string) bool { return on(task) >= 0 }) {
		return []string{line}
	}
	if at := on("start"); at >= 0 && words[0] == "Promote" {
		return []string{fmt.Sprintf("Start %s ( %s )", words[1], details[at])}
	}
	if at := on("stop"); at >= 0 {
		return []string{fmt.Sprintf("Stop %s ( %s )", words[1], details[at])}
	}
	return nil
}
