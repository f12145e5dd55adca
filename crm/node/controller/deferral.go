package controller

import (
	"cmp"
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
func (l *Leader) Deferred() (list []Deferral, number int) {
	return l.deferrals.list, l.deferrals.number
}

// deferrals holds what the last walk did not begin, and when the leader has to look at it again.
type deferrals struct {
	list    []Deferral
	number  int           // changes when list does
	wakeAt  time.Duration // is when the first wait ends by itself; 0 = none does
	alarmed string        // is the last refusal of a start for which an alarm was raised
}

// set shows a new list.
func (d *deferrals) set(list []Deferral) {
	if !slices.Equal(list, d.list) {
		d.number++
	}
	d.list = list
}

// wake has the leader look again at a monotonic time at the latest; 0 = never.
func (d *deferrals) wake(at time.Duration) { d.wakeAt = earliest(d.wakeAt, at) }

// deferAt notes that a gate has deferred an action.
func (w *walker) deferAt(g *gate, a *transition.Action, v *verdict) {
	w.deferrals.wake(v.until)
	if v.text == "" || len(w.deferred) >= maxDeferrals {
		return
	}
	d := Deferral{Operation: a.Task, Node: a.Node, Reason: g.reason, Text: v.text, Ends: cmp.Or(v.ends, g.ends)}
	if a.Resource != nil {
		d.Resource = a.Resource.ID
	}
	if v.until != 0 {
		d.Until = w.wallAt(v.until, w.wall)
	}
	w.deferred = append(w.deferred, d)
}

// waitFor defers an action until some operations have ended. It lets the action pass if there are none.
func waitFor(ops ...command.Pending) *verdict {
	if len(ops) == 0 {
		return nil
	}
	const most = 3
	var list []string
	for i := range ops[:min(len(ops), most)] {
		list = append(list, describe(&ops[i]))
	}
	if more := len(ops) - most; more > 0 {
		list = append(list, fmt.Sprintf("%d more", more))
	}
	return wait("under way: " + strings.Join(list, ", "))
}

// describe names an operation under way in words.
func describe(p *command.Pending) string {
	if p.Task == "stonith" {
		return fmt.Sprintf("fencing of %s by %s", p.Target, p.Node)
	}
	return fmt.Sprintf("%s of %s on %s", p.Task, p.Resource, p.Node)
}
