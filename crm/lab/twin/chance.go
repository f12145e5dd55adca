package twin

import (
	"regexp"
	"slices"
	"strings"
)

// This file leaves out of a comparison what differs between two runs of Pacemaker itself. docs/fidelity.md lists it.

// byChance reports whether it depends on a race that a call is made in a step.
func byChance(step Step, o *Outcome, c *Call) bool {
	has := func(operation string) bool {
		return slices.ContainsFunc(o.Calls, func(other Call) bool { return other.Resource == c.Resource && other.Operation == operation })
	}
	switch {
	case c.routine():
		return true
	case step.Verb == "cut" && c.Node == step.Args[0]:
		return !c.fences() // it stops its services until it is fenced
	case c.Operation == "notify-pre-start":
		return has("probe") && !has("start") // the start was planned while probes ran, which made it needless
	}
	return false
}

// withoutRepeatedAnnouncements leaves the last of equal notifications in a row. Pacemaker sends one again if a
// transition happens to be aborted between it and its operation.
func withoutRepeatedAnnouncements(calls []*Call) []*Call {
	var kept []*Call
	for i, c := range calls {
		if i+1 == len(calls) || calls[i+1].Operation != c.Operation || !strings.HasPrefix(c.Operation, "notify-pre-") {
			kept = append(kept, c)
		}
	}
	return kept
}

var instanceNumber = regexp.MustCompile(`:\d+`)

// withoutChance returns the value of a variable without what follows from the order in which nodes have joined: the order
// of lists, and the numbers of a clone's instances unless they are unique.
func withoutChance(c *Call, name, value string) string {
	anonymous := !strings.Contains(c.Resource, ":")
	meta, _ := strings.CutPrefix(name, metaPrefix)
	switch {
	case meta == "clone" && anonymous:
		return "N"
	case strings.HasPrefix(meta, "notify_") && (strings.HasSuffix(meta, "_uname") || strings.HasSuffix(meta, "_resource")):
		if anonymous {
			value = instanceNumber.ReplaceAllString(value, ":N")
		}
		// The blanks stay: an empty list is one blank, and agents cut at blanks.
		return strings.Join(slices.Sorted(strings.SplitSeq(value, " ")), " ")
	}
	return value
}
