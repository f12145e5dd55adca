package controller

import (
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// Whatever makes the cluster want the same thing again and again, be it an agent, a configuration or a fault of ours, it gets it after
// pauses that double. The restarts of a service that keeps failing have fewer free attempts; see storms.
const (
	freeRepeats = 10 // of one operation on one node, which follow each other at once
	// repeatWindow is how soon after its last end an operation that went well counts as repeated.
	repeatWindow = 2 * longestPause
	// freeDecisions is how many decisions are made at once on a state in which nothing has changed.
	freeDecisions = 5

	freeFencings        = 2 // for the failure of one resource within fencingWindow
	fencingWindow       = 30 * time.Minute
	firstFencingPause   = 15 * time.Second
	longestFencingPause = 10 * time.Minute
)

// doubling is the pause after so many repetitions beyond the free ones.
func doubling(excess int, first, longest time.Duration) time.Duration {
	if excess <= 0 {
		return 0
	}
	pause := first
	for ; excess > 1 && pause < longest; excess-- {
		pause *= 2
	}
	return min(pause, longest)
}

// repeats counts how often each operation has ended lately. A new leader begins with none. The zero value is ready.
type repeats struct {
	counts  map[repeatKey]repeat
	sweptAt time.Duration
}

type repeatKey struct {
	task, resource, node string
	detail               string // which notification, or which kind of fencing
	intervalMS           int64
}

type repeat struct {
	count  int
	last   time.Duration // monotonic
	failed bool          // the last one did not come to what was expected
}

func (r repeat) expired(now time.Duration) bool {
	return now-r.last > calmAfter || !r.failed && now-r.last > repeatWindow
}

func repeatKeyOf(p *command.Pending) repeatKey {
	switch p.Task {
	case "stonith":
		return repeatKey{task: p.Task, node: p.Target, detail: p.FenceOp}
	case "notify":
		return repeatKey{task: p.Task, resource: p.Resource, node: p.Node, detail: notifyType(p) + " " + notifyOperation(p)}
	}
	return repeatKey{task: p.Task, resource: p.Resource, node: p.Node, intervalMS: p.IntervalMS}
}

// applied takes what an entry recorded.
func (r *repeats) applied(o *command.Outcome, now time.Duration) {
	switch {
	case o.Kind == command.KindForget:
		r.counts = nil // an administrator has repaired something
	case o.ConfigChanged || o.MembersChanged || o.Kind == command.KindTickets:
		// There is a new reason to do again what went well.
		r.keep(func(x repeat) bool { return x.failed })
	case now > r.sweptAt+calmAfter:
		r.sweptAt = now
		r.keep(func(x repeat) bool { return !x.expired(now) })
	}
	for i := range o.Finished {
		switch f := &o.Finished[i]; {
		case o.Kind != command.KindResults:
		case f.Task == "stonith" && (f.FenceOp != "on" || !f.Expected): // see fencingRetries and fencingPause
		case f.Task == "monitor" && f.IntervalMS == 0 && f.Expected: // there is one for each resource on each node, and no loop is without another action
		default:
			r.ended(repeatKeyOf(&f.Pending), !f.Expected, now)
		}
	}
	if o.Kind == command.KindDispatch && o.Entry != nil {
		for _, a := range o.Entry.Dispatch.Internal {
			r.ended(repeatKey{task: a.Task, resource: a.Resource, node: a.Node}, false, now)
		}
	}
}

// keep drops the counts that do not match. It makes a new map, since one that was large once stays slow to go through.
func (r *repeats) keep(match func(repeat) bool) {
	all := r.counts
	r.counts = nil
	for key, x := range all {
		if match(x) {
			r.set(key, x)
		}
	}
}

func (r *repeats) set(key repeatKey, x repeat) {
	if r.counts == nil {
		r.counts = map[repeatKey]repeat{}
	}
	r.counts[key] = x
}

func (r *repeats) ended(key repeatKey, failed bool, now time.Duration) {
	x := r.counts[key]
	if x.expired(now) {
		x.count = 0
	}
	r.set(key, repeat{count: x.count + 1, last: now, failed: failed})
}

// until is when an operation may begin again; 0 = now.
func (r *repeats) until(key repeatKey, now time.Duration) time.Duration {
	x := r.counts[key]
	if at := x.last + doubling(x.count-freeRepeats, firstPause, longestPause); at > now {
		return at
	}
	return 0
}

// paused defers an action that has been repeated too often to begin now.
func (p *pass) paused(a *transition.Action, key repeatKey) *verdict {
	if at := p.repeats.until(key, p.now); at != 0 {
		return waitUntil(at, "it has been needed again and again on "+a.Node)
	}
	return nil
}

// fencingPause is how much longer a fencing waits that a failed resource asks for. A resource that fails wherever it comes would otherwise
// have one node after the other fenced as fast as they boot. The count comes from the log, since the leaders are among those nodes. A node
// that is lost never waits.
func (s *situation) fencingPause(p *command.Pending, wall time.Time) time.Duration {
	if p.Task != "stonith" || !strings.HasSuffix(p.Reason, failedThere) || !s.online(p.Target) {
		return 0
	}
	count, since := 0, fencingWindow
	for i := range s.state.Fencing {
		f := &s.state.Fencing[i]
		// A record from the future is that of a clock which was set back, and must not make the pause longer.
		if age := wall.Sub(time.UnixMilli(f.Ended)); f.OK && !f.Late && f.Reason == p.Reason && age > -firstFencingPause && age < fencingWindow {
			count++
			since = min(since, age)
		}
	}
	if count < freeFencings {
		return 0
	}
	return max(0, doubling(count-freeFencings+1, firstFencingPause, longestFencingPause)-since)
}

// failedThere ends the policy's reason for the fencing of a node on which a resource has failed; the name of the resource begins it.
const failedThere = " failed there"

// spins counts the decisions in a row on a state in which nothing had changed, as when each dispatch is refused.
type spins struct {
	revision uint64 // StatusRevision of that state
	count    int
}

// asked notes a decision on a state.
func (s *spins) asked(state *command.State) {
	if state.StatusRevision != s.revision {
		*s = spins{revision: state.StatusRevision}
	}
	s.count++
}

// pause is the least time from the last decision to one on the state.
func (s *spins) pause(state *command.State) time.Duration {
	if state.StatusRevision != s.revision {
		return 0
	}
	return doubling(s.count-freeDecisions+1, firstPause, longestPause)
}
