package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// run is one transition that is being carried out.
type run struct {
	number   uint64
	progress *transition.Progress
	inFlight map[command.ActionID]int // has the numbers in the graph of the actions that are pending
	kept     map[string]bool          // has the resources, by familyName, for which a tail continues
}

// confirm ends an action, and reports whether it was one of this run.
func (r *run) confirm(f *command.Finished) bool {
	number, mine := r.inFlight[f.ID]
	if mine {
		delete(r.inFlight, f.ID)
		r.progress.Confirm(number, f.Expected)
	}
	return mine
}

// transitions follows the present transition and the overtaken ones, its tails. Of a tail only the notifications of the highest priority
// run, and all that the present decision wants in just the same way. Methods that return stale call for a new decision by it.
type transitions struct {
	*situation
	present run // has no progress before the first decision
	size    int // is the number of actions in its graph
	facts   decisionFacts
	fresh   bool // says that present has not been walked yet, and that nothing has overtaken it
	tails   []*run

	inTransition map[string]bool // resources of which a tail takes care, by familyName
	arriving     map[string]bool // those of them that migrate, though the present decision has something else in mind
	relations    relations       // of resources, found when they matter to the present decision
	colocations  relations       // are the same without the orders
	notices      sentNotifications
	searchedAt   time.Duration // when the last probe began or ended
}

// applied settles the actions that an entry has ended. What was expected lets the transition continue.
func (ts *transitions) applied(o *command.Outcome) (stale bool) {
	if overtakes(o) {
		ts.fresh = false
		clear(ts.notices)
	}
	for i := range o.Finished {
		f := &o.Finished[i]
		ts.notices.finished(f)
		switch {
		case o.Kind == command.KindResults:
			counted := ts.settle(f)
			stale = stale || !counted || !f.Expected
			ts.fresh = ts.fresh && !surprises(f) && (counted || !changes(f.Task, f.IntervalMS)) // as in replace
			if f.Task == "monitor" && f.IntervalMS == 0 {
				ts.searchedAt = ts.now
			}
		case ts.state.Remote(f.Node) != nil && changes(f.Task, f.IntervalMS) && notified(&f.Pending):
			// The action will have no result, but may continue on a remote node whose daemon has started anew. So its transition
			// must not notify of its end: sendDue does that, after a probe.
			delete(ts.present.inFlight, f.ID)
			for _, t := range ts.tails {
				delete(t.inFlight, f.ID)
			}
			stale = true
		default:
			ts.settle(f)
		}
	}
	return stale
}

// surprises reports whether a result is that of a probe which has found what nobody knew of: a decision made without that begins nothing.
func surprises(f *command.Finished) bool {
	return f.Task == "monitor" && f.IntervalMS == 0 && !f.Expected
}

// settle ends an action in the transition that it belongs to. It returns false when the present decision did not count on that.
func (ts *transitions) settle(f *command.Finished) (counted bool) {
	if ts.present.confirm(f) {
		return true
	}
	for _, t := range ts.tails {
		counted = t.confirm(f) && t.kept[familyName(f.Resource)] || counted
	}
	return counted
}

// retract takes back the actions that are believed in flight and are not pending in the log: no result will ever end them.
// No dispatch may be outstanding.
func (ts *transitions) retract() (stale bool) {
	if len(ts.present.inFlight) == 0 && len(ts.tails) == 0 {
		return false
	}
	pending := make(map[command.ActionID]bool, len(ts.state.Pending))
	for i := range ts.state.Pending {
		pending[ts.state.Pending[i].ID] = true
	}
	for _, t := range append([]*run{&ts.present}, ts.tails...) {
		for id, number := range t.inFlight {
			if !pending[id] {
				delete(t.inFlight, id)
				t.progress.Retract(number)
				stale = true
			}
		}
	}
	return stale
}

// replace makes the answer the present transition. What is under way and still wanted goes on; see stands.
// finished are the results that came since the question was asked.
func (ts *transitions) replace(q *Question, a *Answer, number uint64, finished []command.Finished) (stale bool) {
	if old := ts.present; old.progress != nil && (old.progress.Left() > 0 || len(old.inFlight) > 0 || len(finished) > 0) {
		ts.tails = append(ts.tails, &old)
	}
	ts.present = run{number: number, progress: a.progress, inFlight: map[command.ActionID]int{}}
	ts.facts, ts.size, ts.fresh = a.decisionFacts, len(a.Decision.Graph.Synapses), true
	ts.relations, ts.colocations = relations{}, relations{}
	ts.notices.decided(a.Decision.Graph)
	stale = ts.stands(a.Decision.Graph, finished)
	moved := ts.hasLeft(finished)
	ts.adopt(q.State.Pending)
	ts.adopt(slices.DeleteFunc(slices.Clone(ts.state.Pending), func(p command.Pending) bool { // what tails have begun since
		return slices.ContainsFunc(q.State.Pending, func(o command.Pending) bool { return o.ID == p.ID })
	}))
	// A change that came with the last result must not lose the notifications that follow it.
	ts.tails = slices.DeleteFunc(ts.tails, func(t *run) bool {
		over := len(t.inFlight) == 0 && !moves(t.progress)
		stale = stale || over && len(t.kept) > 0 // it has ended while the question was answered
		return over
	})
	for i := range finished {
		f := &finished[i]
		mine := ts.present.confirm(f)
		if surprises(f) {
			stale, ts.fresh = true, false
		}
		if ts.inTransition[familyName(f.Resource)] && f.Resource != "" {
			continue
		}
		stale = stale || !mine || !f.Expected
		if !mine && changes(f.Task, f.IntervalMS) {
			ts.fresh = false // what begins at once might rely on what has ended, or do it again
		}
	}
	if moved {
		stale, ts.fresh = true, false // what was decided would stop it instead of letting it move on
	}
	return stale
}

// moves reports whether a transition can start something.
func moves(p *transition.Progress) bool {
	p.Release(nil)
	can := false
	p.Pass(func(*transition.Action, int) transition.Outcome {
		can = true
		return transition.Deferred
	})
	return can
}

// hasLeft reports whether the results have the stop at the source of a live migration: from then on the resource may migrate again.
func (ts *transitions) hasLeft(finished []command.Finished) bool {
	return slices.ContainsFunc(finished, func(f command.Finished) bool {
		return f.Task == "stop" && slices.ContainsFunc(ts.tails, func(t *run) bool {
			for a, state := range t.progress.All() {
				if a.Task == "migrate_from" && a.Resource != nil && a.Resource.ID == f.Resource && state == transition.Confirmed {
					return true
				}
			}
			return false
		})
	})
}

// adopt finds the pending actions that the present graph wants, too.
func (ts *transitions) adopt(pending []command.Pending) {
	places := map[string][]int{} // of pending, by what an action must share with one to be the same
	for i := range pending {
		p := &pending[i]
		if p.Resource != "" && ts.inTransition[familyName(p.Resource)] || notified(p) {
			continue
		}
		k := p.Task + " " + p.Resource
		places[k] = append(places[k], i)
	}
	found := map[int]command.ActionID{}
	for _, number := range ts.present.progress.Adopt(func(a *transition.Action) bool {
		k := a.Task + " "
		if a.Resource != nil && !a.Fencing() {
			k += a.Resource.ID
		}
		for _, i := range places[k] {
			if sameAction(a, &pending[i]) {
				found[a.Number] = pending[i].ID
				return true
			}
		}
		return false
	}) {
		ts.present.inFlight[found[number]] = number
		for _, t := range ts.tails {
			delete(t.inFlight, found[number])
		}
	}
}

// sameAction reports whether the pending action is what the graph's action asks for.
func sameAction(a *transition.Action, p *command.Pending) bool {
	if a.Fencing() {
		want := pendingOf(a)
		want.Target, want.FenceOp = a.Node, fenceOp(a)
		return want.Same(p)
	}
	if a.Task != p.Task || a.Node != p.Node || a.Resource == nil || a.Resource.ID != p.Resource {
		return false
	}
	const target = "CRM_meta_migrate_target" // a migration to a node that was lost meanwhile is not one to another
	want := pendingOf(a)
	return want.Same(p) && want.Attributes[target] == p.Attributes[target]
}

// release ends what a tail was kept for when nothing of it is under way any more: it is done, or waits for what others do. Then it is decided anew, which it reports.
func (ts *transitions) release(t *run) (stale bool) {
	if len(t.kept) == 0 {
		return false
	}
	running := map[string]bool{}
	for _, number := range t.inFlight {
		if a := t.progress.Action(number); a != nil && a.Resource != nil {
			running[ts.family(a.Resource.ID)] = true
		}
	}
	before := len(t.kept)
	for name := range t.kept {
		if !running[ts.family(name)] {
			delete(t.kept, name) // and the present transition leaves it alone until then
		}
	}
	if len(t.kept) < before {
		t.onlyKept()
	}
	return len(t.kept) < before
}

// family is the name for all that is related to a resource; see relations.
func (ts *transitions) family(resource string) string {
	if ts.relations.joined == nil {
		ts.relations = relate(&ts.state.Document.Config)
	}
	return ts.relations.family(resource)
}

// colocatedWith is the name for all that colocations and groups join with a resource.
func (ts *transitions) colocatedWith(resource string) string {
	if ts.colocations.joined == nil {
		ts.colocations = relateBy(&ts.state.Document.Config, cib.Colocation)
	}
	return ts.colocations.family(resource)
}
