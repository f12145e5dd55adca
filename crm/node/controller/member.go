package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// MemberConfig is what a Member needs to know of its node.
type MemberConfig struct {
	Node        string
	Incarnation uint64
	Boot        string // of its machine; "" = not known
	// QuorumTimeout is how long the node goes on without having heard a leader before it looks after itself.
	QuorumTimeout time.Duration
	// Hears reports whether another member is heard; nil = none is.
	Hears func(*command.Member) bool
}

// Member does on its node what the log hands to it.
type Member struct {
	cfg   MemberConfig
	state *command.State

	taken     map[command.ActionID]bool // pending actions given to the executor, and some that have ended
	pending   int                       // of taken, when what had ended was dropped last
	seen      uint64                    // index of the newest pending action that was looked at
	admitted  uint64                    // process of this node that the cluster knew then
	forgotten []command.RecurringKey    // see Forgotten
	outbox    []command.Result          // results not yet seen applied, oldest first
	looked    int                       // length of the outbox when it was compared with the state last
	dropped   bool                      // see Dropped
	sent      int64                     // number of the newest result that is on its way; those in the outbox rise
	overdue   int64                     // the same when Overdue was asked last
	calls     int64

	lastLeader time.Duration // when a leader was heard last (monotonic)
	held       time.Duration // see Hold
	alone      bool          // without quorum for the quorum timeout: looking after itself
	soloLast   time.Duration // last decision of a node alone
	soloNext   time.Duration // and the next one
	soloNumber int
	soloRuns   map[command.ActionID]command.Pending
	fences     map[command.ActionID]localFencing // that this node decided on by itself, without a result
	arrivals   arrivals
	quiet      bool          // alone, and nothing ran or was left to stop when it last looked
	leftover   []string      // see Leftover
	leaving    bool          // see Leave
	keepUntil  time.Duration // see KeepFenced
	keeps      bool          // Keeps, when the question was asked
	asked      *Question     // of the node alone, without an answer; nil = none
	question   *Question     // the same, until it is taken

	solo         *soloTransition                 // nil = none is under way
	soloFailures int                             // stops and demotes in a row that have failed
	notices      sentNotifications               // without quorum
	now          time.Duration                   // of the last Tick
	peerNotices  []PeerNotice                    // to be sent
	answers      map[command.ActionID]PeerNotice // to be sent when the notifications that others have asked for end

	heldActions []command.Pending // taken, and waiting for the end of own operations
	heldFor     int               // number of own operations when these were looked at last; -1 = look again

	do     []command.Pending
	newest command.ActionID
}

// NewMember makes the member part of a node at now (monotonic).
func NewMember(cfg MemberConfig, now time.Duration) *Member {
	return &Member{cfg: cfg, taken: map[command.ActionID]bool{}, soloRuns: map[command.ActionID]command.Pending{}, fences: map[command.ActionID]localFencing{}, lastLeader: now,
		notices: sentNotifications{}, answers: map[command.ActionID]PeerNotice{}}
}

// Hold lets what runs here go on beyond the quorum timeout, while this node settles who goes on by fencing the other one of two.
func (m *Member) Hold(until time.Duration) {
	if !m.alone {
		m.held = until
	}
}

// aloneAt is when this node begins to look after itself.
func (m *Member) aloneAt() time.Duration { return max(m.lastLeader+m.cfg.QuorumTimeout, m.held) }

// LeaderHeard tells that a leader with quorum was heard at now.
func (m *Member) LeaderHeard(now time.Duration) {
	m.lastLeader = now
	if m.alone {
		clear(m.notices)
	}
	m.alone, m.quiet = false, false
}

// SetQuorumTimeout changes how long the node goes on without having heard a leader.
func (m *Member) SetQuorumTimeout(d time.Duration) { m.cfg.QuorumTimeout = d }

// Alone reports whether the node is without quorum and looks after itself.
func (m *Member) Alone() bool { return m.alone }

// Applied tells that entries were applied. fresh says that the node is caught up with a leader that it hears;
// actions handed to a node that is not are looked at again once it is.
func (m *Member) Applied(s *command.State, fresh bool) {
	changed := s != m.state
	m.state = s
	if s == nil {
		return
	}
	if len(m.outbox) > 0 && (changed || len(m.outbox) != m.looked && !m.oneMoreAwaited()) {
		m.settle()
	}
	m.looked = len(m.outbox)
	if fresh {
		m.take()
	}
	m.releaseHeld()
}

// take takes the actions for this node that were dispatched since it looked last.
func (m *Member) take() {
	s := m.state
	var own uint64
	if mem := s.Member(m.cfg.Node); mem != nil {
		own = mem.Own
		if mem.Incarnation != m.admitted {
			// A fencing that an earlier process was given is now this one's, wherever it stands in the list.
			m.admitted, m.seen = mem.Incarnation, 0
		}
	}
	first := len(s.Pending) // they are in order of dispatch
	for first > 0 && s.Pending[first-1].Index > m.seen {
		first--
	}
	var conflicts func(*command.Pending) bool
	for i := first; i < len(s.Pending); i++ {
		p := &s.Pending[i]
		m.seen = p.Index
		if p.Node != m.cfg.Node || p.Incarnation != m.cfg.Incarnation || m.taken[p.ID] {
			continue
		}
		if p.ID.Term < m.newest.Term {
			continue // decided by a leader that was deposed since
		}
		m.newest = p.ID
		m.taken[p.ID] = true
		if conflicts == nil {
			conflicts = m.conflicts()
		}
		switch {
		case conflicts(p):
			m.heldActions = append(m.heldActions, *p)
			m.heldFor = -1
		case p.Index < own && p.Task != "stonith":
			// Decided without knowing what this node has stopped by itself; with that known it is decided again.
			m.Finished(p.ID, command.Result{Status: command.StatusCancelled})
		default:
			m.do = append(m.do, *p)
		}
	}
	if len(m.taken) > 2*m.pending+64 {
		m.forget()
	}
}

// forget drops what was taken and is not pending any more.
func (m *Member) forget() {
	taken := make(map[command.ActionID]bool, m.pending)
	for i := range m.state.Pending {
		if id := m.state.Pending[i].ID; m.taken[id] {
			taken[id] = true
		}
	}
	m.taken, m.pending = taken, len(taken)
}

// oneMoreAwaited reports whether all that is new in the outbox is one result of a pending action. In the same state nothing is settled then.
func (m *Member) oneMoreAwaited() bool {
	r := &m.outbox[len(m.outbox)-1]
	if len(m.outbox) != m.looked+1 || r.Recurring != nil || r.Local != nil || m.dropped || m.state.Member(m.cfg.Node) == nil {
		return false
	}
	for i := range m.state.Pending {
		if p := &m.state.Pending[i]; p.ID == r.ID && p.Node == m.cfg.Node {
			return true
		}
	}
	return false
}

// settle drops the results that need no further sending: the state shows them, or can never take them.
func (m *Member) settle() {
	if len(m.outbox) == 0 {
		return
	}
	asked := make(map[command.ActionID]bool, len(m.taken))
	for _, list := range [...][]command.Pending{m.state.Pending, m.state.Orphans} {
		for i := range list {
			if list[i].Node == m.cfg.Node {
				asked[list[i].ID] = true
			}
		}
	}
	before := len(m.outbox)
	m.outbox = slices.DeleteFunc(m.outbox, func(r command.Result) bool { return m.settled(&r, asked) })
	m.dropped = m.dropped || len(m.outbox) < before
}

// settled reports whether a result needs no further sending. asked are the actions of this node of which a result may come.
func (m *Member) settled(r *command.Result, asked map[command.ActionID]bool) bool {
	if mem := m.state.Member(m.cfg.Node); mem == nil {
		return true
	}
	if r.Recurring != nil {
		if m.recorded(r.Recurring.Resource, r.CallID) {
			return true
		}
		if m.state.KnowsMonitor(m.cfg.Node, r.Recurring) {
			return false
		}
		m.forgotten = append(m.forgotten, *r.Recurring)
		return true
	}
	if r.Local != nil && r.Local.Task == "stonith" {
		return m.state.HasFencing(m.cfg.Node, r.ID) || m.state.Member(r.Local.Target) == nil // nothing is recorded of a removed node
	}
	if r.Local != nil {
		return m.recorded(r.Local.Resource, r.CallID)
	}
	// The success of a fencing that was given up is recorded, too, as late.
	return !asked[r.ID] && !(r.Status == command.StatusDone && r.RC == 0 && m.state.AwaitsFencing(r.ID))
}

// Dropped reports whether results have left the outbox since the last call: see Holds.
func (m *Member) Dropped() bool {
	dropped := m.dropped
	m.dropped = false
	return dropped
}

// Holds reports whether the result of an action waits in the outbox.
func (m *Member) Holds(id command.ActionID) bool {
	return slices.ContainsFunc(m.outbox, func(r command.Result) bool { return r.Recurring == nil && r.ID == id })
}

// Forgotten returns, once, the recurring monitors that go on here though the cluster does not know of them any more. They are to end: what
// it still wants it hands out anew.
func (m *Member) Forgotten() []command.RecurringKey {
	list := m.forgotten
	m.forgotten = nil
	return list
}

func (m *Member) recorded(resource string, call int64) bool {
	h := m.state.Document.Status.Node(m.cfg.Node).Resource(resource)
	return h != nil && slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool { return op.CallID >= call })
}

// newestCall is the highest number in the history of this node. It may be that of an earlier process, if the cluster
// has not let this one join yet; the results of a node alone must count as newer.
func (m *Member) newestCall() (call int64) {
	if st := m.state.Document.Status.Node(m.cfg.Node); st != nil {
		for j := range st.History {
			for k := range st.History[j].Operations {
				call = max(call, st.History[j].Operations[k].CallID)
			}
		}
	}
	return call
}

// Finished tells that an operation that Do gave out has a result. LastChange, times and codes are filled in;
// Member adds the rest.
func (m *Member) Finished(id command.ActionID, r command.Result) {
	m.calls++
	r.ID, r.Node, r.Incarnation, r.CallID = id, m.cfg.Node, m.cfg.Incarnation, m.calls
	if p, solo := m.soloRuns[id]; solo {
		m.soloFinished(&p, &r)
		if p.Task == "notify" {
			m.dropped = true // the log takes no such result, so the runner need not keep it
			return
		}
		r.Local = &p
		if m.repeatsProbe(&r) {
			m.dropped = true
			return
		}
	}
	if f, own := m.fences[id]; own {
		delete(m.fences, id)
		p := f.action
		r.Local = &p
		if notifications := f.notifications; len(notifications) > 0 {
			r.Notifications = &notifications
		}
		// Of those that failed the last one is enough: there may be many until somebody can be told.
		if r.RC != 0 {
			m.dropped = true
			m.outbox = slices.DeleteFunc(m.outbox, func(q command.Result) bool {
				return isOwnFencing(q) && q.Local.Target == p.Target && q.RC != 0
			})
		}
	}
	m.outbox = append(m.outbox, r)
}

// StoppedAlone names the resources that this node has stopped by itself, or found stopped, while the log has them as active here.
func (m *Member) StoppedAlone() (names []string) {
	for i := range m.outbox {
		r := &m.outbox[i]
		if r.Local == nil || r.Status != command.StatusDone || !(r.Local.Task == "stop" && r.RC == 0 || r.Local.Task == "monitor" && r.RC == notRunning) {
			continue
		}
		if h := m.state.Document.Status.Node(m.cfg.Node).Resource(r.Local.Resource); h != nil && h.Active() {
			names = append(names, r.Local.Resource)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// NextCall takes the numbers of two results, and returns the second. A report on a connection may be recorded as that many.
func (m *Member) NextCall() int64 {
	m.calls += 2
	return m.calls
}

// Changed tells that a recurring monitor came to a new result.
func (m *Member) Changed(key command.RecurringKey, r command.Result) {
	m.calls++
	r.Node, r.Incarnation, r.CallID, r.Recurring = m.cfg.Node, m.cfg.Incarnation, m.calls, &key
	m.outbox = append(m.outbox, r)
}

// Quiet reports whether the node is alone and runs nothing any more that it should stop. A stop that failed is for the
// others to settle: they must not be told that the node has left in order.
func (m *Member) Quiet() bool { return m.alone && m.quiet && len(m.soloRuns) == 0 }

// maxResults bounds the results of one log entry.
const maxResults = 256

// Results returns the results to propose now, nil when there are none or they are on their way.
func (m *Member) Results() []command.Result {
	list := m.unsent()
	if len(list) == 0 {
		return nil
	}
	list = slices.Clone(list[:min(len(list), maxResults)])
	m.sent = list[len(list)-1].CallID
	return list
}

// unsent are the results that are not on their way. What the node did by itself is told with all that came before it.
func (m *Member) unsent() []command.Result {
	from := len(m.outbox)
	for from > 0 && m.outbox[from-1].CallID > m.sent {
		from--
	}
	if from < len(m.outbox) && slices.ContainsFunc(m.outbox, func(r command.Result) bool { return r.Local != nil || r.Recurring != nil }) {
		from = 0
	}
	return m.outbox[from:]
}

// Unsent is how many results Results would give now, and whether there is one among them that should not wait for others.
func (m *Member) Unsent() (n int, urgent bool) {
	list := m.unsent()
	return len(list), slices.ContainsFunc(list, func(r command.Result) bool { return r.Local != nil || r.Recurring != nil || failed(&r) })
}

// failed reports whether an operation neither did what it was to do nor found out whether the resource runs.
func failed(r *command.Result) bool {
	switch agents.ExitCode(r.RC) {
	case agents.RCOK, agents.RCNotRunning, agents.RCRunningPromoted:
		return r.Status > command.StatusCancelled
	}
	return r.Status != command.StatusCancelled
}

// Resend tells that results on their way may be lost (no leader, a new leader, a time-out).
func (m *Member) Resend() { m.sent = 0 }

// Overdue reports whether there are results that were on their way already when it was asked last.
func (m *Member) Overdue() bool {
	since := m.overdue
	m.overdue = m.sent
	return len(m.outbox) > 0 && m.outbox[0].CallID <= since
}

// Outbox is the number of results not yet seen applied.
func (m *Member) Outbox() int { return len(m.outbox) }

// Do returns the operations to start now, in order, and forgets them.
func (m *Member) Do() []command.Pending {
	out := m.do
	m.do = nil
	return out
}

// soloInterval is how often a node alone looks again; after a stop or demote, for which the next one may wait, it is soloSoon.
const soloInterval, soloSoon = time.Second, 100 * time.Millisecond

// Tick lets a node without quorum look after itself: it asks the policy with quorum false
// about the newest document that it has and does the stops and demotes on itself. free says that a question can be
// answered now.
func (m *Member) Tick(now time.Duration, wall time.Time, free bool) {
	if m.state == nil || m.state.ClusterID == "" || m.cfg.QuorumTimeout <= 0 {
		return
	}
	m.now = now
	m.walkSolo(wall)
	if now < m.aloneAt() {
		return
	}
	if !m.alone {
		m.alone = true
		m.soloNext = now
		m.releaseHeld()
	}
	if !free || m.asked != nil || now < m.soloNext || len(m.soloRuns) > 0 || m.solo != nil {
		return
	}
	m.soloLast, m.soloNext, m.quiet = now, now+doubling(m.soloFailures+1, soloInterval, longestPause), false
	m.calls = max(m.calls, m.newestCall())
	m.keeps = m.Keeps(now)
	m.asked = &Question{State: m.arrivals.forget(m.onlyOwn(m.withOutbox().WithoutExpiredTickets(wall), wall), m.cfg.Node, now), Now: wall}
	m.question = m.asked
}

// Question returns the question that was asked since the last call; nil = none.
func (m *Member) Question() *Question {
	q := m.question
	m.question = nil
	return q
}

// Deadline is the monotonic time at which Tick matters.
func (m *Member) Deadline() time.Duration {
	if m.cfg.QuorumTimeout <= 0 {
		return 1<<63 - 1
	}
	if at, has := m.solo.deadline(); has {
		return max(at, m.now)
	}
	if m.alone {
		if m.asked != nil || len(m.soloRuns) > 0 || m.solo != nil {
			return 1<<63 - 1 // their answers and results come first
		}
		return m.soloNext
	}
	return m.aloneAt()
}

// Decided takes the answer to the question of a node alone. Results that came since do not matter: to stop what runs here
// is safe whatever they say, and the node looks again. When a leader is heard again, it decides.
func (m *Member) Decided(a *Answer, wall time.Time) {
	if m.asked == nil || a.Number != m.asked.Number {
		return
	}
	m.asked = nil
	if m.alone && a.Err == nil {
		m.arrivals.decided(a.Decision.Cluster, m.cfg.Node)
		m.stopOwn(a, wall)
	}
}

// Look has the node look whether a resource is active here that the cluster does not know of. The result is reported like those of a
// node without quorum.
func (m *Member) Look(resource, class, provider, typ string, wall time.Time) {
	m.runOwn(command.Pending{Node: m.cfg.Node, Task: "monitor", Key: resource + "_monitor_0", TimeoutMS: lookTimeout.Milliseconds(),
		ExpectedRC: notRunning, Resource: resource, Class: class, Provider: provider, Type: typ}, wall)
}

// notRunning is the exit code by which agents say that a resource is not active.
const notRunning = 7

// lookTimeout is that of a monitor for which no definition says one.
const lookTimeout = 20 * time.Second

// runs reports whether something may be active on the node that the cluster looks after. Where a stop failed, there is
// no more to do and still something runs.
func runs(c *model.Cluster, node string) bool {
	return slices.ContainsFunc(c.All, func(r *model.Resource) bool {
		return r.Kind == cib.Primitive && !r.FenceDevice && (r.Managed || r.Blocked || r.Failed) &&
			slices.ContainsFunc(r.Active, func(n *model.Node) bool { return n.Name == node })
	})
}

// onlyOwn is the state without what other nodes run and without fencing, if all has to stop without quorum or since the node leaves. Nobody can wait
// for the stop that an order puts before one here when it is on a node that is lost, and cannot be fenced. Nor can this node
// be fenced for a stop that failed; with fencing the policy would leave the rest to that.
func (m *Member) onlyOwn(s *command.State, wall time.Time) *command.State {
	if options.Property(s.Document, wall, "no-quorum-policy") != "stop" && !m.leaving {
		return s
	}
	n := *s
	n.Pending = slices.DeleteFunc(slices.Clone(s.Pending), func(p command.Pending) bool { return p.Node != m.cfg.Node })
	n.Claims = slices.DeleteFunc(slices.Clone(s.Claims), func(c *command.Claim) bool { return c.Node != m.cfg.Node })
	ed := cib.NewEditor(s.Document)
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		at := ed.Node(st.Name, st.ID)
		if st.Name == m.cfg.Node {
			// The others may have called it lost, and it learned that from the log: it is here all the same.
			if st.InCCM == "0" || st.CRMD == "0" {
				st := ed.State(at)
				st.InCCM, st.CRMD, st.Join, st.Expected = "1", "1", "member", "member"
			}
			if m.leaving {
				ed.SetTransient(at, "shutdown", "1")
			}
			continue
		}
		ed.Forget(at)
		st = ed.State(at)
		st.InCCM, st.CRMD, st.Join, st.Expected = "0", "0", "down", "down"
	}
	doc := *ed.Document()
	doc.Config.Properties = withoutFencing(doc.Config.Properties)
	n.Document = &doc
	return &n
}

// withoutFencing is a copy of the cluster's properties in which fencing is switched off.
func withoutFencing(sets []cib.AttributeSet) []cib.AttributeSet {
	names := append([]string{"fencing-enabled"}, cib.PropertyOption("fencing-enabled").Old...)
	out := []cib.AttributeSet{{ID: "alone", Pairs: []cib.NVPair{{ID: "alone-fencing", Name: names[0], Value: "false"}}}}
	for _, s := range sets {
		s.Pairs = slices.DeleteFunc(slices.Clone(s.Pairs), func(p cib.NVPair) bool { return slices.Contains(names, p.Name) })
		out = append(out, s)
	}
	return out
}

// withOutbox is the newest state with this node's own unreported results in it, so that a node alone does
// not stop what it has stopped.
//
// An action that was handed to this node and never begun is left out, too: it does not begin while the node is
// alone, and as one under way it would make a resource look active however often it is stopped.
func (m *Member) withOutbox() *command.State {
	state := m.state
	known := state.Member(m.cfg.Node)
	booted := known != nil && known.Boot != "" && m.cfg.Boot != "" && known.Boot != m.cfg.Boot
	idle := func(p command.Pending) bool {
		if p.Node != m.cfg.Node || m.taken[p.ID] {
			return false
		}
		// What an earlier process was handed may have begun: it counts until it was stopped here, or the machine has booted.
		return booted || p.Incarnation == m.cfg.Incarnation || slices.ContainsFunc(m.outbox, func(r command.Result) bool {
			return r.Local != nil && r.Local.Resource == p.Resource && r.Status == command.StatusDone && r.RC == r.Local.ExpectedRC
		})
	}
	if slices.ContainsFunc(state.Pending, idle) {
		s := *state
		s.Pending = slices.DeleteFunc(slices.Clone(s.Pending), idle)
		state = &s
	}
	if mem := state.Member(m.cfg.Node); mem != nil && mem.Incarnation != m.cfg.Incarnation {
		// The cluster does not know this process yet. For itself its results count all the same. Nor does the process
		// know what an earlier one was given last: the log may hold starts of which it cannot tell that they were
		// committed. So the history of this node counts for nothing, and everything is probed.
		s, doc := *state.WithNewProcess(m.cfg.Node, booted), *state.Document
		s.Members = slices.Clone(s.Members)
		s.Member(m.cfg.Node).Incarnation = m.cfg.Incarnation
		doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
		if st := doc.Status.Node(m.cfg.Node); st != nil {
			st.History = nil
		}
		s.Document = &doc
		state = &s
	}
	if len(m.outbox) == 0 {
		return state
	}
	e := command.Entry{Kind: command.KindResults, Results: m.outbox}
	data, err := e.Encode()
	if err != nil {
		return state
	}
	s, out := command.Apply(state, state.Index, state.Term, data)
	if out.Err != nil {
		return state
	}
	return s
}
