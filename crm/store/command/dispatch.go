package command

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/crm/cib"
)

// dispatch records actions as pending. A decision counts only in the term in which it was made: a deposed
// leader's is refused, whoever carried it into the log.
func (n orderPart) dispatch(d *Dispatch, timeMS int64, out *Outcome) error {
	if d.Term != n.Term && !mutant.OldTerm {
		return fmt.Errorf("actions of transition %d were decided in term %d, this is term %d", d.Transition, d.Term, n.Term)
	}
	if len(n.Pending)+len(d.Actions) > MaxPending {
		return fmt.Errorf("%d actions are pending already, which is the most", len(n.Pending))
	}
	known, check := n.pendingIndex(len(d.Actions)), n.NewStartCheck()
	for i := range d.Actions {
		a := &d.Actions[i]
		m := n.Node(a.Node)
		if m == nil || !m.Online || m.Incarnation != a.Incarnation {
			return fmt.Errorf("%s: node %s is not the process any more that the decision knew", a.Key, a.Node)
		}
		if m.Own > d.BaseIndex && a.Task != cib.OpFence {
			return fmt.Errorf("%s: node %s has stopped something by itself of which the decision did not know", a.Key, a.Node)
		}
		if a.ID.Term != d.Term || a.ID.Transition != d.Transition {
			return fmt.Errorf("%s: the action is of another transition", a.Key)
		}
		if n.Withholds(a.Task, a.IntervalMS) {
			return fmt.Errorf("%s: %w", a.Key, ErrHeld)
		}
		if n.fencings().withdrawn(a) {
			return fmt.Errorf("%s: the request for it was withdrawn", a.Key)
		}
		if known.has(a) {
			return fmt.Errorf("%s on %s is pending already", a.Key, a.Node)
		}
		if err := check.Admit(a); err != nil {
			return err
		}
	}
	n.Transition = max(n.Transition, d.Transition)
	if len(d.Actions) > 0 {
		for i := range d.Actions {
			d.Actions[i].Index, d.Actions[i].Since = n.Index, timeMS/1000
			n.claims().claimDispatched(&d.Actions[i], out)
		}
		n.Pending = slices.Concat(n.Pending, d.Actions)
		out.Dispatched = d.Actions
	}
	n.oweNotifications(d)
	if len(d.Internal) > 0 {
		ed := cib.NewEditor(n.Document)
		for _, a := range d.Internal {
			if err := n.internal(ed, a); err != nil {
				return err
			}
		}
		n.Document = ed.Document()
		out.DecisionNeeded = true
	}
	return nil
}

func (n orderPart) internal(ed *cib.Editor, a InternalAction) error {
	id, err := n.stateID(a.Node)
	if err != nil {
		return err
	}
	i := ed.Node(a.Node, id)
	switch a.Task {
	case cib.OpClearFailures:
		clearFailures(ed, i, a.Resource, "", 0)
		if n.Feature >= Level3 {
			dropLastFailure(ed, i, a.Resource)
		}
	case cib.OpDeleteHistory, cib.OpDelete:
		ed.DeleteHistory(i, a.Resource)
	default:
		if a.Task != TaskAssumeStopped || n.Feature < Level4 {
			return fmt.Errorf("unknown internal action %q", a.Task)
		}
		n.remotes().assumeStopped(ed, i, a)
	}
	return nil
}

// results ends pending actions and records what they came to. A result of an action that is not pending
// (it came twice, or the node was fenced meanwhile) changes nothing.
func (n orderPart) results(list []Result, timeMS int64, out *Outcome) error {
	ed := cib.NewEditor(n.Document)
	ended := n.endings(list)
	if len(list) > 1 {
		out.Finished = make([]Finished, 0, len(list))
	}
	n.look(ed, list, &ended)
	for i := range list {
		r := &list[i]
		if !n.remotes().takesResult(r, out) {
			continue
		}
		at := -1
		if r.Recurring == nil && r.Local == nil {
			at = ended.find(r.ID)
		}
		if at < 0 {
			if r.Local != nil {
				ended.drop(n.State) // a fencing may end others
			}
			needed := out.DecisionNeeded
			out.DecisionNeeded = false
			ed = n.unasked(ed, r, timeMS, out)
			out.Unasked = out.Unasked || out.DecisionNeeded
			out.DecisionNeeded = out.DecisionNeeded || needed
			ended.look(n.State)
			continue
		}
		p := n.Pending[at]
		if p.Node != r.Node {
			continue
		}
		ended.end(at)
		// What an agent makes of a notification is its own matter: one that cannot do what it is told may just be the one to recover.
		expected := n.history().success(r, p.Task, p.ExpectedRC) || n.Feature >= Level2 && p.Task == cib.OpNotify && r.Status != StatusCancelled
		out.Finished = append(out.Finished, Finished{p, expected})
		out.DecisionNeeded = true
		if p.Task == cib.OpFence {
			ended.drop(n.State)
			n.Document = ed.Document()
			n.fencings().fenced(&p, r, timeMS, out)
			ed = cib.NewEditor(n.Document)
			ended.look(n.State)
			continue
		}
		n.history().finish(ed, &p, r, out)
	}
	ended.drop(n.State)
	n.Document = ed.Document()
	return nil
}

// look finds the histories that results will be written to, where all are of one node and that node's own.
func (n orderPart) look(ed *cib.Editor, list []Result, ended *endings) {
	var names []string
	for i := range list {
		if list[i].Node != list[0].Node || list[i].Local != nil {
			return
		}
		if at := ended.find(list[i].ID); list[i].Recurring == nil && at >= 0 && n.Pending[at].RunsOn == "" {
			names = append(names, n.Pending[at].Resource)
		}
	}
	if len(names) > 1 {
		ed.Look(list[0].Node, names)
	}
}

// unasked records a result that is not that of a pending action: a recurring monitor's, one of what a node did by itself, or
// one that outlived the process that was asked. It returns the editor to go on with.
func (n orderPart) unasked(ed *cib.Editor, r *Result, timeMS int64, out *Outcome) *cib.Editor {
	switch {
	case r.Recurring != nil:
		n.history().recurring(ed, r, out)
	case r.Local == nil:
		n.orphan(ed, r, out)
		n.fencings().fencedLate(r, timeMS)
	case r.Local.Task == cib.OpFence:
		n.Document = ed.Document()
		n.fencings().ownFencing(r, timeMS, out)
		ed = cib.NewEditor(n.Document)
	case r.Local.Node == r.Node && (r.Local.Task == cib.OpStop || r.Local.Task == cib.OpDemote || r.Local.Task == cib.OpMonitor && r.Local.IntervalMS == 0):
		n.history().finish(ed, r.Local, r, out)
		n.Members = slices.Clone(n.Members)
		n.Member(r.Node).Own = n.Index
		out.DecisionNeeded, out.Own = true, true
	}
	return ed
}

// orphan records a result that outlived the process which asked for the operation.
func (n orderPart) orphan(ed *cib.Editor, r *Result, out *Outcome) {
	at := slices.IndexFunc(n.Orphans, func(p Pending) bool { return p.ID == r.ID && p.Node == r.Node })
	if at < 0 {
		return
	}
	p := n.Orphans[at]
	n.Orphans = slices.Delete(slices.Clone(n.Orphans), at, at+1)
	if p.Task == cib.OpMigrateTo && r.Status == StatusDone && r.RC == 0 && n.Feature >= Level2 {
		n.claims().claimResult(&p, r, out)
		n.history().sentLate(ed, &p)
	} else {
		n.history().finish(ed, &p, r, out)
	}
	out.DecisionNeeded = true
}

// orphansOf returns the operations of a node, oldest first, whose results a new process of it may still hand in.
func (n orderPart) orphansOf(name string) (list []Pending) {
	for _, from := range [...][]Pending{n.Orphans, n.Pending} {
		for i := range from {
			if from[i].Node == name && from[i].Task != cib.OpFence {
				list = append(list, from[i])
			}
		}
	}
	return list[max(0, len(list)-maxOrphans):]
}

// dropPending removes the pending actions that match, and the orphans.
func (n orderPart) dropPending(match func(*Pending) bool, out *Outcome) {
	var kept []Pending
	for i := range n.Pending {
		if match(&n.Pending[i]) {
			out.Finished = append(out.Finished, Finished{Pending: n.Pending[i]})
		} else {
			kept = append(kept, n.Pending[i])
		}
	}
	n.Pending = kept
	n.Orphans = slices.DeleteFunc(slices.Clone(n.Orphans), func(p Pending) bool { return match(&p) })
}
