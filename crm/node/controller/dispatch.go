package controller

import (
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// dispatcher follows the entries that hand out actions. One is outstanding at a time, and nothing is decided until its outcome is known.
// A proposal that has timed out may still be
// committed, so the leader does not take it for lost: it proposes an empty dispatch behind it. The log keeps their order, and once either
// has been applied the state shows what became of the first.
type dispatcher struct {
	outstanding  *command.Entry // the dispatch whose outcome is not known yet; nil = none
	overdue      bool           // its proposal was dropped, and the leader has yet to ask what became of it
	reconciledAt time.Duration
	dueSent      int // counts the notifications that were dispatched without a transition
	window       dispatchWindow
}

// reconcileInterval is how often the leader compares the actions that it believes in flight with the log.
const reconcileInterval = time.Second

// applied takes the outcome of a dispatch of this node, and reports whether the outstanding one may not have taken effect. Requests
// are numbered in the order in which they are proposed, so a lower number belongs to a dispatch that was settled before.
func (d *dispatcher) applied(o *command.Outcome) (doubtful bool) {
	if d.outstanding == nil || o.Request < d.outstanding.Request {
		return false
	}
	doubtful = o.Err != nil || o.Request != d.outstanding.Request
	d.outstanding, d.overdue = nil, false
	return doubtful
}

// sendDispatch proposes a dispatch.
func (l *Leader) sendDispatch(d *command.Dispatch, wall time.Time) *command.Entry {
	d.Term, d.Transition, d.BaseIndex = l.term, l.transitions.present.number, l.state.Index
	e := &command.Entry{Kind: command.KindDispatch, Dispatch: d}
	l.propose(wall, e)
	return e
}

// checkDispatches asks what became of an overdue dispatch, and regularly reconciles the transitions with the log.
func (l *Leader) checkDispatches(wall time.Time) {
	switch d := &l.dispatcher; {
	case d.overdue:
		d.overdue = false
		l.sendDispatch(&command.Dispatch{}, wall)
	case d.outstanding == nil && l.now >= d.reconciledAt+reconcileInterval:
		l.reconcile()
	}
}

// reconcile compares the transitions with the log. No dispatch may be outstanding.
func (l *Leader) reconcile() {
	l.dispatcher.reconciledAt = l.now
	l.decisions.needIf(l.transitions.retract())
}
