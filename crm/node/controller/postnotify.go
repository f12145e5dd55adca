package controller

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// The notifications after a start, stop, promote or demote belong to the transition that has the operation. They would be lost with its
// leader, or when it is overtaken between the operations of two instances. So the dispatch of the operation records them in the state
// (command.Notification), and each leader sends those that no transition of its own is about to send. Nothing that is related changes
// before the instances have answered. A fencing stands for operations too, and has the notifications before and after them recorded.

// notifyPrefix begins the attributes of a notification.
const notifyPrefix = "CRM_meta_notify_"

// notifyLists names the two attributes that list the instances, and their nodes, for which an operation is done.
func notifyLists(operation string) (ids, nodes string) {
	return notifyPrefix + operation + "_resource", notifyPrefix + operation + "_uname"
}

// listed reads those two attributes.
func listed(operation string, attr func(name string) string) (list []command.Instance) {
	idList, nodeList := notifyLists(operation)
	ids, nodes := strings.Fields(attr(idList)), strings.Fields(attr(nodeList))
	for i := range min(len(ids), len(nodes)) {
		list = append(list, command.Instance{ID: ids[i], Node: nodes[i]})
	}
	return list
}

// narrow has a notification tell of those instances only that match, and reports whether any is left.
func narrow(p *command.Pending, keep func(command.Instance) bool) bool {
	var ids, nodes []string
	for _, x := range listed(notifyOperation(p), func(name string) string { return p.Attributes[name] }) {
		if keep(x) {
			ids, nodes = append(ids, x.ID), append(nodes, x.Node)
		}
	}
	idList, nodeList := notifyLists(notifyOperation(p))
	p.Attributes[idList], p.Attributes[nodeList] = strings.Join(ids, " "), strings.Join(nodes, " ")
	return len(ids) > 0
}

// attributesOf gives the attributes of an action by name.
func attributesOf(a *transition.Action) func(name string) string {
	return func(name string) string {
		text, _ := a.Attr(name)
		return text
	}
}

// topic is what the notifications of one clone in one graph are about. kind is "pre" or "post".
type topic struct{ kind, operation, subject string }

func topicOf(kind, operation string, a *transition.Action) topic {
	ids, _ := notifyLists(operation)
	return topic{kind, operation, attributesOf(a)(ids)}
}

// unsentNotifications are those of a transition that have not begun. They are looked for when they are first needed.
type unsentNotifications struct {
	progress         *transition.Progress
	term, transition uint64
	topics           []topic // in the order of the graph
	actions          map[topic][]*transition.Action
}

func (u *unsentNotifications) find() {
	if u.actions != nil {
		return
	}
	u.actions = map[topic][]*transition.Action{}
	for a, state := range u.progress.All() {
		if a.Kind != transition.ResourceOp || a.Task != "notify" || state != transition.Waiting {
			continue
		}
		t := topicOf(attributesOf(a)(notifyPrefix+"type"), attributesOf(a)(notifyPrefix+"operation"), a)
		if u.actions[t] == nil {
			u.topics = append(u.topics, t)
		}
		u.actions[t] = append(u.actions[t], a)
	}
}

// of returns the notification of a topic, with its receivers, as one that is about the instances.
func (u *unsentNotifications) of(t topic, instances []command.Instance) command.Notification {
	n := u.head(t, instances)
	n.Data = map[string]string{}
	for _, a := range u.actions[t] {
		p := pendingOf(a)
		for name, value := range p.Attributes {
			if strings.HasPrefix(name, notifyPrefix) && (strings.HasSuffix(name, "_resource") || strings.HasSuffix(name, "_uname")) {
				n.Data[name] = value
				delete(p.Attributes, name)
			}
		}
		n.To = append(n.To, p)
	}
	return n
}

// head is the same without receivers.
func (u *unsentNotifications) head(t topic, instances []command.Instance) command.Notification {
	return command.Notification{Term: u.term, Transition: u.transition, Operation: t.operation, Pre: t.kind == "pre", Subject: t.subject, Of: instances}
}

// ofFencing returns the notifications of the demotes and stops that the fencing of a node stands for, in the order in which they are sent.
// Once it has succeeded, no decision knows of these instances any more.
func (u *unsentNotifications) ofFencing(target string) (list []command.Notification) {
	u.find()
	elsewhere := func(x command.Instance) bool { return x.Node != target }
	for _, stage := range command.FencingStages {
		for _, t := range u.topics {
			if t.kind+"-"+t.operation != stage {
				continue
			}
			if there := slices.DeleteFunc(listed(t.operation, attributesOf(u.actions[t][0])), elsewhere); len(there) > 0 {
				n := u.of(t, there)
				n.Fenced = target
				list = append(list, n)
			}
		}
	}
	return list
}

// owe adds the notifications to the dispatch that are to follow the action a, which is dispatched as p.
func (w *walker) owe(unsent *unsentNotifications, a *transition.Action, p *command.Pending) {
	switch {
	case w.state.Feature < command.Level4:
	case a.Fencing() && p.FenceOp != "on":
		w.dispatch.Notifications = append(w.dispatch.Notifications, unsent.ofFencing(p.Target)...)
	case changes(p.Task, p.IntervalMS) && notified(p):
		unsent.find()
		id := a.Resource.LongID
		if id == "" {
			id = a.Resource.ID
		}
		if t := topicOf("post", p.Task, a); len(unsent.actions[t]) > 0 {
			w.record(unsent, t, []command.Instance{{ID: id, Node: a.Node}})
		}
	}
}

// record adds instances to the notification of a topic. Its receivers are named only where the state does not have them yet.
func (w *walker) record(unsent *unsentNotifications, t topic, of []command.Instance) {
	n := unsent.head(t, of)
	same := func(o command.Notification) bool { return o.Same(&n) }
	if at := slices.IndexFunc(w.dispatch.Notifications, same); at >= 0 {
		w.dispatch.Notifications[at].Of = append(w.dispatch.Notifications[at].Of, of...)
		return
	}
	if !slices.ContainsFunc(w.state.Notifications, same) {
		n = unsent.of(t, of)
	}
	w.dispatch.Notifications = append(w.dispatch.Notifications, n)
}

// dueNotification is a recorded notification whose operations had all ended when a decision was made, with what that decision knows.
type dueNotification struct {
	*command.Notification
	// probes have to answer before the rest is known.
	probes []command.Pending
	// done are the instances with which the operation has had its effect, and receivers those that are active and managed.
	done      []command.Instance
	receivers map[command.Instance]bool
}

// dueNotifications finds them in the state that a decision was made on.
func dueNotifications(s *command.State, d *policy.Decision) (list []dueNotification) {
	if len(s.Notifications) == 0 {
		return nil
	}
	roles, probes := instanceRoles(d), firstProbes(s, d.Graph)
	for i := range s.Notifications {
		n := &s.Notifications[i]
		if !operationsEnded(s, n, roles) {
			continue
		}
		due := dueNotification{Notification: n, receivers: map[command.Instance]bool{}}
		for _, x := range n.Of {
			due.probes = append(due.probes, probes[command.Instance{ID: familyName(x.ID), Node: x.Node}]...)
			if role := roles.of(x); role.after(n.Operation) && (n.Fenced == "" || !role.active) {
				due.done = append(due.done, x)
			}
		}
		for _, p := range n.To {
			x := command.Instance{ID: p.Resource, Node: p.Node}
			due.probes = append(due.probes, probes[command.Instance{ID: familyName(x.ID), Node: x.Node}]...)
			due.receivers[x] = roles.of(x).active && roles.of(x).managed
		}
		list = append(list, due)
	}
	return list
}

// operationsEnded reports whether nothing that a notification tells of may still go on.
func operationsEnded(s *command.State, n *command.Notification, roles roles) bool {
	resources := map[string]bool{}
	for _, x := range n.Of {
		resources[familyName(x.ID)] = true
		if m := s.Node(x.Node); n.Fenced != "" && m != nil && !m.Online && roles.of(x).active {
			return false // the fencing has failed so far
		}
	}
	fencing := cib.IsTrue(s.Property("fencing-enabled"))
	return !slices.ContainsFunc(s.Pending, func(p command.Pending) bool {
		if p.Task == "stonith" {
			return p.Target == n.Fenced
		}
		m := s.Node(p.Node)
		// The stages of a fencing become due together, or a later one could pass an earlier one.
		matters := p.Task == n.Operation || n.Fenced != "" && (p.Task == "demote" || p.Task == "stop")
		return matters && resources[familyName(p.Resource)] && (fencing || m != nil && m.Online)
	})
}

// dueBase is where the numbers of the actions begin by which the leader sends due notifications. No graph counts so far.
const dueBase = 1 << 29

// sendDue sends the notifications that no transition is about to send, and withdraws those that nobody needs any more. It is called before
// the overtaken transitions go on, for the notifications that none of them has, and afterwards with ofTails for what they have left.
func (w *walker) sendDue(ofTails bool) {
	for i := range w.transitions.facts.due {
		due := &w.transitions.facts.due[i]
		owner := slices.IndexFunc(w.transitions.tails, func(t *run) bool { return due.Term == w.term && t.number == due.Transition })
		if ofTails != (owner >= 0) {
			continue
		}
		at := slices.IndexFunc(w.state.Notifications, func(n command.Notification) bool { return n.Same(due.Notification) })
		if at < 0 || len(w.state.Notifications[at].Of) != len(due.Of) {
			continue
		}
		to := w.state.Notifications[at].To
		if ofTails && slices.ContainsFunc(to, func(p command.Pending) bool { return w.transitions.tails[owner].kept[familyName(p.Resource)] }) {
			continue
		}
		// The next decision knows better who needs it. Those of a fencing go one after the other.
		if !w.all || due.Fenced != "" && w.awaitsEarlierStage(due) {
			w.holdFamily(to...)
			continue
		}
		if len(due.probes) > 0 {
			w.holdFamily(due.probes...)
			w.decisions.needIf(!slices.ContainsFunc(due.probes, w.transitions.probing))
			continue
		}
		for _, p := range to {
			w.sendTo(due, p)
		}
	}
}

// awaitsEarlierStage reports whether a notification of a fencing that was recorded before this one, for the same clone, has yet to reach an
// instance on a node that is online.
func (w *walker) awaitsEarlierStage(due *dueNotification) bool {
	waits := func(p command.Pending) bool {
		return w.online(p.Node) && w.family(p.Resource) == w.family(due.To[0].Resource)
	}
	for i := range w.state.Notifications {
		n := &w.state.Notifications[i]
		if n.Same(due.Notification) {
			break
		}
		if n.Fenced == due.Fenced && slices.ContainsFunc(n.To, waits) {
			return true
		}
	}
	return false
}

// probing reports whether a probe has no result yet.
func (ts *transitions) probing(p command.Pending) bool {
	return slices.ContainsFunc(ts.state.Pending, func(q command.Pending) bool { return q.Same(&p) }) ||
		ts.present.progress.Undone(func(a *transition.Action) bool { return probe(a) && a.Node == p.Node && a.Resource.ID == p.Resource })
}

// sendTo sends a due notification to one receiver.
func (w *walker) sendTo(due *dueNotification, p command.Pending) {
	d := &w.dispatch
	if w.samePending(&p) != nil || slices.ContainsFunc(d.Actions, func(q command.Pending) bool { return q.Same(&p) }) {
		return
	}
	if len(due.done) == 0 || !due.receivers[command.Instance{ID: p.Resource, Node: p.Node}] {
		d.Withdrawn = append(d.Withdrawn, p)
		return
	}
	m := w.state.Node(p.Node)
	if m == nil || !m.Online {
		return // it gets the notification if it comes back before anything else happens to the clone
	}
	full, _ := w.limits.full(w.state.Document, &p, w.state.Pending, d.Actions)
	pause := w.repeats.until(repeatKeyOf(&p), w.now)
	if full != "" || pause != 0 || !w.hasRoom() || w.transitions.tailOffers(&p) {
		w.deferrals.wake(pause)
		w.holdFamily(p)
		return
	}
	p.Attributes = maps.Clone(p.Attributes)
	maps.Copy(p.Attributes, due.Data)
	narrow(&p, func(x command.Instance) bool { return slices.Contains(due.done, x) })
	w.dispatcher.dueSent++
	p.ID, p.Incarnation = command.ActionID{Term: w.term, Transition: w.transitions.present.number, Action: dueBase + w.dispatcher.dueSent%dueBase}, m.Incarnation
	d.Actions = append(d.Actions, p)
}

// tailOffers reports whether an overtaken transition sends the notification as soon as nothing holds it back any more.
func (ts *transitions) tailOffers(p *command.Pending) bool {
	if notifyType(p) == "pre" {
		return false // only those after an operation outlast their transition
	}
	for _, t := range ts.tails {
		for a, state := range t.progress.All() {
			if state == transition.Waiting && a.Task == "notify" && a.Kind == transition.ResourceOp && sameAction(a, p) && t.progress.Ready(a.Number) {
				return true
			}
		}
	}
	return false
}

// holdFamily keeps transitions from changing what is related to the resources of these operations.
func (w *walker) holdFamily(ops ...command.Pending) {
	if w.notifying == nil {
		w.notifying = map[string][]command.Pending{}
	}
	for _, p := range ops {
		family := w.family(p.Resource)
		w.notifying[family] = append(w.notifying[family], p)
	}
}

// holdForNotifications does that for the post-notifications among operations that are under way.
func (w *walker) holdForNotifications(list []command.Pending) {
	for i := range list {
		if p := &list[i]; p.Task == "notify" && notifyType(p) == "post" && w.awaited(*p) {
			w.holdFamily(*p)
		}
	}
}

// awaitsNotifications waits for what holdFamily has noted. The operations of an action's own transition are left to its graph, and
// a post-notification waits for no other.
func (p *pass) awaitsNotifications(a *transition.Action) *verdict {
	if p.notifying == nil || a.Resource == nil || !changes(a.Task, 0) && !recurring(a) && !preNotification(a) {
		return nil
	}
	var list []command.Pending
	for _, q := range p.notifying[p.family(a.Resource.ID)] {
		if _, mine := p.inFlight[q.ID]; !mine {
			list = append(list, q)
		}
	}
	return waitFor(list...)
}

func preNotification(a *transition.Action) bool {
	return a.Task == "notify" && attributesOf(a)(notifyPrefix+"type") == "pre"
}
