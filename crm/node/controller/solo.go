package controller

import (
	"maps"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// soloTransition is what a node without quorum carries out of its own decision: the stops, demotes and probes on itself, and the
// notifications of them. It goes on with each result, so that a slow stop delays only what is ordered after it.
type soloTransition struct {
	progress *transition.Progress
	inFlight map[command.ActionID]int // numbers in the graph
	moved    bool                     // an operation has ended since the last walk

	kept     map[int]*transition.Action         // stops and demotes that are left out; see Member.Keeps
	answerBy map[command.ActionID]time.Duration // of those in flight that other members were asked for; monotonic
	relayed  map[repeatKey]bool                 // notifications that they were sent
	preStop  map[string]command.Pending         // by resource, for the notification that others get after its stop
}

// end takes the end of an operation. A notification is confirmed when all instances have had it.
func (t *soloTransition) end(id command.ActionID, ok bool) {
	number, mine := t.inFlight[id]
	if !mine {
		return
	}
	delete(t.inFlight, id)
	delete(t.answerBy, id)
	for _, other := range t.inFlight {
		if other == number {
			return
		}
	}
	t.progress.Confirm(number, ok)
	t.moved = true
}

// keptRunning are the stops and demotes of a decision that a node leaves out while it keeps its services, by number.
func keptRunning(a *Answer) map[int]*transition.Action {
	wanted, kept := stopsForQuorum(a), map[int]*transition.Action{}
	for x := range a.progress.All() {
		if (x.Task == cib.OpStop || x.Task == cib.OpDemote) && !wanted[x.Number] {
			kept[x.Number] = x
		}
	}
	return kept
}

// leavesOut reports whether the operation of an instance is among those.
func (t *soloTransition) leavesOut(operation string, x command.Instance) bool {
	for _, a := range t.kept {
		if a.Task == operation && a.Resource != nil && a.Node == x.Node && familyName(a.Resource.ID) == familyName(x.ID) {
			return true
		}
	}
	return false
}

// deadline is when the transition has something to do; false = only after a result.
func (t *soloTransition) deadline() (at time.Duration, has bool) {
	if t == nil || t.moved {
		return 0, t != nil
	}
	for _, by := range t.answerBy {
		if !has || by < at {
			at, has = by, true
		}
	}
	return at, has
}

// stopOwn begins with the decision of a node that is alone.
func (m *Member) stopOwn(a *Answer, wall time.Time) {
	before := m.soloNumber
	m.notices.decided(a.Decision.Graph)
	m.solo = &soloTransition{progress: a.progress, inFlight: map[command.ActionID]int{}, moved: true,
		answerBy: map[command.ActionID]time.Duration{}, relayed: map[repeatKey]bool{}, preStop: map[string]command.Pending{}}
	if m.keeps {
		m.solo.kept = keptRunning(a)
	}
	m.walkSolo(wall)
	// A held node stops nothing, so it does not stay for a resource that has failed under the other manager.
	m.quiet = m.soloNumber == before && (m.state.Held() || !runs(a.Decision.Cluster, m.cfg.Node))
	if m.quiet {
		m.leftover = m.findLeftover(a)
	}
}

// walkSolo begins what can begin. Once a leader is heard again, that is only the notifications after what was done.
func (m *Member) walkSolo(wall time.Time) {
	t := m.solo
	if t == nil {
		return
	}
	for id, by := range t.answerBy {
		if m.now >= by {
			t.end(id, true)
		}
	}
	if !t.moved {
		return
	}
	t.moved = false
	if !m.alone {
		t.progress.Abort()
	}
	fire := func(a *transition.Action, _ int) transition.Outcome { return m.fireSolo(a, wall) }
	for t.progress.Pass(fire) > 0 {
	}
	if len(t.inFlight) == 0 {
		m.solo = nil
	}
}

func (m *Member) fireSolo(a *transition.Action, wall time.Time) transition.Outcome {
	here := a.Node == m.cfg.Node && a.Router == ""
	// A probe is no change: after a restart of the process it tells what is there to be stopped.
	ends := a.Task == cib.OpStop || a.Task == cib.OpDemote || probe(a)
	switch {
	case m.solo.kept[a.Number] != nil:
		return transition.Deferred
	case a.Kind == transition.PseudoEvent, a.Fencing():
		return transition.Done
	case a.Kind != transition.ResourceOp, withheld(m.state, a):
		return transition.Deferred
	case a.Task == cib.OpNotify:
		return m.notifySolo(a, wall)
	case ends && here:
		m.solo.inFlight[m.runOwn(pendingOf(a), wall)] = a.Number
		return transition.InFlight
	case ends && a.Node != m.cfg.Node:
		return transition.Done // nobody here can wait for other nodes: what runs here must end in time
	case a.Task == cib.OpCancel && a.Node == m.cfg.Node:
		return transition.Done // a stop ends the monitors as well
	}
	return transition.Deferred
}

// notifySolo notifies an instance of what this node does. Of what the decision wants from other nodes it cannot know whether it happens.
func (m *Member) notifySolo(a *transition.Action, wall time.Time) transition.Outcome {
	t, p := m.solo, pendingOf(a)
	operation := notifyOperation(&p)
	if a.Node != m.cfg.Node || a.Router != "" || operation != cib.OpStop && operation != cib.OpDemote {
		return transition.Done
	}
	if !narrow(&p, func(x command.Instance) bool { return x.Node == m.cfg.Node && !t.leavesOut(operation, x) }) {
		return transition.Done
	}
	if operation == cib.OpStop {
		t.preStop[p.Resource] = p
	}
	if m.notices.sent(&p) {
		return transition.Done
	}
	t.inFlight[m.runOwn(p, wall)] = a.Number
	asked := m.notifyPeers(&p)
	if m.held > m.lastLeader+m.cfg.QuorumTimeout {
		return transition.InFlight // one of two voters has used its time up while it tried to fence the other
	}
	for _, id := range asked {
		t.inFlight[id], t.answerBy[id] = a.Number, m.now+peerAcceptWait
	}
	return transition.InFlight
}

// runOwn hands an operation to the executor that the log does not know of.
func (m *Member) runOwn(p command.Pending, wall time.Time) command.ActionID {
	m.soloNumber++
	p.ID, p.Incarnation, p.Since = command.ActionID{Action: m.soloNumber}, m.cfg.Incarnation, wall.Unix()
	m.soloRuns[p.ID] = p
	m.do = append(m.do, p)
	return p.ID
}

// soloFinished takes the result of an operation that this node has decided on by itself.
func (m *Member) soloFinished(p *command.Pending, r *command.Result) {
	delete(m.soloRuns, p.ID)
	// What an agent makes of a notification is its own matter.
	ok := p.Task == cib.OpNotify || r.Status == command.StatusDone && r.RC == p.ExpectedRC
	m.notices.finished(&command.Finished{Pending: *p, Expected: ok})
	switch {
	case !changes(p.Task, p.IntervalMS):
	case ok:
		m.soloNext, m.soloFailures = m.soloLast+soloSoon, 0
	default:
		m.soloFailures++
	}
	if answer, asked := m.answers[p.ID]; asked {
		delete(m.answers, p.ID)
		m.peerNotices = append(m.peerNotices, answer)
	}
	if m.solo == nil {
		return
	}
	m.solo.end(p.ID, ok)
	if post, notified := m.solo.preStop[p.Resource]; notified && p.Task == cib.OpStop && ok {
		// The graph has no notification after a stop, since no instance is left here to get it. Nothing waits for the answers.
		post.Attributes = maps.Clone(post.Attributes)
		post.Attributes[notifyPrefix+"type"], post.Attributes[notifyPrefix+"key_type"] = "post", "post"
		post.Attributes[notifyPrefix+"key_operation"] = "stopped"
		m.notifyPeers(&post)
	}
}
