package controller

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// Reasons of a Deferral. Programs read them; the list only grows.
const (
	WaitsForOperation = "operation"     // another operation has to end first
	WaitsForNode      = "node"          // who has to carry it out is not there
	WaitsForFencer    = "no-fencer"     // no node that is there can fence the target
	WaitsForRetry     = "fencing-retry" // a fencing has failed and is tried again later
	WaitsForRoom      = "limit"         // as much is under way as may be at a time
	WaitsForCalm      = "pause"         // it failed several times in a row, and is tried again later
	WaitsForMembers   = "members"       // for members that were not seen yet: in a new cluster, or since the leader was started
	WaitsForClaim     = "claim"         // the resource may still be active, or promoted, on another node
	WaitsForTakeover  = "takeover"      // the cluster is held for a move from or to Pacemaker
)

// Deferral is something that the cluster wants and does not begin yet.
type Deferral struct {
	Operation string // such as "start", "stonith", "do_shutdown"; "" = any decision
	Resource  string
	Node      string // where, or who is to be fenced
	Reason    string
	Text      string    // the reason in words
	Ends      string    // what ends it
	Until     time.Time // when it ends by itself; zero = it does not
}

// maxDeferrals bounds the list that is shown; a limit that holds up a large transition has thousands.
const maxDeferrals = 100

// Deferred lists what the leader wanted at the last Tick and did not begin, at most maxDeferrals, and the number of that list: an equal one
// has the same.
func (l *Leader) Deferred() (list []Deferral, number int) { return l.deferred, l.deferrals }

// setDeferred shows a new list.
func (l *Leader) setDeferred(list []Deferral) {
	if !slices.Equal(list, l.deferred) {
		l.deferrals++
	}
	l.deferred = list
}

// waitsForMembers is the deferral of the first decision.
func (l *Leader) waitsForMembers(wall time.Time) []Deferral {
	names := l.unseen()
	if len(names) == 0 {
		return nil // this node itself is about to be counted in
	}
	return []Deferral{{Reason: WaitsForMembers, Text: "never seen since the cluster was started: " + strings.Join(names, ", "),
		Ends: "they join, or the time is over (property dc-deadtime)", Until: l.wallAt(l.started+l.limits.deadtime, wall)}}
}

// wallAt is the wall time of a monotonic one, in whole seconds so that it stays the same; wall is that of l.now.
func (l *Leader) wallAt(at time.Duration, wall time.Time) time.Time {
	return wall.Add(max(0, at-l.now)).UTC().Round(time.Second)
}

// deferAction notes why an action does not begin.
func (w *walker) deferAction(a *transition.Action, reason, text, ends string) transition.Outcome {
	if len(w.deferred) < maxDeferrals {
		d := Deferral{Operation: a.Task, Node: a.Node, Reason: reason, Text: text, Ends: ends}
		if a.Resource != nil {
			d.Resource = a.Resource.ID
		}
		w.deferred = append(w.deferred, d)
	}
	return transition.Deferred
}

// deferUntil notes that an action begins at a monotonic time, and has the leader look again then.
func (w *walker) deferUntil(a *transition.Action, at time.Duration, reason, text, ends string) transition.Outcome {
	l, known := w.l, len(w.deferred)
	l.wake(at)
	out := w.deferAction(a, reason, text, ends)
	if len(w.deferred) > known {
		w.deferred[known].Until = l.wallAt(at, w.wall)
	}
	return out
}

// wake has the leader look again at a monotonic time at the latest; 0 = never.
func (l *Leader) wake(at time.Duration) {
	if at != 0 && (l.calmAt == 0 || at < l.calmAt) {
		l.calmAt = at
	}
}

// deferFor notes that an action waits for the end of operations.
func (w *walker) deferFor(a *transition.Action, ops ...command.Pending) transition.Outcome {
	const most = 3
	var list []string
	for i := range ops[:min(len(ops), most)] {
		list = append(list, describe(&ops[i]))
	}
	if more := len(ops) - most; more > 0 {
		list = append(list, fmt.Sprintf("%d more", more))
	}
	text := strings.Join(list, ", ")
	return w.deferAction(a, WaitsForOperation, "under way: "+text, "that has ended")
}

// describe names an operation under way in words.
func describe(p *command.Pending) string {
	if p.Task == "stonith" {
		return fmt.Sprintf("fencing of %s by %s", p.Target, p.Node)
	}
	return fmt.Sprintf("%s of %s on %s", p.Task, p.Resource, p.Node)
}
