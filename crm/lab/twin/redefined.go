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

// redefinedAfterDemote matches the restart or reload of an instance that was demoted last, which Pacemaker leaves out.
func redefinedAfterDemote(p *stepPair, d Difference) bool {
	resource, node, _ := strings.Cut(d.Subject, " on ")
	last := p.lastCall(resource, node, 0, "start", "stop", "promote", "demote")
	applies := func(calls string) bool {
		return slices.ContainsFunc(strings.Fields(calls), func(call string) bool { return call == "start" || call == "reload-agent" })
	}
	changed := slices.ContainsFunc(p.scenario.Steps[:p.step+1], func(s Step) bool { return strings.Contains(s.Line, " -r "+resource+" -p ") })
	return d.Kind == KindCalls && changed && last != nil && last.Operation == "demote" && applies(d.Ours) && !applies(d.Theirs)
}

// stopOfDeleted matches the timeout that was configured for the stop.
func stopOfDeleted(p *stepPair, d Difference) bool {
	return variables(metaPrefix+"timeout")(p, d) && d.Call.Operation == "stop" && strings.Contains(p.ours.Step, "--delete") &&
		strings.Contains(p.scenario.Text, "op stop timeout="+strings.TrimSuffix(d.Ours, "000")+"s")
}
