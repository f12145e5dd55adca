package command

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// ConnectionReport is what a member says of its connection to a remote node. It repeats it until the state shows it. A report on a
// connection that the cluster neither waits for nor counts on changes nothing.
type ConnectionReport struct {
	Node string `cbor:"1,keyasint"`
	// Connection is the index of the entry that told the member to open it.
	Connection uint64          `cbor:"2,keyasint"`
	Event      ConnectionEvent `cbor:"3,keyasint"`
	// CallID places it among the results of the member.
	CallID int64 `cbor:"4,keyasint,omitempty"`

	// Incarnation and Boot are those of the process that has answered.
	Incarnation uint64 `cbor:"5,keyasint,omitempty"`
	Boot        string `cbor:"6,keyasint,omitempty"`

	// Reason says why the connection has failed. ReachedBy names the members that do reach the node.
	Reason    string   `cbor:"7,keyasint,omitempty"`
	ReachedBy []string `cbor:"8,keyasint,omitempty"`
}

// ConnectionEvent is what became of a connection. The numbers are written to disk: append only.
type ConnectionEvent uint8

// Events of connections.
const (
	ConnectionUp        ConnectionEvent = 1 // the node answers
	ConnectionFailed    ConnectionEvent = 2 // the member does not reach it
	ConnectionWaits     ConnectionEvent = 3 // it runs nothing and does not answer yet, and the member goes on trying
	ConnectionLeaving   ConnectionEvent = 4 // it asks to stop: move everything away
	ConnectionReachable ConnectionEvent = 5 // a member among RemoteNode.Unreached reaches it again; this needs no connection
	ConnectionReleased  ConnectionEvent = 6 // it asks to stop, and is let go as it is, since nothing manages its connection; from Level5
)

// IsConnection reports whether an operation is one of the connection to a remote node.
func (p *Pending) IsConnection() bool { return cib.IsConnectionAgent(p.Class, p.Provider, p.Type) }

// connectionReports applies what the member that has proposed the entry says of its connections.
func (n remotePart) connectionReports(e *Entry, out *Outcome) {
	if m := n.Member(e.Origin); m == nil || !m.Online {
		return
	}
	for i := range e.Connections {
		report := &e.Connections[i]
		var opening *Pending
		if at := slices.IndexFunc(n.Pending, func(p Pending) bool {
			return p.Index == report.Connection && p.Node == e.Origin && p.Resource == report.Node && p.IsConnection()
		}); at >= 0 {
			opening = &n.Pending[at]
		}
		r := n.Remote(report.Node)
		held := r.HeldBy(e.Origin, report.Connection)
		switch {
		case report.Event == ConnectionReachable && r != nil && slices.Contains(r.Unreached, e.Origin):
			n.reachedAgain(report.Node, []string{e.Origin}, out)
		case opening == nil && !held:
			continue
		case report.Event == ConnectionUp && n.admits(report):
			n.connectionUp(e, report, opening, out)
			if slices.Contains(n.Remote(report.Node).Unreached, e.Origin) {
				n.reachedAgain(report.Node, []string{e.Origin}, out)
			}
		case report.Event == ConnectionFailed && (opening != nil || !r.Absent):
			n.connectionFailed(e, report, opening, out)
		case report.Event == ConnectionWaits && r != nil && r.Vacant() && !r.Absent:
			n.editRemote(report.Node, out).Absent = true
		case report.Event == ConnectionReleased && held && n.Feature >= Level5:
			n.editRemote(report.Node, out).Left = true
		case report.Event == ConnectionLeaving && held:
			ed := cib.NewEditor(n.Document)
			ed.SetTransient(ed.Node(report.Node, report.Node), "shutdown", strconv.FormatInt(e.Time/1000, 10))
			n.Document = ed.Document()
		default:
			continue
		}
		out.DecisionNeeded = true
	}
}

// admits reports whether the process of a report may take part. One that was fenced may not, and none while a fencing is under way:
// nothing calls the device back.
func (s remotePart) admits(report *ConnectionReport) bool {
	r := s.Remote(report.Node)
	switch {
	case report.Incarnation == 0 || s.Member(report.Node) != nil:
		return false
	case r == nil:
		return len(s.Remotes) < MaxRemoteNodes && connections(&s.Document.Config)[report.Node].bundle
	}
	return r.Node.Fenced != report.Incarnation && !s.BeingFenced(report.Node)
}

// BeingFenced reports whether a fencing of a node is under way.
func (s *State) BeingFenced(node string) bool {
	return slices.ContainsFunc(s.Pending, func(p Pending) bool { return p.Fences() && p.Target == node })
}

// Fences reports whether an action switches its target off or cuts it off. An unfencing does not.
func (p *Pending) Fences() bool { return p.Task == "stonith" && p.FenceOp != "on" }

// connectionUp admits the process of a remote node, and ends the operation that has opened the connection.
//
// A migration is recorded as one step, a start on its target. So no decision finds a connection between two members, and one that
// cannot be moved stays where it is.
func (n remotePart) connectionUp(e *Entry, report *ConnectionReport, opening *Pending, out *Outcome) {
	name := report.Node
	if was := n.Remote(name); !was.Vacant() && was.Relay == "" && n.IsContainer(name) {
		// Its host has stopped meanwhile, and has lost the attributes that agents in the container keep there, such as promotion scores.
		// They set them again when they are probed.
		_ = n.history().forget(&Forget{Node: name}, out) // it fails for an unknown node only
	}
	r := n.editRemote(name, out)
	ed := cib.NewEditor(n.Document)
	switch {
	case opening != nil:
		if former := n.Member(r.Relay); former != nil && former.Name != e.Origin {
			ed.DeleteHistory(ed.Node(former.Name, NodeStateID(former.NodeID)), name)
			n.orders().dropPending(func(p *Pending) bool { return p.Node == former.Name && p.Resource == name }, out)
		}
		n.endOpening(opening, opening.Task != "monitor", out)
		started := *opening
		started.Task, started.ExpectedRC = "start", rcOK
		n.history().finish(ed, &started, &Result{CallID: report.CallID, LastChange: e.Time / 1000}, out)
		r.Launcher = opening.Attributes["CRM_meta_container"]
	case r.Absent: // it is back before its failure had any consequence, as in maintenance; a probe finds the connection
		ed.DeleteHistory(ed.Node(e.Origin, ""), name)
	}
	at := ed.Node(name, name)
	switch {
	case r.Node.Incarnation != report.Incarnation:
		n.newRemoteProcess(ed, at, r, report, out)
	case !r.Node.Online:
		// Monitors may have failed only because the tools had nobody to ask. Their results count for nothing, and they begin anew.
		for _, h := range ed.State(at).History {
			n.history().dropRecurring(ed, at, ed.History(at, h.ID, cib.ResourceHistory{ID: h.ID}))
		}
	}
	r.Relay, r.Connection, r.Absent, r.Left, r.Node.Online = e.Origin, report.Connection, false, false, true
	st := ed.State(at)
	st.InCCM, st.CRMD, st.Join, st.Expected, st.RemoteNode = "true", "online", "", "", "true"
	n.Document = ed.Document()
}

// newRemoteProcess has everything probed on a remote node whose daemon has started anew, as memberPart.nodes does for a member.
func (n remotePart) newRemoteProcess(ed *cib.Editor, at int, r *RemoteNode, report *ConnectionReport, out *Outcome) {
	rebooted := r.Node.Boot != report.Boot && r.Node.Boot != "" && report.Boot != ""
	n.history().sent(ed, at, "")
	n.orders().dropPending(func(p *Pending) bool { return p.Node == report.Node }, out)
	if rebooted {
		ed.Forget(at)
		n.dropAttributes(report.Node)
	} else {
		st := ed.State(at)
		st.History, st.HasHistory = nil, false
		ed.DeleteTransient(at, "shutdown")
	}
	n.claims().claimsOfNewProcess(report.Node, rebooted)
	r.Node.Incarnation, r.Node.Boot, r.LastCall = report.Incarnation, report.Boot, 0
}

// endOpening takes the operation that has opened a connection from the pending ones.
func (n remotePart) endOpening(opening *Pending, expected bool, out *Outcome) {
	id := opening.ID
	n.orders().dropPending(func(p *Pending) bool { return p.ID == id }, out)
	out.Finished[len(out.Finished)-1].Expected = expected
}

// connectionFailed records that a member does not reach a remote node. Decisions fence the node for a failed connection, so it is
// recorded as one only if no other member reaches it either.
func (n remotePart) connectionFailed(e *Entry, report *ConnectionReport, opening *Pending, out *Outcome) {
	name := report.Node
	if r := n.Remote(name); r != nil && r.Left && r.Launcher != "" && opening != nil && len(n.ClaimedOn(name)) > 0 {
		n.endOpening(opening, false, out) // it is tried again; a failure would restart the guest under its services
		return
	}
	result := &Result{Node: e.Origin, CallID: report.CallID, RC: rcGeneric, Status: StatusError, ExitReason: report.Reason, LastChange: e.Time / 1000}
	p := Pending{Node: e.Origin, Resource: name, Class: "ocf", Provider: "pacemaker", Type: "remote", Task: asyncMonitor}
	if opening != nil {
		p = *opening
		p.Task, p.ExpectedRC = "start", rcOK
	}
	n.orders().dropPending(func(q *Pending) bool { return q.Node == e.Origin && q.Resource == name }, out)
	ed := cib.NewEditor(n.Document)
	at := ed.Node(e.Origin, "")
	elsewhere := len(report.ReachedBy) > 0
	switch h := ed.State(at).Resource(name); {
	case elsewhere:
		n.passConnectionOn(ed, at, &p, result, out)
	case opening != nil:
		n.history().finish(ed, &p, result, out)
	case h != nil:
		n.failConnection(ed, h, &p, result, out)
	}
	n.Document = ed.Document()
	if n.Remote(name) == nil {
		return
	}
	n.reachedAgain(name, report.ReachedBy, out)
	r := n.editRemote(name, out)
	if !elsewhere {
		r.Absent, r.Node.Online = true, false
	}
	if (elsewhere || opening != nil && len(r.Node.Key) > 0 && opening.Attributes["CRM_meta_container"] == "") && !slices.Contains(r.Unreached, e.Origin) {
		r.Unreached = append(slices.Clone(r.Unreached), e.Origin)
	}
	if r.Relay == e.Origin && (elsewhere || opening != nil) {
		r.Relay, r.Node.Online = "", false
	}
}

// failConnection records the failure of an active connection under its recurring monitor, to which reconnect_interval refers.
func (n remotePart) failConnection(ed *cib.Editor, h *cib.ResourceHistory, p *Pending, result *Result, out *Outcome) {
	for _, op := range h.Operations {
		if op.Operation == "monitor" && op.Interval > 0 && expectedRC(op.TransitionKey) == rcOK && !strings.HasSuffix(op.ID, "_last_failure_0") {
			result.Recurring = &RecurringKey{Resource: p.Resource, Task: "monitor", IntervalMS: op.Interval}
			n.history().recurring(ed, result, out)
			return
		}
	}
	p.Task, p.IntervalMS = asyncMonitor, 0
	n.recordFailure(ed, ed.Node(p.Node, ""), p, result, false, out)
}

// passConnectionOn has a connection count as stopped on a member that cannot hold it, and keeps it away from there by the fail count.
func (n remotePart) passConnectionOn(ed *cib.Editor, at int, p *Pending, result *Result, out *Outcome) {
	ed.DeleteHistory(at, p.Resource)
	failure := *result
	failure.CallID--
	p.Task = "start"
	n.recordFailure(ed, at, p, &failure, true, out)
	p.Task = "stop"
	stop := entryOf(p, &Result{CallID: result.CallID, LastChange: result.LastChange})
	stop.ID = entryID(p)
	ed.Record(at, ed.History(at, p.Resource, cib.ResourceHistory{ID: p.Resource}), stop)
}

// recordFailure writes the last failure of a connection, and counts it.
func (n remotePart) recordFailure(ed *cib.Editor, at int, p *Pending, r *Result, fatal bool, out *Outcome) {
	op := entryOf(p, r)
	op.ID, op.OpDigest = p.Resource+"_last_failure_0", ""
	ed.Record(at, ed.History(at, p.Resource, cib.ResourceHistory{ID: p.Resource, Class: p.Class, Provider: p.Provider, Type: p.Type}), op)
	ed.AddFailure(at, p.Resource, p.Task, 0, fatal, r.LastChange)
	out.Failed = append(out.Failed, Failure{p.Node, p.Resource, p.Task, 0, r.RC, r.Status, r.ExitReason})
}

// connectionResult takes the result of an operation of a connection, and reports whether it belongs into the history.
func (n remotePart) connectionResult(p *Pending, r *Result, out *Outcome) bool {
	if remote := n.Remote(p.Resource); remote != nil && remote.Relay == p.Node && p.Task == "stop" && r.Status == StatusDone {
		out.disconnected = append(out.disconnected, p.Resource)
	}
	return p.Task != "migrate_to" // see connectionUp
}

// disconnect follows the stop of a connection. A node on which nothing may run has left in order. Of any other all stays known, so
// that the next decision connects to it again or has it fenced.
func (n remotePart) disconnect(name string, timeMS int64, out *Outcome) {
	r, leaving := n.editRemote(name, out), n.TransientValue(name, "shutdown").Set
	if leaving && n.IsContainer(name) && n.Claim(r.Launcher, r.Relay).Holds() {
		// The container ends with its daemon. Until its monitor has found that, services would wait for it to answer again.
		_ = n.history().fail(&Fail{Resource: r.Launcher, Node: r.Relay}, "it was stopped from outside the cluster", timeMS, out) // without a history it is probed
	}
	r.Relay, r.Node.Online = "", false
	ed := cib.NewEditor(n.Document)
	at := ed.Node(name, name)
	ed.DeleteTransient(at, "shutdown")
	if len(n.ClaimedOn(name)) == 0 && !r.Absent {
		n.history().sent(ed, at, "")
		n.orders().dropPending(func(p *Pending) bool { return p.Node == name }, out)
		ed.Forget(at)
		n.dropAttributes(name)
		r.Node.Incarnation, r.Absent, r.Left = 0, leaving, false
	} else if n.Feature >= Level5 && !n.IsContainer(name) && (leaving || !r.Absent && r.Launcher == "") {
		r.Left = true
	}
	st := ed.State(at)
	st.InCCM, st.CRMD = "false", "0"
	n.Document = ed.Document()
}

// TaskAssumeStopped is an internal action that takes the place of a probe on a remote node. It keeps the secrets of a resource from a
// node that is not to run it.
const TaskAssumeStopped = "assume_stopped"

// assumeStopped records a probe that has found nothing, unless more is known by now.
func (n remotePart) assumeStopped(ed *cib.Editor, at int, a InternalAction) {
	if n.Claim(a.Resource, a.Node).Holds() || ed.State(at).Resource(a.Resource) != nil {
		return
	}
	p := &Pending{Node: a.Node, Resource: a.Resource, Task: "monitor", ExpectedRC: rcNotRunning}
	op := entryOf(p, &Result{RC: rcNotRunning, ExitReason: "not probed: it has secrets, and is not to run here"})
	op.ID, op.OpDigest = entryID(p), ""
	ed.Record(at, ed.History(at, a.Resource, cib.ResourceHistory{ID: a.Resource, Class: a.Class, Provider: a.Provider, Type: a.Type}), op)
}
