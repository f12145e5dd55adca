package twin

import (
	"math"
	"slices"
	"strings"
)

// stages are the operations of a clone in the order that they have in a transition.
var stages = []string{"demote", "stop", "start", "promote"}

// instancesNow is what an agent works out from the lists of a call, as Pacemaker's manual tells it to: the nodes that the
// operation is about, and those on which instances are active and promoted at that moment. The lists themselves describe
// the beginning of the transition, and all that it does. It returns "" for a call that has no lists.
func instancesNow(c *Call) string {
	operation := c.Operation[strings.LastIndexByte(c.Operation, '-')+1:]
	done := slices.Index(stages, operation)
	if done < 0 {
		return ""
	}
	if strings.HasPrefix(c.Operation, "notify-post-") {
		done++
	}
	list := func(name string) []string {
		return slices.Sorted(strings.FieldsSeq(c.Environment[metaPrefix+"notify_"+name+"_uname"]))
	}
	after := func(before []string, ends, begins string) string {
		if slices.Index(stages, ends) < done {
			before = without(before, list(ends))
		}
		if slices.Index(stages, begins) < done {
			before = append(before, list(begins)...)
		}
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(before))), " ")
	}
	return strings.Join(list(operation), " ") + "; " + after(list("active"), "stop", "start") + "; " + after(list("promoted"), "demote", "promote")
}

// sameInstancesNow matches lists that differ but mean the same, after an operation whose agent has changed an attribute
// or that has failed: Pacemaker begins a new transition then.
func sameInstancesNow(p *stepPair, d Difference) bool {
	if !inInstanceList(d) {
		return false
	}
	aborted := slices.ContainsFunc(p.theirs.Calls, func(c Call) bool {
		return c.Begin < d.TheirCall.Begin && (c.Tools != "" || c.fences() || c.Result != "0" && !c.routine() && c.Operation != "probe")
	})
	return aborted && instancesNow(d.Call) != "" && instancesNow(d.Call) == instancesNow(d.TheirCall)
}

// inInstanceList reports whether a difference is in one of the lists of instances and their nodes that both stacks set.
func inInstanceList(d Difference) bool {
	name, isList := strings.CutPrefix(d.Subject, metaPrefix+"notify_")
	return d.Kind == KindEnvironment && isList && (strings.HasSuffix(name, "_uname") || strings.HasSuffix(name, "_resource")) &&
		d.Theirs != absent && d.Ours != absent && name != "all_uname" && name != "available_uname"
}

// listsWithoutQuorum matches the lists of a node without quorum, if they have no other node as active.
func listsWithoutQuorum(p *stepPair, d Difference) bool {
	return inInstanceList(d) && !p.ours.Quorate && d.Call.Environment[metaPrefix+"notify_active_uname"] == d.Call.Node
}

// notifiedAfterFencing matches the notifications that Pacemaker leaves out when it fences a node that is online, and that
// node is its leader, and the first one that a new leader repeats. A recording does not say who leads.
func notifiedAfterFencing(p *stepPair, d Difference) bool {
	wasOnline := !slices.Contains([]string{"poweroff", "cut", "freeze", "boot"}, p.scenario.Steps[p.step].Verb)
	afterFencing := func(call string) bool {
		return slices.Contains([]string{"notify-pre-demote", "notify-post-demote", "notify-pre-stop", "notify-post-stop"}, call)
	}
	return d.Kind == KindCalls && wasOnline && len(fenced(p.ours)) > 0 && addsOnly(d.Theirs, d.Ours, afterFencing)
}

// announcedAgainWhileFencing matches a second notification of a stop that has come while a fence agent ran.
func announcedAgainWhileFencing(p *stepPair, d Difference) bool {
	const announcement = "notify-pre-stop"
	resource, node, _ := strings.Cut(d.Subject, " on ")
	last := p.lastCall(resource, node, math.MaxInt, announcement)
	return d.Kind == KindCalls && last != nil && d.Ours == strings.Replace(d.Theirs, announcement, announcement+" "+announcement, 1) &&
		slices.ContainsFunc(p.ours.Calls, func(c Call) bool { return c.fences() && c.Begin < last.Begin && last.Begin < c.End })
}
