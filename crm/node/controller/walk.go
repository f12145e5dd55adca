package controller

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// walker is one walk through the transitions under way: what begins, and what does not and why.
type walker struct {
	l         *Leader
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

// walk starts every action of the present transition that may start now.
func (l *Leader) walk(wall time.Time) {
	if l.progress == nil || l.outstanding != nil {
		return
	}
	l.calmAt = 0
	if !l.fresh && len(l.graph.Synapses)+len(l.tails)+len(l.left)+len(l.deferred)+len(l.due) == 0 {
		return // a cluster at rest
	}
	w := walker{l: l, wall: wall, handing: map[string]int{}, unheard: l.unheard(), sending: l.lostMigrations(), all: l.fresh || !l.dirty && !l.configured && l.asked == nil}
	w.sendDue(false)
	w.holdForNotifications(l.state.Pending)
	w.holdForNotifications(w.dispatch.Actions)
	sent := len(w.dispatch.Actions)
	for _, t := range l.tails {
		w.pass(t.progress, t.transition, t.inFlight, t.kept)
		if w.all {
			l.release(t)
		}
	}
	if w.all {
		l.fresh = false
		w.sendDue(true)
		w.holdForNotifications(w.dispatch.Actions[sent:])
		w.pass(l.progress, l.transition, l.inFlight, nil)
		l.setDeferred(w.deferred)
	}
	w.alarmRefusal()
	l.releaseLeft(wall)
	d := &w.dispatch
	if len(d.Actions)+len(d.Internal)+len(d.Withdrawn) == 0 {
		return
	}
	l.outstanding = l.sendDispatch(d, wall)
}

// releaseLeft records that nodes which were asked to stop run nothing any more, so that they may go.
func (l *Leader) releaseLeft(wall time.Time) {
	var facts []command.NodeFact
	for _, name := range l.left {
		if name == l.cfg.Node && l.othersLeave() {
			continue // their leave brings the next decision
		}
		if m := l.state.Member(name); m != nil && m.Incarnation != 0 {
			facts = append(facts, command.NodeFact{Name: name, Change: command.NodeLeft, Incarnation: m.Incarnation})
		}
	}
	l.left = nil
	if len(facts) == 0 || l.nodesAsked {
		return
	}
	l.nodesAsked = true
	l.propose(&command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: facts}}, wall)
}

// maxBatch bounds the actions of one log entry; more go into the next one.
const maxBatch = 512

// hasRoom reports whether the dispatch can take one more action.
func (w *walker) hasRoom() bool {
	return len(w.dispatch.Actions) < maxBatch && len(w.l.state.Pending)+len(w.dispatch.Actions) < command.MaxPending
}

// pass begins what can begin of a transition. kept are the resources for which an overtaken one goes on.
func (w *walker) pass(p *transition.Progress, number uint64, inFlight map[command.ActionID]int, kept map[string]bool) {
	l, d := w.l, &w.dispatch
	last := false // all that can begin has begun
	undone := w.undone()
	search := search{l: l, p: p}
	scores := firstScores{l: l, progress: p, transition: number}
	unsent := unsentNotifications{progress: p, term: l.term, transition: number}
	present := number == l.transition
	l.window.release(p)
	// Where a transition takes several lots, probes and monitors that nothing waits for get the room that is left. A node that joins during a
	// recovery is asked for every resource, and the services that are down must not wait for that.
	urgent := present && len(l.graph.Synapses) > maxWindow
	fire := func(a *transition.Action, synapse int) transition.Outcome {
		if urgent && a.Task == "monitor" && !p.Awaited(synapse) {
			return transition.Deferred
		}
		if a.Kind == transition.PseudoEvent {
			return transition.Done
		}
		if !w.hasRoom() {
			n := len(l.state.Pending) + len(d.Actions)
			return w.deferAction(a, WaitsForRoom, fmt.Sprintf("%d operations are under way", n), "some of them have ended")
		}
		stands := a.Resource != nil && kept[familyName(a.Resource.ID)]
		switch {
		case a.Resource == nil:
		case present && l.inTransition[familyName(a.Resource.ID)]:
			return transition.Deferred // an older transition does it
		case stands && !w.all && a.Task != "notify":
			return transition.Deferred
		case l.notices.knows(a):
			return transition.Done
		}
		if a.Kind == transition.ClusterOp && !a.Fencing() {
			if a.Task == "lrm_delete" || a.Task == "clear_failcount" && l.state.Clears(a.Node, a.Resource.ID) {
				return w.internal(a)
			}
			if a.Task == "do_shutdown" {
				// What runs on a node is known once its probes have answered, and the order of the graph has only
				// the stops of what is known. So a node may go when nothing else is to be done on it.
				if on := w.occupied(a.Node); !last || len(on) > 0 {
					return w.deferFor(a, on...)
				}
				if l.migratedSince(a.Node) {
					return w.deferAction(a, WaitsForOperation, "a live migration has brought a service to "+a.Node, "that service has left it again")
				}
				if left := l.state.ForgottenByLeave(a.Node); len(left) > 0 && !l.stopsWithAll(a.Node) {
					return w.deferAction(a, WaitsForOperation, left[0]+" would start a second time, since the cluster cannot record yet that it runs on",
						"the maintenance of "+a.Node+" ends, or the upgrade is finished")
				}
				l.left = append(l.left, a.Node)
			}
			return transition.Done
		}
		if a.Task == "delete" {
			return w.internal(a)
		}
		if l.unprobed[a.Number] && present {
			return w.assumeStopped(a)
		}
		if withheld(l.state, a) {
			return w.deferAction(a, WaitsForTakeover, "the cluster is held for a move from or to Pacemaker", "that has ended (crm migrate status)")
		}
		if to := a.Node; !a.Fencing() && l.window.room(to) <= w.handing[to] {
			if m := l.state.Node(to); m != nil && m.Online {
				return l.window.hold(to)
			}
		}
		if on := w.stillSending(a); len(on) > 0 {
			return w.deferFor(a, on...)
		}
		if present {
			if on := l.changing(a, inFlight); len(on) > 0 {
				return w.deferFor(a, on...)
			}
		}
		if present || stands {
			if on := w.awaitsNotifications(a, inFlight); len(on) > 0 {
				return w.deferFor(a, on...)
			}
			if on := search.holds(a); len(on) > 0 {
				return w.deferFor(a, on...)
			}
			if on := scores.holds(a); len(on) > 0 && !search.failed(l.family(a.Resource.ID)) {
				return w.deferFor(a, on...)
			}
		}
		if present && undone != nil && buildsUp(a) {
			ops := undone[l.family(a.Resource.ID)]
			if r := l.state.Remote(a.Node); r != nil { // it relies on the connection and the launcher, too
				ops = slices.Concat(ops, undone[l.family(a.Node)], undone[l.family(r.Launcher)])
			}
			if len(ops) > 0 {
				return w.deferFor(a, ops...)
			}
		}
		if w.reliesOnHearsay(a) || w.awaitsOrphan(a) {
			return transition.Deferred
		}
		if (leadsTo(a) == "promote" || recurring(a) && l.sentAway(a)) && p.Undone(func(b *transition.Action) bool { return probesOther(b, a) }) {
			return w.deferAction(a, WaitsForOperation, "it is not known yet whether it is active, or promoted, on another node", "the other nodes have answered")
		}
		pending, why := l.pending(a)
		if why != "" && !present {
			return transition.Failed // an overtaken transition waits for nobody to come back
		}
		switch why {
		case "":
		case WaitsForRetry:
			return w.deferUntil(a, l.fencing.after[a.Node], why, "the last fencing of "+a.Node+" has failed", "the pause until the next attempt is over")
		case WaitsForMembers:
			return w.deferUntil(a, l.comesBy(a.Node), why, a.Node+" has not been heard since "+l.cfg.Node+" was started or regained quorum, and may be booting or reconnecting", "it joins, or the time is over")
		case WaitsForFencer:
			return w.deferAction(a, why, "no node that is there can fence "+a.Node, "a node joins that can, or a fence device for it is configured")
		default:
			return w.deferAction(a, why, pending.Node+" is not there", "it joins again, or is fenced")
		}
		if !l.announces(&pending) {
			return transition.Done
		}
		pending.ID = command.ActionID{Term: l.term, Transition: l.transition, Action: a.Number}
		if !present {
			// Of an overtaken transition: numbered above everything that the present graph can hold.
			pending.ID.Action = overtakenBase + int(number%1000)*100000 + a.Number
		}
		if q := w.samePending(&pending); q != nil {
			return w.deferFor(a, *q) // the same still runs for an overtaken decision
		}
		if at := l.storms.until(a, l.now); at != 0 {
			return w.deferUntil(a, at, WaitsForCalm, "it has failed again and again on "+a.Node, endsWithPause)
		}
		if w.paused(a, repeatKeyOf(&pending)) {
			return transition.Deferred
		}
		if pause := l.fencingPause(&pending, w.wall); pause > 0 {
			return w.deferUntil(a, l.now+pause, WaitsForCalm, "nodes were fenced again and again for the same reason: "+pending.Reason, "the pause is over")
		}
		if w.limited(a, &pending) || w.claimed(a, &pending) {
			return transition.Deferred
		}
		if probe(a) {
			l.searchedAt = l.now
		}
		d.Actions = append(d.Actions, pending)
		w.owe(&unsent, a, &pending)
		w.handing[pending.Node]++
		if mutant.EarlyStart && a.Fencing() {
			return transition.Done
		}
		inFlight[pending.ID] = a.Number
		return transition.InFlight
	}
	known := len(w.deferred)
	walk := func() bool {
		w.deferred = w.deferred[:known] // what the last pass defers stays deferred
		return p.Pass(fire) > 0
	}
	for walk() {
	}
	if urgent {
		urgent = false
		for walk() {
		}
	}
	last = true
	for walk() {
	}
}

// internal adds an action to the dispatch that only changes the state.
func (w *walker) internal(a *transition.Action) transition.Outcome {
	if w.paused(a, repeatKey{task: a.Task, resource: a.Resource.ID, node: a.Node}) {
		return transition.Deferred
	}
	w.dispatch.Internal = append(w.dispatch.Internal, command.InternalAction{Task: a.Task, Resource: a.Resource.ID, Node: a.Node})
	return transition.Done
}

// samePending is the first action under way that does the same as p; nil = none does.
func (w *walker) samePending(p *command.Pending) *command.Pending {
	list := w.l.state.Pending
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

// release ends what a tail was kept for when nothing of it is under way any more: it is done, or waits for what others do. Then it is decided anew.
func (l *Leader) release(t *tail) {
	if len(t.kept) == 0 {
		return
	}
	running := map[string]bool{}
	for _, number := range t.inFlight {
		if a := t.progress.Action(number); a != nil && a.Resource != nil {
			running[l.family(a.Resource.ID)] = true
		}
	}
	before := len(t.kept)
	for name := range t.kept {
		if !running[l.family(name)] {
			delete(t.kept, name) // and the present transition leaves it alone until then
		}
	}
	if len(t.kept) < before {
		l.dirty = true
		t.onlyKept()
	}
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
func (l *Leader) changing(a *transition.Action, own map[command.ActionID]int) (list []command.Pending) {
	if a.Resource == nil || a.Fencing() || !changes(a.Task, 0) && a.Task != "notify" && number(a, "CRM_meta_interval") == 0 {
		return nil
	}
	name := familyName(a.Resource.ID)
	for i := range l.state.Pending {
		p := &l.state.Pending[i]
		if p.Resource == "" || !strings.HasPrefix(p.Resource, name) || familyName(p.Resource) != name {
			continue
		}
		if _, mine := own[p.ID]; mine || !changes(p.Task, p.IntervalMS) && p.Task != "notify" {
			continue
		}
		if m := l.state.Node(p.Node); m != nil && m.Online && m.Incarnation == p.Incarnation {
			list = append(list, *p)
		}
	}
	return list
}

// undone are the families of resources of which one is being changed in a way that the present decision does not want, with
// those operations; nil = none. The decision was made as if that resource went on as it was, and the end of the operation leads to a
// new one; until then nothing related may rely on it. What is not related goes on: a slow stop must not delay its recovery. What a start
// will bring is known to the decision.
func (w *walker) undone() map[string][]command.Pending {
	l := w.l
	var families map[string][]command.Pending
	for _, list := range [...][]command.Pending{l.state.Pending, w.dispatch.Actions} {
		for i := range list {
			p := &list[i]
			if p.Task == "start" || !changes(p.Task, p.IntervalMS) {
				continue
			}
			if _, wanted := l.inFlight[p.ID]; wanted {
				continue
			}
			if name := familyName(p.Resource); l.inTransition[name] && !l.arriving[name] {
				continue
			}
			if families == nil {
				families = map[string][]command.Pending{}
			}
			family := l.family(p.Resource)
			families[family] = append(families[family], *p)
		}
	}
	return families
}

// family is the name for all that is related to a resource; see relations.
func (l *Leader) family(resource string) string {
	if l.relations.joined == nil {
		l.relations = relate(&l.state.Document.Config)
	}
	return l.relations.family(resource)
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
	if !probe(b) || b.Node == a.Node {
		return false
	}
	of := func(x *transition.Action) string { name, _, _ := strings.Cut(x.Resource.ID, ":"); return name }
	return of(a) == of(b)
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
	for _, p := range slices.Concat(w.l.state.Pending, w.dispatch.Actions) {
		if _, target := migration(&p); p.Node == node || target == node {
			list = append(list, p)
		}
	}
	return list
}

const overtakenBase = 1 << 30

// pending builds the pending action for a. When nobody can carry it out now, why is the reason.
func (l *Leader) pending(a *transition.Action) (p command.Pending, why string) {
	p = pendingOf(a)
	if a.Fencing() {
		p.Target, p.FenceOp = a.Node, fenceOp(a)
		if p.FenceOp != "on" && l.comesBy(p.Target) != 0 {
			return p, WaitsForMembers
		}
		if l.fencing.waits(p.Target) {
			return p, WaitsForRetry
		}
		if p.Node = l.fencer(p.Target, p.FenceOp); p.Node == "" {
			return p, WaitsForFencer
		}
	}
	if recurring(a) && l.units[familyName(p.Resource)] {
		p.Attributes[managedMeta] = "true"
	}
	p.Reason = l.reasons[a.Number]
	m := l.state.Node(p.Node)
	if m == nil || !m.Online {
		return p, WaitsForNode
	}
	p.Incarnation = m.Incarnation
	return p, ""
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
