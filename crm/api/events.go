package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Kinds of events. Clients must skip kinds that they do not know.
const (
	EventReset     = "reset"     // events were missed: read the state anew
	EventNode      = "node"      // a node came, went, was added or removed
	EventOperation = "operation" // an operation has a result
	EventAction    = "action"    // an action was handed out
	EventFencing   = "fencing"   // a fencing has ended
	EventConfig    = "config"    // the configuration was changed
	EventTicket    = "ticket"    // a ticket was granted, revoked, or put in or out of standby
	EventLink      = "link"      // a link from one node to another died, or is up again; from version 2 on
	EventClient    = "client"    // a client signed on or off; from version 2 on

	EventResource   = "resource"   // a resource has another state on a node
	EventTransition = "transition" // the cluster begins to carry out a decision
	EventMode       = "mode"       // a node went in or out of standby or maintenance
)

// EventKinds lists the kinds that a client can ask for.
var EventKinds = []string{EventNode, EventOperation, EventAction, EventFencing, EventConfig, EventTicket, EventLink, EventClient, EventResource, EventTransition, EventMode}

// Event is something that happened to the cluster. Each entry of the log has its events, in an order that is the same on all nodes.
type Event struct {
	Index    uint64 `json:"index"` // of the entry that made it happen
	Kind     string `json:"kind"`
	Node     string `json:"node,omitempty"`
	Resource string `json:"resource,omitempty"`
	Task     string `json:"task,omitempty"`
	RC       *int   `json:"rc,omitempty"` // result code of an operation
	Text     string `json:"text"`         // one line for people

	State    string `json:"state,omitempty"`    // one word for programs; each kind has its own
	Target   string `json:"target,omitempty"`   // the node that is to be fenced, or is heard on a link
	Name     string `json:"name,omitempty"`     // of the link, ticket or client
	Who      string `json:"who,omitempty"`      // the user, or the node that fenced
	Decision string `json:"decision,omitempty"` // TERM.TRANSITION, as in decisions
	Time     int64  `json:"time,omitempty"`     // seconds since 1970, where the cluster records it
}

// Fleeting says that the event is told to those who follow at that moment, and to nobody later: ask for the links and clients anew.
func (e *Event) Fleeting() bool { return e.Kind == EventLink || e.Kind == EventClient }

// Diff lists what happened between two states, in a fixed order. Unchanged parts of states share their memory, and are
// not looked at.
func Diff(before, after *command.State) []Event {
	d := &differ{index: after.Index, before: before, after: after}
	d.members(before, after)
	d.remotes(before, after)
	d.actions(before, after)
	if before.Document != nil && after.Document != nil {
		eachNewHistory(before.Document, after.Document, d.operations)
		d.tickets(before.Document, after.Document)
	}
	for _, f := range newFencings(before.Fencing, after.Fencing) {
		text, state := f.Op+" of "+f.Target, "ok"
		if f.By != "" {
			text += " by " + f.By
		}
		if !f.OK {
			text, state = text+" failed", "failed"
		} else if f.Late {
			state = "late"
		}
		if f.Detail != "" {
			text += ": " + f.Detail
		}
		d.add(Event{Kind: EventFencing, Node: f.Target, Task: f.Op, State: state, Who: f.By, Time: f.Ended / 1000, Text: text})
	}
	last := uint64(0)
	if n := len(before.Changes); n > 0 {
		last = before.Changes[n-1].Index
	}
	for _, c := range after.Changes {
		if c.Index > last {
			d.add(Event{Kind: EventConfig, Who: c.Who(), Time: c.Time / 1000,
				Text: strings.TrimSpace(fmt.Sprintf("%s changed %s %s", c.Who(), strings.Join(c.Objects, ", "), c.Message))})
		}
	}
	return d.out
}

type differ struct {
	index         uint64
	before, after *command.State
	out           []Event
}

func (d *differ) add(e Event) {
	e.Index = d.index
	d.out = append(d.out, e)
}

func (d *differ) members(before, after *command.State) {
	for i := range after.Members {
		m := &after.Members[i]
		var old *command.Member // a removed member stays in the list, beside one that has its name now
		for j := range before.Members {
			if before.Members[j].NodeID == m.NodeID {
				old = &before.Members[j]
				break
			}
		}
		text := ""
		switch {
		case old == nil:
			text = "added"
		case m.Removed && !old.Removed:
			text = "removed"
		case m.Online && !old.Online:
			text = "online"
		case !m.Online && old.Online:
			text = "offline"
		default:
			continue
		}
		d.add(Event{Kind: EventNode, Node: m.Name, State: text, Text: "node " + m.Name + " " + text})
	}
}

// remotes tells of remote nodes, guests and containers as of members. One whose connection moves stays online.
func (d *differ) remotes(before, after *command.State) {
	for was, is := range command.ChangedRemotes(before, after) {
		name := cmp.Or(is, was).Node.Name
		tell := func(happened bool, state string) {
			if happened {
				d.add(Event{Kind: EventNode, Node: name, State: state, Text: "node " + name + " " + state})
			}
		}
		tell(was == nil, "added")
		tell(is.Present() && !was.Present(), "online")
		tell(was.Present() && !is.Present(), "offline")
		tell(is == nil, "removed")
	}
}

func (d *differ) actions(before, after *command.State) {
	if same(before.Pending, after.Pending) {
		return
	}
	kept := 0 // what stays pending keeps its order, and most entries only take some away
	for i := range before.Pending {
		if kept < len(after.Pending) && before.Pending[i].ID == after.Pending[kept].ID {
			kept++
		}
	}
	if kept == len(after.Pending) {
		return
	}
	d.out = slices.Grow(d.out, len(after.Pending)-kept)
	known := make(map[command.ActionID]bool, len(before.Pending))
	for i := range before.Pending {
		known[before.Pending[i].ID] = true
	}
	for i := kept; i < len(after.Pending); i++ {
		p := &after.Pending[i]
		if known[p.ID] {
			continue
		}
		what := p.Resource
		if what == "" {
			what = p.Target
		}
		d.add(Event{Kind: EventAction, Node: p.Node, Resource: p.Resource, Task: p.Task, Target: p.Target, Decision: decisionID(p.ID.Term, p.ID.Transition), Time: p.Since,
			Text: fmt.Sprintf("%s of %s begins on %s (decision %d.%d)", p.Task, what, p.Node, p.ID.Term, p.ID.Transition)})
	}
}

// same reports whether two slices of states are one and the same; states are never changed.
func same[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// eachNewHistory calls f for each resource whose operations on a node are not those of before.
func eachNewHistory(before, after *cib.Document, f func(node string, h *cib.ResourceHistory, old []cib.HistoryOp)) {
	for i := range after.Status.Nodes {
		n := &after.Status.Nodes[i]
		var old []cib.ResourceHistory
		if i < len(before.Status.Nodes) && before.Status.Nodes[i].ID == n.ID {
			old = before.Status.Nodes[i].History
		} else if at := slices.IndexFunc(before.Status.Nodes, func(x cib.NodeState) bool { return x.ID == n.ID }); at >= 0 {
			old = before.Status.Nodes[at].History
		}
		if same(old, n.History) {
			continue
		}
		var byID map[string][]cib.HistoryOp // only where resources have changed their places
		for j := range n.History {
			h := &n.History[j]
			var ops []cib.HistoryOp
			switch {
			case byID == nil && j >= len(old):
			case byID == nil && old[j].ID == h.ID:
				ops = old[j].Operations
			default:
				if byID == nil {
					byID = make(map[string][]cib.HistoryOp, len(old))
					for k := range old {
						byID[old[k].ID] = old[k].Operations
					}
				}
				ops = byID[h.ID]
			}
			if !same(ops, h.Operations) {
				f(n.Name, h, ops)
			}
		}
	}
}

func (d *differ) operations(node string, h *cib.ResourceHistory, old []cib.HistoryOp) {
	for k := range h.Operations {
		o := &h.Operations[k]
		known := slices.ContainsFunc(old, func(x cib.HistoryOp) bool {
			return x.CallID == o.CallID && x.Operation == o.Operation && x.Interval == o.Interval && x.RC == o.RC && x.Status == o.Status && x.LastRCChange == o.LastRCChange
		})
		// A failure is recorded twice: as the last one, and as the operation itself.
		twice := slices.ContainsFunc(h.Operations[:k], func(x cib.HistoryOp) bool {
			return x.CallID == o.CallID && x.Operation == o.Operation && x.Interval == o.Interval && x.RC == o.RC
		})
		if known || twice || o.Status < 0 {
			continue
		}
		text := fmt.Sprintf("%s of %s on %s: rc=%d", o.Operation, h.ID, node, o.RC)
		if o.ExitReason != "" {
			text += " (" + o.ExitReason + ")"
		}
		rc := o.RC
		d.add(Event{Kind: EventOperation, Node: node, Resource: h.ID, Task: o.Operation, RC: &rc, Text: text,
			State: outcome(o), Decision: decisionID(command.DecidedBy(o.TransitionKey)), Time: max(o.LastRCChange, 0)})
	}
}

func (d *differ) tickets(before, after *cib.Document) {
	for i := range after.Status.Tickets {
		t := &after.Status.Tickets[i]
		var old cib.TicketState
		if at := slices.IndexFunc(before.Status.Tickets, func(x cib.TicketState) bool { return x.ID == t.ID }); at >= 0 {
			old = before.Status.Tickets[at]
		}
		if cib.IsTrue(old.Granted) == cib.IsTrue(t.Granted) && cib.IsTrue(old.Standby) == cib.IsTrue(t.Standby) {
			continue
		}
		text := "revoked"
		if cib.IsTrue(t.Granted) {
			text = "granted"
		}
		state := text
		if cib.IsTrue(t.Standby) {
			text += ", in standby"
			if state == "granted" {
				state = "standby"
			}
		}
		d.add(Event{Kind: EventTicket, Name: t.ID, State: state, Text: "ticket " + t.ID + " " + text})
	}
}

// newFencings are the records that are not in before, of which the oldest may have been dropped.
func newFencings(before, after []command.FencingRecord) []command.FencingRecord {
	switch {
	case same(before, after):
		return nil
	case len(before) == 0:
		return after
	}
	last := before[len(before)-1]
	for i := len(after) - 1; i >= 0; i-- {
		if after[i].ID == last.ID && after[i].Ended == last.Ended && after[i].Target == last.Target {
			return after[i+1:]
		}
	}
	return after
}
