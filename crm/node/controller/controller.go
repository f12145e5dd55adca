// Package controller turns document changes into actions. Leader runs while its node leads: it tells the
// document what the membership layer sees, asks the policy what to do, walks the transition and hands out
// actions by log entries. Member runs on every node: it starts what the log hands to its node, and without
// quorum stops what the policy wants stopped.
//
// Both are state machines without goroutine, clock or I/O; time comes as an argument, and what is to be done
// comes out as values. Neither keeps anything that must survive a restart: all of that is in the replicated
// state.
package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// NodeView is what the membership layer of this node sees of a member.
type NodeView struct {
	Name        string
	Reachable   bool   // heard, on any link, by a process that is not leaving
	Lost        bool   // called dead; not merely never seen
	Cut         bool   // lives, and cannot work with this node
	Left        bool   // said goodbye in order
	Leaving     bool   // asked to stop
	Incarnation uint64 // of the process heard; 0 = unknown
	Boot        string
	Feature     uint32 // newest feature level that its program can run; 0 = unknown
	// ComesBy is until when one that was lost may still come by itself (monotonic), since this process of the node began a moment ago
	// and has not seen it go: it may be booting, such as after a loss of power of all. Or the majority has only just returned,
	// as after an outage of the network. 0 = it is not waited for.
	ComesBy time.Duration
}

// LeaderConfig is what a Leader needs to know of its node.
type LeaderConfig struct {
	Node string
	// Fencer says which of the members that are online, the target perhaps among them, should do op ("off",
	// "reboot", "on") to target; "" = nobody can.
	Fencer func(s *command.State, target, op string, online []string) string
}

// Leader has the duties of the leading node. It is made anew for each term, and passes events between its parts.
//
// It does not decide itself: it asks (Question), and goes on with other duties until the answer comes (Decided).
// While a question is under way, nothing more of the former decision begins.
type Leader struct {
	*situation
	roster      roster
	decisions   decisions
	transitions transitions
	dispatcher  dispatcher
	deferrals   deferrals

	// These say how long something that repeats has to pause.
	fencing fencingRetries
	storms  storms
	repeats repeats

	// These propose an entry now and then, whatever the transition does.
	levels      levels
	lifetimes   lifetimes
	restarts    restarts
	quarantines quarantines

	out []*command.Entry
}

// NewLeader begins the duties of term at now (monotonic).
func NewLeader(cfg LeaderConfig, term uint64, now time.Duration) *Leader {
	s := &situation{cfg: cfg, term: term, started: now}
	return &Leader{situation: s, roster: roster{situation: s}, decisions: decisions{situation: s, dirty: true, pause: configPause},
		transitions: transitions{situation: s, notices: sentNotifications{}}, storms: storms{}}
}

// SetView tells what the membership layer sees now.
func (l *Leader) SetView(view []NodeView) { l.view = view }

// Applied tells that entries were applied: the new state and their outcomes in order.
func (l *Leader) Applied(s *command.State, outcomes []command.Outcome) {
	if l.state == nil || s.Revision != l.state.Revision {
		l.limits = limitsOf(s.Document, s.Now())
	}
	l.state = s
	l.dispatcher.window.apply(s, outcomes)
	doubtful := false
	for i := range outcomes {
		o := &outcomes[i]
		switch {
		case o.Origin != l.cfg.Node:
		case o.Kind == command.KindNodes:
			l.roster.asked = false
		case o.Kind == command.KindDispatch:
			doubtful = l.dispatcher.applied(o) || doubtful
		default:
			l.levels.answered(o.Kind)
		}
		if o.Err != nil {
			continue
		}
		l.roster.noteStopping(o)
		l.storms.applied(o, l.now)
		l.repeats.applied(o, l.now)
		l.fencing.applied(o)
		l.decisions.needIf(l.transitions.applied(o))
		if l.decisions.applied(o) {
			l.fencing.configured(o.Entry, s.Document)
		}
	}
	if doubtful {
		l.decisions.dirty = true
		l.reconcile()
	}
}

// DropProposal tells that a proposal could not be made (no leader, queue full) or has timed out. It may be applied all the same.
func (l *Leader) DropProposal(kind command.Kind) {
	switch kind {
	case command.KindNodes:
		l.roster.asked = false
		l.decisions.dirty = true // it may have been the release of a node that shuts down, which only a decision repeats
	case command.KindDispatch:
		l.dispatcher.overdue = l.dispatcher.outstanding != nil
	default:
		l.levels.answered(kind)
	}
}

// Tick does what is due: proposes facts, asks for a decision, hands out actions. now is monotonic, wall the clock; free
// says that a question can be answered now.
func (l *Leader) Tick(now time.Duration, wall time.Time, free bool) {
	if l.state == nil || l.state.ClusterID == "" {
		return
	}
	l.now = now
	l.fencing.tick(now, l.state)
	l.decisions.tick(wall)
	l.propose(wall, l.roster.report(), l.levels.tick(now, l.state, l.view), l.lifetimes.tick(now, wall, l.state),
		l.restarts.tick(now, l.state, l.Idle), l.quarantines.tick(now, wall, l.state))
	l.checkDispatches(wall)
	if l.awaitsLog() {
		return
	}
	l.propose(wall, l.roster.escalate()...)
	progress := l.transitions.present.progress
	if !l.roster.countsSelf() || progress == nil && l.roster.awaitsUnseen() != 0 {
		l.deferrals.set(l.roster.waitsForMembers(wall))
		return
	}
	if l.transitions.fresh {
		if l.walk(wall); l.awaitsLog() {
			return
		}
	}
	// A transition that has run out is checked: the policy must have nothing more to do.
	l.decisions.needIf(l.decisions.settled() && progress != nil && progress.InFlight() == 0 && l.decisions.behind() && !moves(progress))
	l.decisions.askIfDue(wall, free)
	l.walk(wall)
}

// awaitsLog reports whether an entry is under way whose outcome the next step depends on.
func (l *Leader) awaitsLog() bool { return l.roster.asked || l.dispatcher.outstanding != nil }

// Decided takes the answer to the question.
func (l *Leader) Decided(a *Answer, now time.Duration) {
	q, finished := l.decisions.asked, l.decisions.since.finished
	if q == nil || a.Number != q.Number {
		return
	}
	if number := max(l.transitions.present.number, l.state.Transition) + 1; l.decisions.answered(a, number, now) {
		l.decisions.needIf(l.transitions.replace(q, a, number, finished))
	}
}

// Idle reports whether nothing is under way and the last decision had nothing to do.
func (l *Leader) Idle() bool {
	present := &l.transitions.present
	return present.progress != nil && l.decisions.settled() && !l.transitions.fresh && !l.awaitsLog() && len(present.inFlight) == 0 &&
		!slices.ContainsFunc(l.state.Pending, l.awaited) && present.progress.Left() == 0 && !l.decisions.behind()
}

// Left is the number of actions that the present transition has still to begin.
func (l *Leader) Left() int {
	if p := l.transitions.present.progress; p != nil {
		return p.Left()
	}
	return 0
}

// Deadline is the wall time at which Tick matters although nothing happens; zero = never.
func (l *Leader) Deadline() time.Time { return l.decisions.recheckAt }

// WaitsUntil is the monotonic time, after that of the last Tick, until which the first decision waits for members never
// seen, the next one for more changes of the configuration or what else may happen, or a fencing that failed for its next attempt; 0 = none.
func (l *Leader) WaitsUntil() time.Duration {
	until := earliest(l.levels.raiseAt, l.decisions.next(), l.fencing.next(), l.roster.nextEscalation())
	if l.deferrals.wakeAt > l.now { // else it is looked at when what is proposed has been answered
		until = earliest(until, l.deferrals.wakeAt)
	}
	if l.state != nil && l.transitions.present.progress == nil {
		until = earliest(until, l.roster.awaitsUnseen())
	}
	return until
}

// Take returns the entries to propose, in order, and forgets them.
func (l *Leader) Take() []*command.Entry {
	out := l.out
	l.out = nil
	return out
}

// Records returns the decisions made since the last call.
func (l *Leader) Records() []DecisionRecord {
	out := l.decisions.records
	l.decisions.records = nil
	return out
}

// propose queues those of the entries that are not nil.
func (l *Leader) propose(wall time.Time, entries ...*command.Entry) {
	for _, e := range entries {
		if e != nil {
			e.Origin, e.Actor, e.Time = l.cfg.Node, "cluster", wall.UnixMilli()
			if e.Dispatch != nil && l.state.Feature >= command.Level5 {
				_, e.Dispatch.Zone = wall.Zone()
			}
			l.out = append(l.out, e)
		}
	}
}

// Question returns the question that was asked since the last call; nil = none.
func (l *Leader) Question() *Question {
	q := l.decisions.question
	l.decisions.question = nil
	return q
}

// Failure says why the policy could not decide, or that it takes long; "" = it decided.
func (l *Leader) Failure() string { return l.decisions.failure }
