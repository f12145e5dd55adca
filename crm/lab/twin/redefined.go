package twin

import (
	"slices"
	"strings"
)

// This file matches the intended differences that follow from a change of a resource that is active.

// lastCall returns Quorate's last call with one of the operations for a resource on a node: in an earlier step, or before
// a place in the log of this one. It returns nil if there is none.
func (p *stepPair) lastCall(resource, node string, before int, operations ...string) (last *Call) {
	for step, o := range append(slices.Clip(p.earlier), *p.ours) {
		for i := range o.Calls {
			c := &o.Calls[i]
			if c.Resource == resource && c.Node == node && slices.Contains(operations, c.Operation) && (step < p.step || c.Begin < before) {
				last = c
			}
		}
	}
	return last
}

// parametersAsStarted matches a parameter that has the value with which the service was last started or reloaded.
func parametersAsStarted(p *stepPair, d Difference) bool {
	if d.Kind != KindEnvironment || !strings.HasPrefix(d.Subject, "OCF_RESKEY_") || strings.HasPrefix(d.Subject, metaPrefix) {
		return false
	}
	defining := []string{"start", "migrate_from", "reload", "reload-agent"}
	started := p.lastCall(d.Call.Resource, d.Call.Node, d.Call.Begin, defining...)
	return started != nil && !slices.Contains(defining, d.Call.Operation) && d.Ours == started.Environment[d.Subject]
}

const demotedName = "a change after a demote"

// redefinedAfterDemote matches the restart or reload of an instance that was demoted last, which Pacemaker leaves out, and the
// notifications of that restart on the other nodes.
func redefinedAfterDemote(p *stepPair, d Difference) bool {
	resource, node, _ := strings.Cut(d.Subject, " on ")
	changed := slices.ContainsFunc(p.scenario.Steps[:p.step+1], func(s Step) bool { return strings.Contains(s.Line, " -r "+resource+" -p ") })
	if d.Kind != KindCalls || !changed {
		return false
	}
	ofRestart := func(call string) bool {
		return slices.Contains([]string{"notify-pre-stop", "notify-post-stop", "notify-pre-start", "notify-post-start"}, call)
	}
	restarts := func(c Call) bool {
		return c.Resource == resource && c.Operation == "start" && p.appliedAfterDemote(resource, c.Node)
	}
	return p.appliedAfterDemote(resource, node) || addsOnly(d.Theirs, d.Ours, ofRestart) && slices.ContainsFunc(p.ours.Calls, restarts)
}

// appliedAfterDemote reports whether Quorate alone has started or reloaded an instance whose last operation was a demote.
func (p *stepPair) appliedAfterDemote(resource, node string) bool {
	applies := func(c Call) bool {
		return c.Resource == resource && c.Node == node && (c.Operation == "start" || c.Operation == "reload-agent")
	}
	last := p.lastCall(resource, node, 0, "start", "stop", "promote", "demote")
	return last != nil && last.Operation == "demote" && slices.ContainsFunc(p.ours.Calls, applies) && !slices.ContainsFunc(p.theirs.Calls, applies)
}

// stopOfDeleted matches the timeout that was configured for the stop.
func stopOfDeleted(p *stepPair, d Difference) bool {
	return variables(metaPrefix+"timeout")(p, d) && d.Call.Operation == "stop" && strings.Contains(p.ours.Step, "--delete") &&
		strings.Contains(p.scenario.Text, "op stop timeout="+strings.TrimSuffix(d.Ours, "000")+"s")
}
