package twin

import (
	"regexp"
	"slices"
	"strings"
)

const metaPrefix = "OCF_RESKEY_CRM_meta_"

// intended lists the differences that docs/fidelity.md explains, under the names that they have there. Each matches as
// narrowly as it can, so that it hides no other.
var intended = []struct {
	name    string
	matches func(p *stepPair, d Difference) bool
}{
	{"the daemon's variables", variables("GOTRACEBACK", "HA_LOGD", "HA_LOGFILE", "HA_RSCTMP", "HA_SBIN_DIR", "HA_VARRUN", "HOME", "LC_ALL",
		"PATH", "PCMK_logfile", "PCMK_logpriority", "PCMK_watchdog", "QUORATE_RUN", "SHELL", "PCMK_service", "OCF_RESKEY_crm_feature_set",
		"PCMK_LOGFACILITY", "PCMK_LOGFILE", "PCMK_authkey_location")},
	{"variables of Pacemaker 2", func(p *stepPair, d Difference) bool {
		return variables("HA_mcp", "PCMK_mcp", "HA_quorum_type", "PCMK_quorum_type")(p, d) && d.Theirs == absent
	}},
	{"a fence agent's variables", func(p *stepPair, d Difference) bool {
		return variables("OCF_OUTPUT_FORMAT", "QUORATE_ROOT")(p, d) && d.Call.Resource == fenceAgentName
	}},
	{"defaults are spelled out", spelledOut},
	{"a reboot in three calls", func(p *stepPair, d Difference) bool {
		return variables("input action")(p, d) && d.Theirs == "reboot" && d.Ours == "off"
	}},
	{"the reason of a timeout", reworded(KindStatus, `Resource agent did not complete within .*?(;|$)`, `timed out after .*?(;|$)`)},
	{"no waiting for replies", withoutReplies},
	{"a parameter of a group's member", reworded(KindOutput, `^Multiple attributes match name=\w+\n(  Value: .*\n)+\nSet `, `^Set `)},
	{"an attribute that no node has", reworded(KindTools, `does not exist\nexit 78`, `does not exist\nexit 105`)},
	{"cleanup probes what a probe found", cleanupProbes},
	{"a monitor outlasts a cleanup", monitorOutlastsCleanup},
	{"nothing stops for a cleanup", restartedWhileProbing},
	{"a failure that passes", failurePassed},
	{"no probes when another node joins", probedAgainAtJoin},
	{"the monitor after on-fail=demote", monitorAfterDemote},
	{"lists of a transition that continues", sameInstancesNow},
	{"notifications after a fencing", notifiedAfterFencing},
	{"a notification during a fencing", announcedAgainWhileFencing},
	{"without quorum", withoutQuorum},
	{"lists without quorum", listsWithoutQuorum},
	{"probes for a live migration", probesForArrival},
	{renamedName, renamed},
	{"a rename in maintenance", renamedInMaintenance},
	{"a stop has the attributes of its start", stopAsStarted},
	{"parameters of the running service", parametersAsStarted},
	{demotedName, redefinedAfterDemote},
	{"the stop of a deleted resource", stopOfDeleted},
	{"a restart stays on its node", restartInPlace},
	{"an optional colocation with a clone", placedAsByVersion3},
	{"a colocation with a group that cannot start", stoppedWithItsGroup},
	{"a decision after each transition", decidedAgainAtOnce},
	{"alarms", func(_ *stepPair, d Difference) bool {
		return d.Kind == KindStatus && d.Theirs == "" && strings.HasPrefix(d.Ours, "attribute anomaly-")
	}},
	{"a fence device stays started", deviceStaysStarted},
	{"what a stopped node has left running", leftRunning},
	{"no promotion before the probes", promotedTwice},
	{"a probe after a live migration", probedAfterMigration},
	{"starts when the quorum is back", startedBeforeFencing},
	{"an operation by hand", byHand},
	{"variables on a remote node", variablesOnRemote},
	{"tools on a remote node", toolsOnRemote},
	{"the connection of a lost remote node", connectionOfOfflineNode},
}

// intendedAs returns the name under which a difference is intended, or "".
func intendedAs(p *stepPair, d Difference) string {
	for _, known := range intended {
		if known.matches(p, d) {
			return known.name
		}
	}
	return ""
}

func variables(names ...string) func(*stepPair, Difference) bool {
	return func(_ *stepPair, d Difference) bool {
		return d.Kind == KindEnvironment && slices.Contains(names, d.Subject)
	}
}

// reworded matches texts that are the same but for what the two patterns find.
func reworded(kind Kind, theirs, ours string) func(*stepPair, Difference) bool {
	theirWords, ourWords := regexp.MustCompile(theirs), regexp.MustCompile(ours)
	return func(_ *stepPair, d Difference) bool {
		return d.Kind == kind && theirWords.ReplaceAllString(d.Theirs, "*") == ourWords.ReplaceAllString(d.Ours, "*")
	}
}

// spelledOut matches variables that Pacemaker leaves unset, if they have the value that this stands for.
func spelledOut(_ *stepPair, d Difference) bool {
	if d.Kind != KindEnvironment || d.Theirs != absent {
		return false
	}
	switch d.Subject {
	case "OCF_CHECK_LEVEL", metaPrefix + "interval":
		return d.Ours == "0"
	case "OCF_RESKEY_OCF_CHECK_LEVEL":
		return d.Ours == d.Call.Environment["OCF_CHECK_LEVEL"]
	case metaPrefix + "name":
		return strings.HasPrefix(strings.Replace(d.Call.Operation, "probe", "monitor", 1), d.Ours)
	}
	return d.Subject == metaPrefix+"op_target_rc"
}

var replies = regexp.MustCompile(`(?m)^(Waiting for \d+ repl(y|ies) from the controller|\.\.\. got reply.*)\n`)

// withoutReplies matches the output of a cleanup, whose lines Pacemaker has in the order in which nodes have joined. Of
// a refresh of everything it says nothing else.
func withoutReplies(p *stepPair, d Difference) bool {
	lines := func(text string) []string { return slices.Sorted(strings.Lines(text)) }
	ours := d.Ours
	if strings.HasSuffix(p.ours.Step, "--refresh") {
		ours = strings.TrimPrefix(ours, "Cleaned up all resources on all nodes\n")
	}
	return d.Kind == KindOutput && strings.Contains(d.Ours, "Cleaned up") &&
		slices.Equal(lines(replies.ReplaceAllString(d.Theirs, "")), lines(ours))
}

// byHand matches the variables of an agent that a tool has asked for, and the name under which it is validated without a resource.
func byHand(p *stepPair, d Difference) bool {
	asked := strings.Contains(p.ours.Step, "--force-check")
	ofResource := strings.HasPrefix(d.Subject, "OCF_RESKEY_") && !strings.HasPrefix(d.Subject, metaPrefix)
	return asked && (d.Kind == KindEnvironment && !ofResource && !d.Call.routine() || d.Kind == KindCalls && d.Theirs+d.Ours == "validate-all")
}

func cleanupProbes(p *stepPair, d Difference) bool {
	return d.Kind == KindCalls && strings.Contains(p.ours.Step, "--cleanup") && d.Theirs == "" && (d.Ours == "probe" || d.Ours == "probe=8")
}

// monitorOutlastsCleanup matches a recurring monitor that finds a service stopped, after the probe has found the same.
func monitorOutlastsCleanup(p *stepPair, d Difference) bool {
	stopped := func(call string) bool { return strings.HasPrefix(call, "monitor-") && strings.HasSuffix(call, "=7") }
	return d.Kind == KindCalls && (strings.Contains(p.ours.Step, "--cleanup") || strings.Contains(p.ours.Step, "--refresh")) &&
		strings.HasPrefix(d.Theirs, "probe=7") && addsOnly(d.Theirs, d.Ours, stopped)
}

func monitorAfterDemote(p *stepPair, d Difference) bool {
	return d.Kind == KindMonitors && d.Theirs == "" && strings.Contains(p.scenario.Text, "on-fail=demote") &&
		slices.ContainsFunc(p.ours.Calls, func(c Call) bool { return c.Result == "9" && d.Ours == c.Node+" "+c.Resource+" "+c.Operation })
}

// withoutQuorum matches the last known status, and what follows from a stop that Pacemaker does not make.
func withoutQuorum(p *stepPair, d Difference) bool {
	if p.ours.Quorate || p.theirs.Quorate || len(p.ours.Services) > 0 || len(p.ours.Status) == 0 {
		return false
	}
	return d.Kind == KindStatus ||
		len(p.theirs.Services) > 0 && slices.Contains([]Kind{KindPlacement, KindCalls, KindMonitors}, d.Kind)
}

// probesForArrival matches further probes that find nothing, of a resource that may migrate, in a step in which the
// cluster has been without quorum: at its beginning, at its end, or while one of two nodes fenced the other.
func probesForArrival(p *stepPair, d Difference) bool {
	resource, _, _ := strings.Cut(d.Subject, " ")
	lackedQuorum := !p.ours.Quorate || p.step > 0 && !p.earlier[p.step-1].Quorate || p.scenario.Nodes == 2 && len(fenced(p.ours)) > 0
	// The step may end while one of them runs.
	nothingFound := func(call string) bool { return call == "probe=7" || call == "probe=" }
	return d.Kind == KindCalls && lackedQuorum && p.scenario.migrates[resource] && addsOnly(d.Theirs, d.Ours, nothingFound)
}

// addsOnly reports whether the longer list has the calls of the shorter one in their order, and all its further ones are
// allowed.
func addsOnly(shorter, longer string, allowed func(call string) bool) bool {
	left := strings.Fields(shorter)
	for call := range strings.FieldsSeq(longer) {
		if len(left) > 0 && call == left[0] {
			left = left[1:]
		} else if !allowed(call) {
			return false
		}
	}
	return len(left) == 0
}

// probedAgainAtJoin matches Pacemaker's probes on a node that was online before another one joined.
func probedAgainAtJoin(p *stepPair, d Difference) bool {
	_, node, _ := strings.Cut(d.Subject, " on ")
	probe := func(call string) bool { return call == "probe" || call == "probe=7" || call == "probe=8" }
	return d.Kind == KindCalls && p.scenario.Steps[p.step].Verb == "boot" && p.earlier[p.step-1].Quorate &&
		slices.Contains(p.earlier[p.step-1].Status, "node "+node+" online") && addsOnly(d.Ours, d.Theirs, probe)
}

const renamedName = "a renamed resource"

// renamed matches a step in which Pacemaker has found a service under its new name and then stopped it under its old one,
// while Quorate has stopped and started it without a failure.
func renamed(p *stepPair, d Difference) bool {
	found := func(c Call) bool { return c.Operation == "probe" && c.Result == "0" }
	failed := func(c Call) bool { return c.Result != "0" && c.Operation != "probe" && !c.routine() }
	// Pacemaker stops the old name at once, and its dependents only when it has found the new one failed.
	follows := slices.Contains([]Kind{KindCalls, KindStatus, KindPlacement, KindMonitors}, d.Kind) ||
		d.Kind == KindOrder && strings.HasPrefix(d.Theirs, "after stop ") && strings.HasPrefix(d.Subject, "stop ")
	return strings.Contains(p.ours.Step, "| cibadmin -R") && follows &&
		slices.ContainsFunc(p.theirs.Calls, found) && !slices.ContainsFunc(p.ours.Calls, found) && !slices.ContainsFunc(p.ours.Calls, failed)
}

var orphanStarted = regexp.MustCompile(`^resource \S+ Started orphaned n\d$`)

// renamedInMaintenance matches the old name that Pacemaker still shows of a service which runs on.
func renamedInMaintenance(p *stepPair, d Difference) bool {
	return strings.Contains(p.ours.Step, "| cibadmin -R") && d.Kind == KindStatus && orphanStarted.MatchString(d.Theirs) && d.Ours == "" &&
		slices.Equal(p.ours.Services, p.earlier[p.step-1].Services)
}

// stopAsStarted matches the attributes that an instance had before it became one too many.
func stopAsStarted(p *stepPair, d Difference) bool {
	return variables(metaPrefix+"clone", metaPrefix+"clone_max", metaPrefix+"clone_node_max", metaPrefix+"globally_unique")(p, d) &&
		d.Call.Operation == "stop" && d.Theirs == absent
}

func restartInPlace(p *stepPair, d Difference) bool {
	calls := slices.DeleteFunc(slices.Clone(p.ours.Calls), func(c Call) bool { return c.routine() })
	inPlace := len(calls) == 2 && calls[0].Operation == "stop" && calls[1].Operation == "start" && calls[0].Node == calls[1].Node
	return strings.Contains(p.ours.Step, "--restart") && inPlace && p.ours.Output == "exit 0\n" &&
		slices.Contains([]Kind{KindOutput, KindPlacement, KindCalls, KindMonitors, KindStatus}, d.Kind)
}

// deviceStaysStarted matches the fence device in and after a maintenance with a refresh.
func deviceStaysStarted(p *stepPair, d Difference) bool {
	refreshed := slices.ContainsFunc(p.scenario.Steps[:p.step+1], func(s Step) bool { return strings.HasSuffix(s.Line, "--refresh") })
	return refreshed && (d.Kind == KindStatus && d.Theirs == "resource power Stopped" ||
		d.Kind == KindCalls && strings.HasPrefix(d.Subject, fenceAgentName) && d.Theirs == "monitor" && d.Ours == "")
}
