package controller

import (
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// One dispatch is outstanding at a time, and nothing is decided until its outcome is known. A proposal that has timed out may still be
// committed, so the leader does not take it for lost: it proposes an empty dispatch behind it. The log keeps their order, and once either
// has been applied the state shows what became of the first.

// reconcileInterval is how often the leader compares the actions that it believes in flight with the log.
const reconcileInterval = time.Second

// sendDispatch proposes a dispatch.
func (l *Leader) sendDispatch(d *command.Dispatch, wall time.Time) *command.Entry {
	d.Term, d.Transition, d.BaseIndex = l.term, l.transition, l.state.Index
	e := &command.Entry{Kind: command.KindDispatch, Dispatch: d}
	l.propose(e, wall)
	return e
}

// dispatchApplied takes the outcome of a dispatch of this node, and reports whether the outstanding one may not have taken effect. Requests
// are numbered in the order in which they are proposed, so a lower number belongs to a dispatch that was settled before.
func (l *Leader) dispatchApplied(o *command.Outcome) (doubtful bool) {
	if l.outstanding == nil || o.Request < l.outstanding.Request {
		return false
	}
	doubtful = o.Err != nil || o.Request != l.outstanding.Request
	l.outstanding, l.overdue = nil, false
	return doubtful
}

// checkDispatches asks what became of an overdue dispatch, and regularly reconciles the transitions with the log.
func (l *Leader) checkDispatches(wall time.Time) {
	switch {
	case l.overdue:
		l.overdue = false
		l.sendDispatch(&command.Dispatch{}, wall)
	case l.outstanding == nil && l.now >= l.reconciledAt+reconcileInterval:
		l.reconcile()
	}
}

// reconcile takes back the actions that the leader believes in flight and that are not pending in the log: no result will ever end them.
// No dispatch may be outstanding.
func (l *Leader) reconcile() {
	l.reconciledAt = l.now
	if len(l.inFlight) == 0 && len(l.tails) == 0 {
		return
	}
	pending := make(map[command.ActionID]bool, len(l.state.Pending))
	for i := range l.state.Pending {
		pending[l.state.Pending[i].ID] = true
	}
	retract := func(p *transition.Progress, inFlight map[command.ActionID]int) {
		for id, number := range inFlight {
			if !pending[id] {
				delete(inFlight, id)
				p.Retract(number)
				l.dirty = true
			}
		}
	}
	retract(l.progress, l.inFlight)
	for _, t := range l.tails {
		retract(t.progress, t.inFlight)
	}
}
