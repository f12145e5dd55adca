package api

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/values"
	"github.com/quorate/quorate/crm/store/command"
)

// Events is what a stream tells of one entry: Diff, and what that means for transitions, resources and nodes, so that a client need not know
// the exit codes of agents or read the configuration.
func Events(before, after *command.State) []Event {
	d := &differ{index: after.Index, before: before, after: after}
	list := Diff(before, after)
	if after.Transition != before.Transition {
		if i := slices.IndexFunc(list, func(e Event) bool { return e.Kind == EventAction }); i >= 0 {
			d.add(Event{Kind: EventTransition, State: "begun", Decision: list[i].Decision, Time: list[i].Time, Text: "transition " + list[i].Decision + " begins"})
		}
	}
	d.out = append(d.out, list...)
	if before.Document == nil || after.Document == nil || before.Document == after.Document {
		return d.out
	}
	eachNewHistory(before.Document, after.Document, d.resource)
	for i := range list {
		if e := &list[i]; e.Kind == EventFencing && e.State == "ok" {
			d.fenced(e, before.Document, after.Document)
		}
	}
	d.modes(before.Document, after.Document)
	return d.out
}

func decisionID(term, transition uint64) string {
	if transition == 0 {
		return ""
	}
	return strconv.FormatUint(term, 10) + "." + strconv.FormatUint(transition, 10)
}

// monitored has the states that the exit code of a monitor tells of.
var monitored = map[agents.ExitCode]string{agents.RCOK: "started", agents.RCDegraded: "started", agents.RCNotRunning: "stopped",
	agents.RCRunningPromoted: "promoted", agents.RCDegradedPromoted: "promoted"}

// reached has the states that other operations leave behind. Those that are missing change none.
var reached = map[string]string{"start": "started", "migrate_from": "started", "demote": "started", "promote": "promoted", "stop": "stopped"}

// stateAfter is the state in which an operation leaves its resource; "" = as it was.
func stateAfter(o *cib.HistoryOp) string {
	rc, status := agents.ExitCode(o.RC), agents.Status(o.Status)
	probe := o.Operation == cib.OpMonitor && o.Interval == 0
	switch {
	case o.Status < 0 || status == agents.StatusCancelled || o.Operation == cib.OpNotify:
		return ""
	case probe && (rc == agents.RCNotInstalled || status == agents.StatusNotInstalled):
		return "stopped"
	case status != agents.StatusDone:
	case o.Operation == cib.OpMonitor:
		// A probe asks how things are, so each clear answer is right.
		if found := monitored[rc]; found != "" && (probe || found == monitored[agents.ExitCode(max(values.ExpectedRC(o), 0))]) {
			return found
		}
	case rc == agents.RCOK:
		return reached[o.Operation]
	}
	return "failed"
}

func outcome(o *cib.HistoryOp) string {
	if stateAfter(o) == "failed" {
		return "failed"
	}
	return "ok"
}

// stateBy is the state of a resource by its history on a node, with the operation that tells it.
func stateBy(ops []cib.HistoryOp) (state string, newest *cib.HistoryOp) {
	state = "stopped"
	for i := range ops {
		// Of two records of one call, the copy that is kept of a failure is the older one.
		o := &ops[i]
		if s := stateAfter(o); s != "" && (newest == nil || o.CallID > newest.CallID || o.CallID == newest.CallID && strings.HasSuffix(newest.ID, "_last_failure_0")) {
			state, newest = s, o
		}
	}
	return state, newest
}

func (d *differ) resource(node string, h *cib.ResourceHistory, old []cib.HistoryOp) {
	was, _ := stateBy(old)
	if is, by := stateBy(h.Operations); by != nil && is != was {
		d.add(Event{Kind: EventResource, Node: node, Resource: h.ID, State: is, Decision: decisionID(command.DecidedBy(by.TransitionKey)), Time: max(by.LastRCChange, 0),
			Text: h.ID + " " + is + " on " + node})
	}
}

// fenced tells of the resources that ended with their node. Unfencing ends none, and leaves the history.
func (d *differ) fenced(e *Event, before, after *cib.Document) {
	if len(statusOf(after, e.Node, 0).History) > 0 {
		return
	}
	for _, h := range statusOf(before, e.Node, 0).History {
		if was, _ := stateBy(h.Operations); was != "stopped" {
			d.add(Event{Kind: EventResource, Node: e.Node, Resource: h.ID, State: "stopped", Time: e.Time, Text: h.ID + " stopped on " + e.Node + ", which was fenced"})
		}
	}
}

// statusOf finds the status of a node, which is most likely at some place of the list. It is empty where there is none.
func statusOf(doc *cib.Document, node string, likely int) *cib.NodeState {
	list := doc.Status.Nodes
	for i := range list {
		if n := &list[(likely+i)%len(list)]; n.Name == node {
			return n
		}
	}
	return &cib.NodeState{}
}

func (d *differ) modes(before, after *cib.Document) {
	configured := !same(before.Config.Nodes, after.Config.Nodes)
	for i := range after.Config.Nodes {
		n := &after.Config.Nodes[i]
		if n.Type == "remote" && !configured {
			continue
		}
		old := &cib.Node{}
		if i < len(before.Config.Nodes) && before.Config.Nodes[i].Name == n.Name {
			old = &before.Config.Nodes[i]
		} else if found := before.Config.Node(n.Name); found != nil {
			old = found
		} else if n.Type != "remote" { // which has no entry before its first attribute
			continue
		}
		d.mode(n.Name, old.Attributes, n.Attributes, statusOf(before, n.Name, i).Attributes, statusOf(after, n.Name, i).Attributes)
	}
	for i := range after.Status.Nodes {
		st := &after.Status.Nodes[i]
		if st.RemoteNode != "true" {
			continue
		}
		had := statusOf(before, st.Name, i).Attributes
		if same(had, st.Attributes) {
			continue
		}
		if n := after.Config.Node(st.Name); n == nil {
			d.mode(st.Name, nil, nil, had, st.Attributes)
		} else if !configured {
			d.mode(st.Name, n.Attributes, n.Attributes, had, st.Attributes)
		}
	}
}

// mode tells of a node whose permanent or transient attributes have put it into another mode.
func (d *differ) mode(node string, wasPermanent, permanent, wasTransient, transient []cib.AttributeSet) {
	if same(wasPermanent, permanent) && same(wasTransient, transient) {
		return
	}
	if is := mode(d.after, node); is != mode(d.before, node) {
		d.add(Event{Kind: EventMode, Node: node, State: is, Text: "node " + node + " is in " + is + " mode"})
	}
}

func mode(s *command.State, node string) string {
	attributes := options.At(s.Document, s.Now()).Node(node)
	for _, name := range []string{"maintenance", "standby"} {
		if cib.IsTrue(attributes.Text(name)) {
			return name
		}
	}
	return "normal"
}
