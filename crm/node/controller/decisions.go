package controller

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/rule"
	"github.com/quorate/quorate/crm/store/command"
)

// decisions says when the leader asks the policy, and whether an answer still counts. At most one question is under way.
// What was applied since it was asked overtakes the answer or not, by these rules:
//
//   - A change of what actions rely on overtakes it: a member that joined, was lost or left, or reports what it stopped by
//     itself; a node that was fenced or confirmed as down; a fencing that ended or was given up; a ticket. The answer counts
//     for nothing and the question is asked again. An answer of another term counts for nothing either.
//   - A change of the configuration overtakes it, but not twice in a row: a burst of changes must not keep the cluster
//     from deciding at all.
//   - Anything else counts as if it had happened right after the decision. Results end the actions that the decision found
//     under way, so that a failure ends all that was to follow; what it lets begin at once begins, and then the next
//     question is asked.
type decisions struct {
	*situation
	dirty      bool          // something unexpected happened since the last question
	dirtyAt    time.Duration // when Tick saw that first; 0 = it has not
	configured bool          // the configuration was changed since; see configPause
	burst      bool          // so soon that the change has to wait
	futile     int           // decisions in a row that came soon after each other, and had nothing to do
	pause      time.Duration // after the last decision, for changes of the configuration
	recheckAt  time.Time
	spins      spins

	asked    *Question // without an answer; nil = none
	question *Question // the same, until it is taken
	askedAt  time.Duration
	since    sinceAsked

	revision  uint64        // StatusRevision of the state that was decided on
	decidedAt time.Duration // when the last answer came
	took      time.Duration // from the last question to its answer
	overtaken bool          // the last answer was
	failure   string        // why the policy could not decide; "" = it could
	records   []DecisionRecord
}

// sinceAsked is what was applied since the question was asked.
type sinceAsked struct {
	attributes bool // of nodes were changed, and wait for configPause
	finished   []command.Finished
	facts      bool // something that actions rely on has changed
	config     bool
}

// DecisionRecord tells of a decision that was made, for the log and for crm explain.
type DecisionRecord struct {
	Term       uint64
	Transition uint64 // of a decision that failed: the number that it would have had
	Index      uint64 // state decided on
	Now        time.Time
	Quorate    bool
	Document   *cib.Document
	Decision   *policy.Decision // nil when the policy failed
	Actions    int
	Err        string
	Changes    []string // what the decision changes, in words
	Taken      uint64   // index of the state when the answer came
	// Overtaken: the decision was not carried out, since what it relied on had changed when it came.
	Overtaken bool
}

// configPause is the least time between two decisions of which the second is only for a change of the configuration:
// a burst of changes costs a decision now and then, not one for each. While the burst goes on and its decisions find
// nothing to do, the pause doubles up to maxConfigPause. Where a decision takes longer than that, it is so
// long. What happens to nodes and resources never waits.
const (
	configPause    = 10 * time.Millisecond
	maxConfigPause = 80 * time.Millisecond
	// attributeBurst is after how many futile decisions the pause holds for node attributes, too.
	attributeBurst = 5
)

// longDecision is the time after which Failure says that a decision is still under way. The longest that was measured,
// for 200 nodes with 5,000 resources, took two seconds.
const longDecision = 10 * time.Second

// overtakes reports whether an entry has changed what actions rely on.
func overtakes(o *command.Outcome) bool {
	if o.Kind != command.KindResults {
		return o.Kind.Info().Overtakes
	}
	return o.MembersChanged || o.Own || slices.ContainsFunc(o.Finished, func(f command.Finished) bool { return f.Task == "stonith" })
}

// applied notes whether an entry calls for a decision, and reports whether it does so only by a change of the configuration.
func (d *decisions) applied(o *command.Outcome) (configOnly bool) {
	if d.asked != nil {
		d.since.facts = d.since.facts || overtakes(o)
		d.since.config = d.since.config || o.ConfigChanged
		d.since.finished = append(d.since.finished, o.Finished...)
	}
	switch {
	case o.Kind == command.KindDispatch:
	case o.Kind == command.KindResults:
		d.needIf(o.Unasked || len(o.Finished) == 0 && o.DecisionNeeded)
	case o.Kind == command.KindAttributes && o.DecisionNeeded && !o.MembersChanged && d.futile >= attributeBurst && len(d.state.Pending) == 0:
		// Nothing goes on by the old values, so a burst of new ones is like one of the configuration.
		d.burst = d.burst || d.now < d.nextConfig() || d.asked != nil
		d.configured, d.since.attributes = true, true
	case o.DecisionNeeded || o.MembersChanged:
		d.dirty = true
	case o.ConfigChanged:
		d.burst = d.burst || d.now < d.nextConfig()
		d.configured = true
		return true
	}
	return false
}

// needIf calls for a new decision if the present one is stale.
func (d *decisions) needIf(stale bool) { d.dirty = d.dirty || stale }

// settled reports whether no newer decision is due or under way.
func (d *decisions) settled() bool { return !d.dirty && !d.configured && d.asked == nil }

// behind reports whether the status has changed since the state that was decided on.
func (d *decisions) behind() bool { return d.state.StatusRevision > d.revision }

// tick notes what has become due by the time alone.
func (d *decisions) tick(wall time.Time) {
	if d.asked != nil && d.now >= d.askedAt+longDecision {
		d.failure = fmt.Sprintf("the decision on index %d takes more than %v", d.asked.State.Index, longDecision)
	}
	if !d.recheckAt.IsZero() && !wall.Before(d.recheckAt) {
		d.recheckAt, d.dirty = time.Time{}, true
		d.spins = spins{} // the time is what has changed
	}
	if d.configured && d.now >= d.nextConfig() {
		d.dirty, d.configured = true, false
	}
}

// nextDecision is when the decision that is due may be asked for.
func (d *decisions) nextDecision() time.Duration {
	return max(d.dirtyAt+d.limits.delay, d.decidedAt+d.spins.pause(d.state))
}

// nextConfig is when a change of the configuration alone is reason enough for a decision.
func (d *decisions) nextConfig() time.Duration { return d.decidedAt + max(d.pause, d.took) }

// next is the time at which a decision that waits may be asked for; 0 = none waits.
func (d *decisions) next() (at time.Duration) {
	if d.configured {
		at = d.nextConfig()
	}
	if d.dirtyAt != 0 && d.nextDecision() > d.now {
		at = earliest(at, d.nextDecision())
	}
	return at
}

// askIfDue makes the next question if it is due. free says that one can be answered now.
func (d *decisions) askIfDue(wall time.Time, free bool) {
	if d.dirty && d.dirtyAt == 0 {
		d.dirtyAt = d.now
	}
	if !d.dirty || d.asked != nil || !free || d.now < d.nextDecision() {
		return
	}
	if d.now > d.nextConfig()+maxConfigPause {
		d.futile = 0
	}
	d.dirty, d.dirtyAt, d.configured = false, 0, false
	d.spins.asked(d.state)
	d.asked = &Question{State: d.state, Node: d.cfg.Node, Now: wall}
	d.question, d.askedAt, d.since = d.asked, d.now, sinceAsked{}
}

// answered records the answer to the open question, and reports whether it is to be carried out as the transition with that number.
func (d *decisions) answered(a *Answer, number uint64, now time.Duration) (counts bool) {
	q := d.asked
	since := d.since
	d.asked, d.since = nil, sinceAsked{}
	d.decidedAt, d.took = now, now-d.askedAt
	rec := DecisionRecord{Term: d.term, Transition: number, Index: q.State.Index, Now: q.Now, Quorate: true,
		Document: a.Document, Decision: a.Decision, Changes: a.Changes, Taken: d.state.Index}
	if a.Decision != nil {
		rec.Actions = len(a.Decision.Graph.Synapses)
	}
	switch {
	case a.Err != nil:
		rec.Err = a.Err.Error()
	case since.facts, since.config && !d.overtaken && rec.Actions > 0: // with nothing to do, the next one has time
		rec.Overtaken = true
	}
	d.overtaken = rec.Overtaken
	d.failure = rec.Err
	if (d.burst || since.config) && rec.Actions == 0 && rec.Err == "" {
		d.pause = min(2*d.pause, maxConfigPause)
	} else {
		d.pause = configPause
	}
	d.burst = false
	if d.futile++; rec.Actions > 0 || rec.Err != "" || rec.Overtaken {
		d.futile = 0
	}
	d.dirty = d.dirty || since.attributes && rec.Actions > 0
	d.records = append(d.records, rec)
	if rec.Overtaken {
		d.dirty = true
		return false
	}
	d.revision = q.State.StatusRevision
	if a.Err != nil {
		return false
	}
	d.recheckAt = time.Time{}
	if at := a.Decision.Graph.RecheckBy; at != 0 {
		d.recheckAt = time.Unix(max(at, q.Now.Unix()+1), 0)
	}
	d.recheckAt = rule.Earliest(d.recheckAt, a.Decision.SpecChange)
	d.limits = limitsOf(d.state.Document, q.Now) // a rule may have changed them
	if d.limits.recheck > 0 {
		d.recheckAt = rule.Earliest(d.recheckAt, q.Now.Add(d.limits.recheck))
	}
	return true
}
