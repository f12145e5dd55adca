package twin

import (
	"math"
	"slices"
	"strings"
)

// This file matches the intended differences that follow from a node that has left or is missing.

// offline reports whether both stacks show a node as offline.
func (p *stepPair) offline(node string) bool {
	has := func(o *Outcome) bool {
		return slices.ContainsFunc(o.Status, func(fact string) bool { return strings.HasPrefix(fact, "node "+node+" offline") })
	}
	return has(p.theirs) && has(p.ours)
}

// hasLeftServices reports whether a service runs on a node that is offline.
func hasLeftServices(o *Outcome) bool {
	return slices.ContainsFunc(o.Services, func(service string) bool {
		offline := "node " + service[strings.LastIndexByte(service, ' ')+1:] + " offline"
		return slices.ContainsFunc(o.Status, func(fact string) bool { return strings.HasPrefix(fact, offline) })
	})
}

// promotedTwice matches a promotion that Pacemaker begins before a node that joins has answered its probe, and takes back
// since that node has the promoted instance.
func promotedTwice(p *stepPair, d Difference) bool {
	resource, node, _ := strings.Cut(d.Subject, " on ")
	found := slices.ContainsFunc(p.theirs.Calls, func(c Call) bool {
		return c.Resource == resource && c.Operation == "probe" && c.Result == "8"
	})
	changesRole := func(call string) bool { return strings.HasSuffix(call, "promote") || strings.HasSuffix(call, "demote") }
	return d.Kind == KindCalls && p.scenario.Steps[p.step].Verb == "boot" && found && slices.Equal(p.theirs.Services, p.ours.Services) &&
		p.lastCall(resource, node, math.MaxInt, "promote") == p.lastCall(resource, node, 0, "promote") && addsOnly(d.Ours, d.Theirs, changesRole)
}

// leftRunning matches the status of a resource on a node that has stopped in maintenance: Quorate shows a service that
// does run there, and not the fence device.
func leftRunning(p *stepPair, d Difference) bool {
	if d.Kind == KindCalls && strings.HasPrefix(d.Subject, fenceAgentName) && d.Theirs+d.Ours == "monitor" {
		// The device starts elsewhere when the node stops, and under Pacemaker when it is back.
		return hasLeftServices(p.ours) && d.Ours != "" || p.step > 0 && hasLeftServices(&p.earlier[p.step-1]) && d.Theirs != ""
	}
	if d.Kind != KindStatus {
		return false
	}
	if node, found := strings.CutPrefix(d.Theirs, "resource power Started "); found {
		return p.offline(node) && !strings.HasSuffix(d.Ours, node)
	}
	words := strings.Fields(d.Ours)
	if len(words) < 4 || words[0] != "resource" || strings.Contains(d.Ours, ";") {
		return false
	}
	resource, node, role := words[1], words[len(words)-1], "started"
	if words[2] == "Promoted" {
		role = "promoted"
	}
	return p.offline(node) && slices.Contains(p.ours.Services, resource+" "+role+" "+node) &&
		(d.Theirs == "" || d.Theirs == "resource "+resource+" Stopped")
}

// probedAfterMigration matches one probe of a service that had come to its node by a live migration, in a step in which
// the history of another node is forgotten.
func probedAfterMigration(p *stepPair, d Difference) bool {
	resource, node, _ := strings.Cut(d.Subject, " on ")
	last := p.lastCall(resource, node, math.MaxInt, "start", "stop", "migrate_from")
	forgets := slices.Contains([]string{"shutdown", "poweroff", "cut"}, p.scenario.Steps[p.step].Verb) ||
		strings.Contains(p.ours.Step, "--refresh") || len(fenced(p.ours)) > 0
	return d.Kind == KindCalls && forgets && last != nil && last.Operation == "migrate_from" && d.Ours == strings.TrimSpace(d.Theirs+" probe")
}

// startedBeforeFencing matches, in a step that restores the quorum, starts before the fencing of the missing node, of
// services that did not run there. Those may be on other nodes than under Pacemaker.
func startedBeforeFencing(p *stepPair, d Difference) bool {
	at := slices.IndexFunc(p.ours.Calls, func(c Call) bool { return c.fences() })
	if at < 0 || p.scenario.Steps[p.step].Verb != "boot" || p.earlier[p.step-1].Quorate || !slices.Equal(roles(p.theirs), roles(p.ours)) {
		return false
	}
	fencing := &p.ours.Calls[at]
	early := func(resource, node string) bool {
		start := p.lastCall(resource, node, math.MaxInt, "start")
		there := p.lastCall(resource, fencing.Node, 0, "start", "migrate_from", "stop")
		return start != nil && start.Begin < fencing.End && (there == nil || there.Operation == "stop" && there.Result == "0")
	}
	if started, isStart := strings.CutPrefix(d.Subject, "start of "); d.Kind == KindOrder && isStart {
		resource, node, _ := strings.Cut(started, " on ")
		return d.Theirs == "after "+fencing.String() && early(resource, node)
	}
	moved := without(p.ours.Services, p.theirs.Services)
	late := func(service string) bool {
		words := strings.Fields(service)
		return !early(words[0], words[2])
	}
	return len(moved) > 0 && !slices.ContainsFunc(moved, late) && followsFromPlacement(d)
}
