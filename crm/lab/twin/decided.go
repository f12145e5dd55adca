package twin

import (
	"regexp"
	"slices"
	"strings"
)

// This file matches the intended differences in what the two stacks decide to do.

// changing reports whether the operation changes what a service does.
func changing(c Call) bool {
	return slices.Contains([]string{"start", "stop", "promote", "demote", "migrate_to", "migrate_from"}, c.Operation)
}

// restartedWhileProbing matches a cleanup or refresh in which Quorate has left all services as they were, while Pacemaker
// has stopped some and started them again.
func restartedWhileProbing(p *stepPair, d Difference) bool {
	forgets := strings.Contains(p.ours.Step, "--cleanup") || strings.Contains(p.ours.Step, "--refresh")
	if !forgets || slices.ContainsFunc(p.ours.Calls, changing) || !slices.ContainsFunc(p.theirs.Calls, changing) {
		return false
	}
	if d.Kind == KindCalls {
		return slices.Equal(roles(p.theirs), roles(p.ours)) && addsOnly(d.Ours, d.Theirs, func(call string) bool { return !strings.Contains(call, "=") })
	}
	// A service that Pacemaker has stopped for a probe which then found its resource active has lost its stickiness.
	found := slices.ContainsFunc(p.theirs.Calls, func(c Call) bool { return c.Operation == "probe" && c.Result == "0" })
	return found && followsFromPlacement(d) && slices.Equal(roles(p.theirs), roles(p.ours)) && !slices.Equal(p.theirs.Services, p.ours.Services)
}

// failurePassed matches a recovery that one of the stacks has begun, with a notification or the stop of a dependent, and
// has given up since the monitor that had failed succeeded next.
func failurePassed(p *stepPair, d Difference) bool {
	resource, _, _ := strings.Cut(d.Subject, " on ")
	gaveUp := func(o *Outcome, calls, others string) bool {
		own := slices.DeleteFunc(slices.Clone(o.Calls), func(c Call) bool { return c.Resource != resource })
		at := slices.IndexFunc(own, func(c Call) bool { return strings.HasPrefix(c.Operation, "monitor-") && !c.routine() })
		if at < 0 || slices.ContainsFunc(own, changing) || !strings.HasPrefix(others, calls+" ") {
			return false
		}
		passed := func(c Call) bool { return c.routine() && c.Node == own[at].Node && c.Operation == own[at].Operation }
		began := func(c Call) bool { return c.Operation == "stop" || strings.HasPrefix(c.Operation, "notify-pre-") }
		return slices.ContainsFunc(own[at:], passed) && slices.ContainsFunc(o.Calls, began)
	}
	return d.Kind == KindCalls && slices.Equal(p.theirs.Services, p.ours.Services) &&
		(gaveUp(p.ours, d.Ours, d.Theirs) || gaveUp(p.theirs, d.Theirs, d.Ours))
}

// roles lists the services that are active with their roles, without their nodes.
func roles(o *Outcome) (list []string) {
	for _, service := range o.Services {
		list = append(list, service[:strings.LastIndexByte(service, ' ')])
	}
	return list
}

// followsFromPlacement reports whether a difference is of a kind that a service on another node brings with it.
func followsFromPlacement(d Difference) bool {
	return slices.Contains([]Kind{KindPlacement, KindCalls, KindMonitors, KindStatus}, d.Kind)
}

// besideVersion2 reports whether the agents of this step were called by Pacemaker 2.
func (p *stepPair) besideVersion2() bool {
	return slices.ContainsFunc(p.theirs.Calls, func(c Call) bool { return c.Environment["PCMK_mcp"] != "" })
}

// stoppedWithItsGroup matches a step beside Pacemaker 2.1 after which that runs app although the group does not run with
// which a generated scenario colocates it, and all else is the same.
func stoppedWithItsGroup(p *stepPair, d Difference) bool {
	more := without(p.theirs.Services, p.ours.Services)
	groupRuns := slices.ContainsFunc(p.theirs.Services, func(service string) bool { return strings.HasPrefix(service, "disk ") })
	return p.besideVersion2() && strings.Contains(p.scenario.Text, "inf: app site\n") && !groupRuns && followsFromPlacement(d) &&
		len(more) == 1 && strings.HasPrefix(more[0], "app ") && len(p.theirs.Services) == len(p.ours.Services)+1 &&
		strings.Contains(d.Subject+d.Theirs, "app ")
}

var optionalWithClone = regexp.MustCompile(`(?m)^colocation \S+ \d+: \S+ (dbs:Promoted|caches)$`)

// placedAsByVersion3 matches a step beside Pacemaker 2.1 after which the same services run in the same roles, but on other
// nodes, if a generated scenario has an optional colocation with its clone.
func placedAsByVersion3(p *stepPair, d Difference) bool {
	return p.besideVersion2() && optionalWithClone.MatchString(p.scenario.Text) && !slices.Equal(p.theirs.Services, p.ours.Services) &&
		slices.Equal(roles(p.theirs), roles(p.ours)) && followsFromPlacement(d)
}

// decidedAgainAtOnce matches a step in which Quorate has done what Pacemaker has, and after that has moved services to where
// Pacemaker moves them in its next step.
func decidedAgainAtOnce(p *stepPair, d Difference) bool {
	moved := without(p.ours.Services, p.theirs.Services)
	if p.theirNext == nil || len(moved) == 0 || len(without(moved, p.theirNext.Services)) > 0 {
		return false
	}
	changes := func(o *Outcome) (list []string) {
		for _, c := range o.Calls {
			if changing(c) {
				list = append(list, c.String())
			}
		}
		return list
	}
	theirs, ours := changes(p.theirs), changes(p.ours)
	return len(theirs) > 0 && len(theirs) < len(ours) && len(without(theirs, ours[:len(theirs)])) == 0 &&
		followsFromPlacement(d)
}
