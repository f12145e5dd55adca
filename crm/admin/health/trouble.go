package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/fencecheck"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// Troubles are the lines of a summary about links, fencing, quarantines and what waits.
func (o *Outlook) Troubles() []string {
	lines := LinkTroubles(o.Local)
	if o.State != nil {
		lines = append(lines, fencingTroubles(o.State, o.Cluster)...)
		lines = append(lines, quarantineTroubles(o.State, o.Cluster)...)
	}
	if o.Local != nil {
		lines = append(lines, editor.DescribeDeferrals(o.Local.Deferred, shownDeferrals)...)
		lines = append(lines, o.Local.Troubles...)
	}
	return lines
}

// fencingTroubles are the lines of a summary about nodes that are being fenced, and about those that could not be: what is
// tried, what came of it, and what an administrator can do.
func fencingTroubles(s *command.State, c *model.Cluster) (lines []string) {
	clock := func(t time.Time) string { return t.Format(time.TimeOnly) }
	for i := range s.Pending {
		if p := &s.Pending[i]; p.Fences() {
			lines = append(lines, fmt.Sprintf("Fencing of %s is under way (%s by %s since %s)", p.Target, p.FenceOp, p.Node, clock(time.Unix(p.Since, 0))))
		}
	}
	for _, n := range c.Nodes {
		failures := s.FencingFailures(n.Name)
		if !n.Unclean || len(failures) == 0 {
			continue
		}
		last := &failures[0]
		lines = append(lines, fmt.Sprintf("Fencing of %s has FAILED %sat %s by %s: %s", n.Name, times(len(failures)), clock(time.UnixMilli(last.Ended)), last.By, last.Detail),
			fmt.Sprintf("What ran on %s starts nowhere else until it is fenced, which is tried again and again. Is %s off for certain? Then: crm node clearstate %s", n.Name, n.Name, n.Name))
	}
	for _, p := range verify.FenceHosts(s.Document, time.Now()) {
		lines = append(lines, fmt.Sprintf("%s: %s; %s", p.Where, p.Text, p.Hint))
	}
	if test := fencecheck.ScheduleOf(s.Document); test.Failure != "" {
		lines = append(lines, fmt.Sprintf("The test of the fence devices has FAILED at %s: %s (crm fence test)", clock(test.Last.Local()), test.Failure))
	}
	if c.Options.FencingEnabled {
		lines = append(lines, UnguardedTroubles(s)...)
	}
	return lines
}

func times(n int) string {
	if n == 1 {
		return ""
	}
	return fmt.Sprintf("%d times, last ", n)
}

// LinkTroubles are the lines of a summary about links between nodes that are there: this node knows its own links, and by
// the matrix those between others.
func LinkTroubles(l *api.Local) (lines []string) {
	if l == nil {
		return nil
	}
	on := map[string][]string{} // the nodes that have a link, by its name
	for _, p := range l.Peers {
		if p.State == "cut" {
			lines = append(lines, fmt.Sprintf("Node %s gets nothing new, because %s cannot work with it: %s", p.Node, l.Node, p.Cause))
		}
		if p.State != "reachable" {
			continue
		}
		for _, k := range p.Links {
			if on[k.Link] == nil {
				on[k.Link] = []string{l.Node}
			}
			on[k.Link] = append(on[k.Link], p.Node)
			if k.State == "degraded" && k.NoTCP == "" {
				lines = append(lines, fmt.Sprintf("Link %s between %s and %s is degraded: %.0f %% loss, latency %v", k.Link, l.Node, p.Node, 100*k.Loss, k.Latency.Round(time.Microsecond)))
			}
		}
	}
	lines = append(lines, StreamFaults(l)...)
	hears := make(map[string][]string)
	for _, r := range l.Matrix {
		hears[r.Node] = r.Hears
	}
	for _, link := range slices.Sorted(maps.Keys(on)) {
		nodes := slices.DeleteFunc(on[link], func(n string) bool { return hears[n] == nil })
		slices.Sort(nodes)
		// Two members without a vote need no link with each other.
		talk := func(a, b string) bool { return slices.Contains(l.Voters, a) || slices.Contains(l.Voters, b) }
		lines = append(lines, deadPairs(nodes, link, talk, func(a, b string) bool { return slices.Contains(hears[a], b+"/"+link) })...)
	}
	return lines
}

// deadPairs says between which nodes a link does not work. A node that nobody hears on it is named once.
func deadPairs(nodes []string, link string, talk, hears func(a, b string) bool) (lines []string) {
	var cut []string
	for _, a := range nodes {
		dead, all := 0, 0
		for _, b := range nodes {
			if a == b || !talk(a, b) {
				continue
			}
			all++
			if !hears(a, b) && !hears(b, a) {
				dead++
			}
		}
		if dead == all && dead > 1 {
			cut = append(cut, a)
		}
	}
	if len(cut) > 0 {
		lines = append(lines, fmt.Sprintf("Link %s is dead on %s", link, strings.Join(cut, ", ")))
	}
	for i, a := range nodes {
		for _, b := range nodes[i+1:] {
			switch there, back := hears(b, a), hears(a, b); {
			case !talk(a, b) || slices.Contains(cut, a) || slices.Contains(cut, b):
			case !there && !back:
				lines = append(lines, fmt.Sprintf("Link %s is dead between %s and %s", link, a, b))
			case !there:
				lines = append(lines, fmt.Sprintf("Link %s works one way only: %s does not hear %s", link, b, a))
			case !back:
				lines = append(lines, fmt.Sprintf("Link %s works one way only: %s does not hear %s", link, a, b))
			}
		}
	}
	return lines
}

// UnguardedTroubles are the lines of a summary about nodes whose fencing relies on a watchdog that they have not reported.
func UnguardedTroubles(st *command.State) (lines []string) {
	devices := verify.UsableFenceDevices(st.Document, time.Now())
	_, relied := command.WatchdogTimeout(st.Document)
	if !relied && len(devices) == 0 || slices.ContainsFunc(devices, func(d verify.FenceDevice) bool { return !command.NeedsGuard(st, d.Agent.Type) }) {
		return nil
	}
	for i := range st.Members {
		m := &st.Members[i]
		if n := st.Document.Config.Node(m.Name); m.Online && n != nil && !n.Witness && command.WatchdogWait(st, m.Name) == 0 && (len(devices) == 0 || !command.GuardOf(st, m.Name).Disk) {
			lines = append(lines, fmt.Sprintf("Node %s CANNOT be fenced: if it were lost, its services would start nowhere else (crm cluster watchdog test)", m.Name))
		}
	}
	return lines
}
