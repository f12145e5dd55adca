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
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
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

// Leader has the duties of the leading node. It is made anew for each term.
//
// It does not decide itself: it asks (Question), and goes on with other duties until the answer comes (Decided). Not more
// than one question is under way, and while it is, nothing more of the former decision begins. What was applied meanwhile
// overtakes the answer or not, by these rules:
//
//   - A change of what actions rely on overtakes it: a member that joined, was lost or left, or tells what it stopped by
//     itself; a node that was fenced or vouched for as down; a fencing that ended or was given up; a ticket. The answer counts for nothing and the
//     question is asked again. An answer of another term counts for nothing either.
//   - A change of the configuration overtakes it, but not twice in a row: a burst of changes must not keep the cluster
//     from deciding at all.
//   - Anything else counts as if it had happened right after the decision. Results end the actions that the decision found
//     under way, so that a failure ends all that was to follow; what it lets begin at once begins, and then the next
//     question is asked.
type Leader struct {
	cfg  LeaderConfig
	term uint64

	started time.Duration // monotonic
	state   *command.State
	view    []NodeView
	// The state and the view between which there was no difference to report.
	reported     *command.State
	reportedView []NodeView

	decided      uint64        // StatusRevision of the state that was decided on
	dirty        bool          // something unexpected happened since
	dirtyAt      time.Duration // when Tick saw that first; 0 = it has not
	configured   bool          // the configuration was changed since; see configPause
	burst        bool          // so soon that the change has to wait
	futile       int           // decisions in a row that came soon after each other, and had nothing to do
	pause        time.Duration // after the last decision, for changes of the configuration
	decidedAt    time.Duration
	graph        *transition.Graph
	progress     *transition.Progress
	transition   uint64
	inFlight     map[command.ActionID]int // pending actions by their number in the present graph
	tails        []*tail
	inTransition map[string]bool // resources of which a tail takes care, by familyName
	arriving     map[string]bool // those of them that migrate, though the present decision has something else in mind
	recheckAt    time.Time
	nodesAsked   bool           // a proposal of node facts is under way
	outstanding  *command.Entry // the dispatch whose outcome is not known yet; nil = none
	overdue      bool           // its proposal was dropped, and the leader has yet to ask what became of it
	reconciledAt time.Duration  // monotonic
	left         []string       // nodes whose shutdown the transition has reached
	out          []*command.Entry
	records      []DecisionRecord
	reasons      map[int]string // of the present decision's actions, by number
	relations    relations      // of resources, found when they matter to the present decision
	colocations  relations      // are the same without the orders
	failure      string         // why the policy could not decide; "" = it could
	fencing      fencingRetries
	window       dispatchWindow
	levels       levels
	lifetimes    lifetimes
	restarts     restarts
	quarantines  quarantines
	shutdowns    shutdowns
	stopping     map[leaver]bool // processes that the log has asked to leave; they may not have applied that yet
	storms       storms
	repeats      repeats
	spins        spins
	notices      sentNotifications
	due          []dueNotification // by the present decision
	dueSent      int               // how many were dispatched
	searchedAt   time.Duration     // monotonic, when the last probe began or ended
	calmAt       time.Duration     // monotonic, when the first start that waits for the end of a pause may begin; 0 = none waits
	deferred     []Deferral        // see Deferred
	limits       limits            // of the configuration of revision limitsOf
	limitsOf     uint64
	deferrals    int
	unfenced     map[string]bool // names the resources that do not require fencing, by the present decision
	units        map[string]bool // see managedUnits
	unprobed     map[int]bool    // see unprobedSecrets
	alarmed      string          // is the last refusal of a start for which an alarm was raised

	asked     *Question     // without an answer; nil = none
	question  *Question     // the same, until it is taken
	askedAt   time.Duration // monotonic
	took      time.Duration // of the last question, to its answer
	since     sinceAsked
	overtaken bool          // the last answer was
	fresh     bool          // the last answer was not, and has not been walked yet
	now       time.Duration // of the last Tick
}

// sinceAsked is what was applied since the question was asked.
type sinceAsked struct {
	attributes bool // of nodes were changed, and wait for configPause
	finished   []command.Finished
	facts      bool // something that actions rely on has changed
	config     bool
}

// tail is an overtaken transition. Of it run notifications of the highest priority, and all that the present decision wants in just the same way.
type tail struct {
	graph      *transition.Graph
	progress   *transition.Progress
	transition uint64
	inFlight   map[command.ActionID]int
	kept       map[string]bool // resources for which it commits all the same, by familyName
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

// NewLeader begins the duties of term at now (monotonic).
func NewLeader(cfg LeaderConfig, term uint64, now time.Duration) *Leader {
	return &Leader{cfg: cfg, term: term, started: now, dirty: true, pause: configPause, inFlight: map[command.ActionID]int{}, storms: storms{}, notices: sentNotifications{}}
}

// SetView tells what the membership layer sees now.
func (l *Leader) SetView(view []NodeView) { l.view = view }

// Applied tells that entries were applied: the new state and their outcomes in order.
func (l *Leader) Applied(s *command.State, outcomes []command.Outcome) {
	if l.state == nil || s.Revision != l.limitsOf {
		l.limits, l.limitsOf = limitsOf(s.Document), s.Revision
	}
	l.state = s
	l.window.apply(s, outcomes)
	doubtful := false
	for i := range outcomes {
		o := &outcomes[i]
		switch {
		case o.Kind == command.KindNodes && o.Origin == l.cfg.Node:
			l.nodesAsked = false
		case o.Kind == command.KindDispatch && o.Origin == l.cfg.Node:
			doubtful = l.dispatchApplied(o) || doubtful
		case o.Origin == l.cfg.Node:
			l.levels.answered(o.Kind)
		}
		if o.Err != nil {
			continue
		}
		l.note(o)
		l.noteStopping(o)
		l.storms.applied(o, l.now)
		l.repeats.applied(o, l.now)
		for i := range o.Finished {
			l.notices.finished(&o.Finished[i])
		}
		if o.Kind == command.KindResults {
			l.finished(o)
			continue
		}
		for i := range o.Finished {
			l.dropped(&o.Finished[i])
		}
		switch {
		case o.Kind == command.KindDispatch:
		case o.Kind == command.KindAttributes && o.DecisionNeeded && !o.MembersChanged && l.futile >= attributeBurst && len(l.state.Pending) == 0:
			// Nothing goes on by the old values, so a burst of new ones is like one of the configuration.
			l.burst = l.burst || l.now < l.nextConfig() || l.asked != nil
			l.configured, l.since.attributes = true, true
		case o.DecisionNeeded || o.MembersChanged:
			l.dirty = true
		case o.ConfigChanged:
			l.burst = l.burst || l.now < l.nextConfig()
			l.configured = true
			l.fencing.configured(o.Entry, s.Document)
		}
	}
	if doubtful {
		l.dirty = true
		l.reconcile()
	}
}

// note keeps what an answer that is still to come has to be compared with.
func (l *Leader) note(o *command.Outcome) {
	facts := o.Kind.Info().Overtakes
	if o.Kind == command.KindResults {
		facts = o.MembersChanged || o.Own || slices.ContainsFunc(o.Finished, func(f command.Finished) bool { return f.Task == "stonith" })
	}
	if facts {
		l.fresh = false
		clear(l.notices)
	}
	if l.asked == nil {
		return
	}
	l.since.facts = l.since.facts || facts
	l.since.config = l.since.config || o.ConfigChanged
	l.since.finished = append(l.since.finished, o.Finished...)
}

// finished settles results in the transition that they belong to. What was expected lets the transition go
// on; anything else asks for a new decision.
func (l *Leader) finished(o *command.Outcome) {
	l.dirty = l.dirty || o.Unasked || len(o.Finished) == 0 && o.DecisionNeeded
	for i := range o.Finished {
		p := &o.Finished[i]
		ok := p.Expected
		if p.Task == "stonith" {
			l.fencing.ended(p.Target, ok)
		}
		counted := l.settle(p)
		l.dirty = !counted || !ok || l.dirty
		l.fresh = l.fresh && !surprises(p) && (counted || !changes(p.Task, p.IntervalMS)) // as in replace
		if p.Task == "monitor" && p.IntervalMS == 0 {
			l.searchedAt = l.now
		}
	}
}

// surprises reports whether a result is that of a probe which has found what nobody knew of: a decision made without that begins nothing.
func surprises(f *command.Finished) bool {
	return f.Task == "monitor" && f.IntervalMS == 0 && !f.Expected
}

// settle ends an action in the transition that it belongs to. It returns false when the present decision did not count on that.
func (l *Leader) settle(p *command.Finished) (counted bool) {
	if number, mine := l.inFlight[p.ID]; mine {
		delete(l.inFlight, p.ID)
		l.progress.Confirm(number, p.Expected)
		return true
	}
	for _, t := range l.tails {
		if number, mine := t.inFlight[p.ID]; mine {
			delete(t.inFlight, p.ID)
			t.progress.Confirm(number, p.Expected)
			counted = counted || t.kept[familyName(p.Resource)]
		}
	}
	return counted
}

// dropped ends an action that will have no result. On a remote node whose daemon has started anew it may go on, so its transition must
// not notify of its end: sendDue does that, after a probe.
func (l *Leader) dropped(p *command.Finished) {
	if l.state.Remote(p.Node) == nil || !changes(p.Task, p.IntervalMS) || !notified(&p.Pending) {
		l.settle(p)
		return
	}
	delete(l.inFlight, p.ID)
	for _, t := range l.tails {
		delete(t.inFlight, p.ID)
	}
	l.dirty = true
}

// DropProposal tells that a proposal could not be made (no leader, queue full) or has timed out. It may be applied all the same.
func (l *Leader) DropProposal(kind command.Kind) {
	switch kind {
	case command.KindNodes:
		l.nodesAsked = false
		l.dirty = true // it may have been the release of a node that shuts down, which only a decision repeats
	case command.KindDispatch:
		l.overdue = l.outstanding != nil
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
	if l.asked != nil && now >= l.askedAt+longDecision {
		l.failure = fmt.Sprintf("the decision on index %d takes more than %v", l.asked.State.Index, longDecision)
	}
	if !l.recheckAt.IsZero() && !wall.Before(l.recheckAt) {
		l.recheckAt = time.Time{}
		l.dirty = true
		l.spins = spins{} // the time is what has changed
	}
	if l.configured && now >= l.nextConfig() {
		l.dirty, l.configured = true, false
	}
	l.reportNodes(wall)
	if e := l.levels.tick(now, l.state, l.view); e != nil {
		l.propose(e, wall)
	}
	if e := l.lifetimes.tick(now, wall, l.state); e != nil {
		l.propose(e, wall)
	}
	if e := l.restarts.tick(now, l.state, l.Idle); e != nil {
		l.propose(e, wall)
	}
	if e := l.quarantines.tick(now, wall, l.state); e != nil {
		l.propose(e, wall)
	}
	l.checkDispatches(wall)
	if l.nodesAsked || l.outstanding != nil {
		return
	}
	l.escalate(wall)
	if !l.mayDecide(now) {
		l.setDeferred(l.waitsForMembers(wall))
		return
	}
	if l.fresh {
		if l.walk(wall); l.outstanding != nil || l.nodesAsked {
			return
		}
	}
	// A transition that has run out is checked: the policy must have nothing more to do.
	if !l.dirty && !l.configured && l.asked == nil && l.progress != nil && l.progress.InFlight() == 0 && l.state.StatusRevision > l.decided && !moves(l.progress) {
		l.dirty = true
	}
	if l.dirty && l.dirtyAt == 0 {
		l.dirtyAt = now
	}
	if l.dirty && l.asked == nil && free && now >= l.nextDecision() {
		l.ask(now, wall)
	}
	l.walk(wall)
}

// nextDecision is when the decision that is due may be asked for.
func (l *Leader) nextDecision() time.Duration {
	return max(l.dirtyAt+l.limits.delay, l.decidedAt+l.spins.pause(l.state))
}

// nextConfig is when a change of the configuration alone is reason enough for a decision.
func (l *Leader) nextConfig() time.Duration { return l.decidedAt + max(l.pause, l.took) }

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

// Idle reports whether nothing is under way and the last decision had nothing to do.
func (l *Leader) Idle() bool {
	return l.progress != nil && !l.dirty && !l.configured && l.asked == nil && !l.fresh && l.outstanding == nil && !l.nodesAsked && len(l.inFlight) == 0 &&
		!slices.ContainsFunc(l.state.Pending, l.awaited) && l.progress.Left() == 0 && l.state.StatusRevision <= l.decided
}

// awaited reports whether the result of an action can come. With fencing off, what a lost node was handed stays pending until it is back.
func (l *Leader) awaited(p command.Pending) bool {
	m := l.state.Node(p.Node)
	return m != nil && m.Online
}

// Left is the number of actions that the present transition has still to begin.
func (l *Leader) Left() int {
	if l.progress == nil {
		return 0
	}
	return l.progress.Left()
}

// Deadline is the wall time at which Tick matters although nothing happens; zero = never.
func (l *Leader) Deadline() time.Time { return l.recheckAt }

// WaitsUntil is the monotonic time, after that of the last Tick, until which the first decision waits for members never
// seen, the next one for more changes of the configuration or what else may happen, or a fencing that failed for its next attempt; 0 = none.
func (l *Leader) WaitsUntil() time.Duration {
	until := l.levels.raiseAt
	also := func(at time.Duration) {
		if at != 0 && (until == 0 || at < until) {
			until = at
		}
	}
	if l.configured {
		also(l.nextConfig())
	}
	also(l.fencing.next())
	also(l.shutdowns.next(l.now, l.limits.shutdown))
	if l.calmAt > l.now { // else it is looked at when what is proposed has been answered
		also(l.calmAt)
	}
	if l.dirtyAt != 0 && l.nextDecision() > l.now {
		also(l.nextDecision())
	}
	if at := l.started + l.limits.deadtime; at > l.now && l.state != nil && l.progress == nil && len(l.unseen()) > 0 {
		also(at)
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
	out := l.records
	l.records = nil
	return out
}

// unseen lists the members that have never been online nor declared down.
func (l *Leader) unseen() (names []string) {
	for _, m := range l.state.Members {
		if m.Removed || m.Online {
			continue
		}
		if st := l.state.Document.Status.Node(m.Name); st == nil || st.InCCM == "" {
			names = append(names, m.Name)
		}
	}
	return names
}

func (l *Leader) mayDecide(now time.Duration) bool {
	m := l.state.Member(l.cfg.Node)
	if m == nil || !m.Online && !l.hasLeftInOrder(m) {
		return false // the document does not know yet that this node is there
	}
	return l.progress != nil || now >= l.started+l.limits.deadtime || len(l.unseen()) == 0
}

// reportNodes proposes the difference between what membership sees and what the document says.
func (l *Leader) reportNodes(wall time.Time) {
	if l.nodesAsked || l.reported == l.state && slices.Equal(l.reportedView, l.view) {
		return
	}
	var facts []command.NodeFact
	for i := range l.view {
		v := &l.view[i]
		m := l.state.Member(v.Name)
		if m == nil {
			continue
		}
		switch {
		case v.Left && m.Incarnation != 0 && arriving(l.state, v.Name):
			// It said goodbye without the cluster, and has not stopped what came to it just then. So it counts as lost until it is fenced.
			if m.Online {
				facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLost, Incarnation: m.Incarnation})
			}
		case v.Left && m.Incarnation != 0 && (v.Incarnation == 0 || v.Incarnation == m.Incarnation):
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLeft, Incarnation: m.Incarnation})
		case v.Left:
		case v.Reachable && m.Incarnation == 0 && (v.Leaving || l.stopping[leaver{v.Name, v.Incarnation}]):
			// It has left and is about to end.
		case v.Incarnation != 0 && v.Incarnation == m.Fenced:
			// What is heard are its last words.
		case v.Reachable && v.Incarnation != 0 && (!m.Online || m.Incarnation != v.Incarnation):
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeJoined, Incarnation: v.Incarnation, Boot: v.Boot})
		case v.Reachable && v.Leaving && !l.isLeaving(v.Name):
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLeaving})
		case v.Lost && m.Online:
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLost, Incarnation: m.Incarnation})
		}
	}
	if len(facts) == 0 {
		l.reported, l.reportedView = l.state, l.view
		return
	}
	l.nodesAsked = true
	l.propose(&command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: facts}}, wall)
}

func (l *Leader) isLeaving(name string) bool {
	for i := range l.state.Document.Status.Nodes {
		st := &l.state.Document.Status.Nodes[i]
		if st.Name != name {
			continue
		}
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				if p.Name == "shutdown" && p.Value != "0" {
					return true
				}
			}
		}
	}
	return false
}

func (l *Leader) propose(e *command.Entry, wall time.Time) {
	e.Origin, e.Actor, e.Time = l.cfg.Node, "cluster", wall.UnixMilli()
	l.out = append(l.out, e)
}

// ask makes the question what to do.
func (l *Leader) ask(now time.Duration, wall time.Time) {
	if now > l.nextConfig()+maxConfigPause {
		l.futile = 0
	}
	l.dirty, l.dirtyAt, l.configured = false, 0, false
	l.spins.asked(l.state)
	l.asked = &Question{State: l.state, Node: l.cfg.Node, Now: wall}
	l.question, l.askedAt, l.since = l.asked, now, sinceAsked{}
}

// Question returns the question that was asked since the last call; nil = none.
func (l *Leader) Question() *Question {
	q := l.question
	l.question = nil
	return q
}

// Decided takes the answer to the question.
func (l *Leader) Decided(a *Answer, now time.Duration) {
	q := l.asked
	if q == nil || a.Number != q.Number {
		return
	}
	since := l.since
	l.asked, l.since = nil, sinceAsked{}
	l.decidedAt, l.took = now, now-l.askedAt
	rec := DecisionRecord{Term: l.term, Transition: max(l.transition, l.state.Transition) + 1, Index: q.State.Index, Now: q.Now, Quorate: true,
		Document: a.Document, Decision: a.Decision, Changes: a.Changes, Taken: l.state.Index}
	if a.Decision != nil {
		rec.Actions = len(a.Decision.Graph.Synapses)
	}
	switch {
	case a.Err != nil:
		rec.Err = a.Err.Error()
	case since.facts, since.config && !l.overtaken && rec.Actions > 0: // with nothing to do, the next one has time
		rec.Overtaken = true
	}
	l.overtaken = rec.Overtaken
	l.failure = rec.Err
	if (l.burst || since.config) && rec.Actions == 0 && rec.Err == "" {
		l.pause = min(2*l.pause, maxConfigPause)
	} else {
		l.pause = configPause
	}
	l.burst = false
	if l.futile++; rec.Actions > 0 || rec.Err != "" || rec.Overtaken {
		l.futile = 0
	}
	l.dirty = l.dirty || since.attributes && rec.Actions > 0
	l.records = append(l.records, rec)
	switch {
	case rec.Overtaken:
		l.dirty = true
	case a.Err != nil:
		l.decided = q.State.StatusRevision
	default:
		l.decided = q.State.StatusRevision
		l.replace(q, a, rec.Transition, since.finished)
	}
}

// replace makes the answer the present transition. What is under way and still wanted goes on; see stands.
func (l *Leader) replace(q *Question, a *Answer, number uint64, finished []command.Finished) {
	if l.progress != nil && (l.progress.Left() > 0 || len(l.inFlight) > 0 || len(finished) > 0) {
		l.tails = append(l.tails, &tail{graph: l.graph, progress: l.progress, transition: l.transition, inFlight: l.inFlight})
	}
	l.transition = number
	l.graph, l.progress, l.reasons = a.Decision.Graph, a.progress, a.reasons
	l.unfenced, l.units, l.unprobed = a.unfenced, a.units, a.unprobed
	l.due = a.due
	l.inFlight, l.fresh, l.relations = map[command.ActionID]int{}, true, relations{}
	l.colocations = relations{}
	l.recheckAt = time.Time{}
	if at := a.Decision.Graph.RecheckBy; at != 0 {
		l.recheckAt = time.Unix(max(at, q.Now.Unix()+1), 0)
	}
	if at := q.Now.Add(l.limits.recheck); l.limits.recheck > 0 && (l.recheckAt.IsZero() || at.Before(l.recheckAt)) {
		l.recheckAt = at
	}
	l.notices.decided(l.graph)
	l.stands(l.graph, finished)
	moved := l.hasLeft(finished)
	l.adopt(q.State.Pending)
	l.adopt(slices.DeleteFunc(slices.Clone(l.state.Pending), func(p command.Pending) bool { // what tails have begun since
		return slices.ContainsFunc(q.State.Pending, func(o command.Pending) bool { return o.ID == p.ID })
	}))
	// A change that came with the last result must not lose the notifications that follow it.
	l.tails = slices.DeleteFunc(l.tails, func(t *tail) bool {
		over := len(t.inFlight) == 0 && !moves(t.progress)
		l.dirty = l.dirty || over && len(t.kept) > 0 // it has ended while the question was answered
		return over
	})
	for i := range finished {
		f := &finished[i]
		action, mine := l.inFlight[f.ID]
		delete(l.inFlight, f.ID)
		if mine {
			l.progress.Confirm(action, f.Expected)
		}
		if surprises(f) {
			l.dirty, l.fresh = true, false
		}
		if l.inTransition[familyName(f.Resource)] && f.Resource != "" {
			continue
		}
		l.dirty = l.dirty || !mine || !f.Expected
		if !mine && changes(f.Task, f.IntervalMS) {
			l.fresh = false // what begins at once might rely on what has ended, or do it again
		}
	}
	if moved {
		l.dirty, l.fresh = true, false // what was decided would stop it instead of letting it move on
	}
}

// hasLeft reports whether the results have the stop at the source of a live migration: from then on the resource may migrate again.
func (l *Leader) hasLeft(finished []command.Finished) bool {
	return slices.ContainsFunc(finished, func(f command.Finished) bool {
		return f.Task == "stop" && slices.ContainsFunc(l.tails, func(t *tail) bool {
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
func (l *Leader) adopt(pending []command.Pending) {
	places := map[string][]int{} // of pending, by what an action must share with one to be the same
	for i := range pending {
		p := &pending[i]
		if p.Resource != "" && l.inTransition[familyName(p.Resource)] || notified(p) {
			continue
		}
		k := p.Task + " " + p.Resource
		places[k] = append(places[k], i)
	}
	found := map[int]command.ActionID{}
	for _, number := range l.progress.Adopt(func(a *transition.Action) bool {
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
		l.inFlight[found[number]] = number
		for _, t := range l.tails {
			delete(t.inFlight, found[number])
		}
	}
}

// Failure says why the policy could not decide, or that it takes long; "" = it decided.
func (l *Leader) Failure() string { return l.failure }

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
