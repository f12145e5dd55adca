package controller

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// walker is one walk through the transitions under way: what begins, and what does not and why.
type walker struct {
	*Leader
	wall      time.Time
	dispatch  command.Dispatch
	deferred  []Deferral
	handing   map[string]int // actions of dispatch by node
	unheard   map[string][]hearsay
	sending   []command.Pending            // see stillSending
	resources map[string]bool              // of which an action is under way; see samePending
	check     *command.StartCheck          // has admitted the actions of dispatch; nil = none was checked yet
	refused   *command.ClaimError          // is the last refusal by check that calls for an alarm if it lasts
	notifying map[string][]command.Pending // see holdFamily
	all       bool                         // what has the highest priority begins at any time, the rest only when no newer decision is due
}

// walk starts every action of the transitions that may start now.
func (l *Leader) walk(wall time.Time) {
	ts := &l.transitions
	if ts.present.progress == nil || l.dispatcher.outstanding != nil {
		return
	}
	l.deferrals.wakeAt = 0
	if !ts.fresh && ts.size+len(ts.tails)+len(l.roster.left)+len(l.deferrals.list)+len(ts.facts.due) == 0 {
		return // a cluster at rest
	}
	w := walker{Leader: l, wall: wall, handing: map[string]int{}, unheard: ts.unheard(), sending: l.lostMigrations(), all: ts.fresh || l.decisions.settled()}
	w.sendDue(false)
	w.holdForNotifications(l.state.Pending)
	w.holdForNotifications(w.dispatch.Actions)
	sent := len(w.dispatch.Actions)
	for _, t := range ts.tails {
		w.walkRun(t)
		if w.all {
			l.decisions.needIf(ts.release(t))
		}
	}
	if w.all {
		ts.fresh = false
		w.sendDue(true)
		w.holdForNotifications(w.dispatch.Actions[sent:])
		w.walkRun(&ts.present)
		l.deferrals.set(w.deferred)
	}
	w.alarmRefusal()
	l.propose(wall, l.roster.release())
	if d := &w.dispatch; len(d.Actions)+len(d.Internal)+len(d.Withdrawn) > 0 {
		l.dispatcher.outstanding = l.sendDispatch(d, wall)
	}
}

// family is the name for all that is related to a resource.
func (w *walker) family(resource string) string { return w.transitions.family(resource) }

// maxBatch bounds the actions of one log entry; more go into the next one.
const maxBatch = 512

// hasRoom reports whether the dispatch can take one more action.
func (w *walker) hasRoom() bool {
	return len(w.dispatch.Actions) < maxBatch && len(w.state.Pending)+len(w.dispatch.Actions) < command.MaxPending
}

// pass is the part of a walk that goes through one transition.
type pass struct {
	*walker
	*run
	present bool // says that the transition is the present one, and no tail
	urgent  bool // says that actions which nothing waits for are left for later
	last    bool // says that all else that can begin has begun
	undone  map[string][]command.Pending
	search  search
	scores  firstScores
	unsent  unsentNotifications

	// These belong to the action that is at the gates.
	synapse int
	op      command.Pending // see operation
}

// walkRun begins what can begin of a transition.
func (w *walker) walkRun(r *run) {
	ts := &w.transitions
	p := pass{walker: w, run: r, present: r == &ts.present, undone: w.unwantedChanges(), search: search{ts: ts, p: r.progress},
		scores: firstScores{ts: ts, progress: r.progress, transition: r.number},
		unsent: unsentNotifications{progress: r.progress, term: w.term, transition: r.number}}
	w.dispatcher.window.release(r.progress)
	known := len(w.deferred)
	exhaust := func() {
		for more := true; more; {
			w.deferred = w.deferred[:known] // what the last round defers stays deferred
			more = r.progress.Pass(p.fire) > 0
		}
	}
	// Where a transition takes several batches, probes and monitors that nothing waits for get the room that is left. A node that joins during a
	// recovery is asked for every resource, and the services that are down must not wait for that.
	if p.urgent = p.present && ts.size > maxWindow; p.urgent {
		exhaust()
		p.urgent = false
	}
	exhaust()
	p.last = true
	exhaust()
}

// fire dispatches an action if it passes all gates.
func (p *pass) fire(a *transition.Action, synapse int) transition.Outcome {
	p.synapse, p.op.Attributes = synapse, nil
	for i := range gates {
		g := &gates[i]
		if !p.present && (g.tails == passTails || g.tails == keptTails && !p.keeps(a)) {
			continue
		}
		switch v := g.check(p, a); {
		case v == nil:
		case g.tails == failTails && !p.present:
			return transition.Failed
		default:
			p.deferAt(g, a, v)
			return v.outcome
		}
	}
	op := p.operation(a)
	if probe(a) {
		p.transitions.searchedAt = p.now
	}
	p.dispatch.Actions = append(p.dispatch.Actions, *op)
	p.owe(&p.unsent, a, op)
	p.handing[op.Node]++
	if mutant.EarlyStart && a.Fencing() {
		return transition.Done
	}
	p.inFlight[op.ID] = a.Number
	return transition.InFlight
}

// keeps reports whether the transition is a tail that continues for the resource of an action.
func (p *pass) keeps(a *transition.Action) bool {
	return a.Resource != nil && p.kept[familyName(a.Resource.ID)]
}

// samePending is the first action under way that does the same as p; nil = none does.
func (w *walker) samePending(p *command.Pending) *command.Pending {
	list := w.state.Pending
	if w.resources == nil {
		w.resources = make(map[string]bool, len(list))
		for i := range list {
			w.resources[list[i].Resource] = true
		}
	}
	if p.Task != "stonith" && !w.resources[p.Resource] {
		return nil
	}
	for i := range list {
		if list[i].Same(p) {
			return &list[i]
		}
	}
	return nil
}

// changes reports whether an operation changes what a resource does; others only look or tell.
func changes(task string, intervalMS int64) bool {
	switch task {
	case "start", "stop", "promote", "demote", "migrate_to", "migrate_from", "reload", "reload-agent":
		return intervalMS == 0
	}
	return false
}

// changing lists the operations under way that hold up an action of the present transition: those that change the same resource and
// are not its own, and the notifications of an overtaken transition. One of a node that is lost holds up nothing: it ends by fencing.
func (s *situation) changing(a *transition.Action, own map[command.ActionID]int) (list []command.Pending) {
	if a.Resource == nil || a.Fencing() || !changes(a.Task, 0) && a.Task != "notify" && number(a, "CRM_meta_interval") == 0 {
		return nil
	}
	name := familyName(a.Resource.ID)
	for i := range s.state.Pending {
		p := &s.state.Pending[i]
		if p.Resource == "" || !strings.HasPrefix(p.Resource, name) || familyName(p.Resource) != name {
			continue
		}
		if _, mine := own[p.ID]; mine || !changes(p.Task, p.IntervalMS) && p.Task != "notify" {
			continue
		}
		if m := s.state.Node(p.Node); m != nil && m.Online && m.Incarnation == p.Incarnation {
			list = append(list, *p)
		}
	}
	return list
}

// unwantedChanges are the families of resources of which one is being changed in a way that the present decision does not want, with
// those operations; nil = none. The decision was made as if that resource went on as it was, and the end of the operation leads to a
// new one; until then nothing related may rely on it. What is not related goes on: a slow stop must not delay its recovery. What a start
// will bring is known to the decision.
func (w *walker) unwantedChanges() map[string][]command.Pending {
	ts := &w.transitions
	var families map[string][]command.Pending
	for _, list := range [...][]command.Pending{w.state.Pending, w.dispatch.Actions} {
		for i := range list {
			p := &list[i]
			if p.Task == "start" || !changes(p.Task, p.IntervalMS) {
				continue
			}
			if _, wanted := ts.present.inFlight[p.ID]; wanted {
				continue
			}
			if name := familyName(p.Resource); ts.inTransition[name] && !ts.arriving[name] {
				continue
			}
			if families == nil {
				families = map[string][]command.Pending{}
			}
			family := w.family(p.Resource)
			families[family] = append(families[family], *p)
		}
	}
	return families
}

// leadsTo is the operation of an action, or the one that it announces: agents already change their replication when they hear of it.
func leadsTo(a *transition.Action) string {
	if a.Task == "notify" {
		if when, _ := a.Attr("CRM_meta_notify_type"); when == "pre" {
			operation, _ := a.Attr("CRM_meta_notify_operation")
			return operation
		}
	}
	return a.Task
}

// probesOther reports whether b asks another node whether an instance of the resource that a promotes runs there: it may be the
// promoted one, from before that node's process started anew. The order of the graph has only starts wait for probes.
func probesOther(b, a *transition.Action) bool {
	return probe(b) && b.Node != a.Node && familyName(a.Resource.ID) == familyName(b.Resource.ID)
}

// buildsUp reports whether an action may rely on what runs elsewhere: all but stops, demotions and probes do.
func buildsUp(a *transition.Action) bool {
	switch a.Task {
	case "start", "promote", "migrate_to", "migrate_from":
		return true
	}
	return recurring(a)
}

// withheld reports whether the hold of a takeover forbids an action.
func withheld(s *command.State, a *transition.Action) bool {
	return s.Held() && s.Withholds(a.Task, number(a, "CRM_meta_interval"))
}

func recurring(a *transition.Action) bool {
	return a.Task == "monitor" && number(a, "CRM_meta_interval") > 0
}

// occupied lists the operations that are under way on the node or about to begin there.
func (w *walker) occupied(node string) (list []command.Pending) {
	for _, p := range slices.Concat(w.state.Pending, w.dispatch.Actions) {
		if _, target := migration(&p); p.Node == node || target == node {
			list = append(list, p)
		}
	}
	return list
}

const overtakenBase = 1 << 30

// operation returns what is dispatched for the action at the gates. It is built when it is first needed, since most actions of a large
// transition are held before that. The node of a fencing is empty if nobody can carry it out.
func (p *pass) operation(a *transition.Action) *command.Pending {
	op, ts := &p.op, &p.transitions
	if op.Attributes != nil {
		return op
	}
	*op = pendingOf(a)
	op.ID, op.Reason = command.ActionID{Term: p.term, Transition: ts.present.number, Action: a.Number}, ts.facts.reasons[a.Number]
	if !p.present {
		op.ID.Action += overtakenBase + int(p.number%1000)*100000 // above everything that the present graph can hold
	}
	if a.Fencing() {
		op.Target, op.FenceOp = a.Node, fenceOp(a)
		op.Node = p.fencer(op.Target, op.FenceOp)
	}
	if recurring(a) && ts.facts.units[familyName(op.Resource)] {
		op.Attributes[managedMeta] = "true"
	}
	if m := p.state.Node(op.Node); m != nil {
		op.Incarnation = m.Incarnation
	}
	return op
}

// pendingOf is the operation that a asks for, without who decided and who carries it out.
func pendingOf(a *transition.Action) command.Pending {
	p := command.Pending{Task: a.Task, Key: a.Key, Node: a.Node}
	p.Attributes = make(map[string]string, len(a.Attributes)+len(a.Parameters)+2)
	for x := range a.All() {
		p.Attributes[x.Name] = x.Value
	}
	for _, x := range a.Parameters {
		p.Attributes[x.Name] = x.Value
	}
	p.IntervalMS = number(a, "CRM_meta_interval")
	p.TimeoutMS = number(a, "CRM_meta_timeout")
	p.ExpectedRC = int(number(a, "CRM_meta_op_target_rc"))
	if r := a.Resource; r != nil {
		p.Resource, p.Class, p.Provider, p.Type = r.ID, r.Class, r.Provider, r.Type
	}
	return p
}

func number(a *transition.Action, name string) int64 {
	text, ok := a.Attr(name)
	if !ok {
		return 0
	}
	var v int64
	for _, c := range []byte(text) {
		if c < '0' || c > '9' || v > 1<<53 {
			return 0
		}
		v = v*10 + int64(c-'0')
	}
	return v
}
