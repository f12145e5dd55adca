package history

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// Results of steps.
const (
	resultOK        = "ok"
	resultFailed    = "failed"
	resultConfirmed = "confirmed"
)

// maxDetail bounds what is kept of the reason for a failure, in bytes.
const maxDetail = 400

// entry brings one observation into the record.
type entry struct {
	*Recorder
	Observation
	changed bool
	// places is made when it is first needed, since most entries need none.
	places map[string][]place
	// options is made when it is first needed, too.
	options *options.Reader
	// ended are the guests whose services have been counted as down with their launchers.
	ended []string
}

// begin opens a new incident.
func (e *entry) begin() *api.Incident {
	if n := len(e.incidents); n > 0 && e.incidents[n-1].ID == e.After.Index {
		return e.incidents[n-1]
	}
	in := &api.Incident{ID: e.After.Index, Observer: e.node, Began: e.Now, Steps: []api.IncidentStep{}}
	e.incidents = append(e.incidents, in)
	return in
}

// touch notes that the cluster has just worked on an incident.
func (e *entry) touch(in *api.Incident) {
	e.current, e.last, e.changed = in, e.Now, true
}

func (e *entry) add(in *api.Incident, step api.IncidentStep) stepRef {
	e.touch(in)
	if step.Began.Before(in.Began) {
		in.Began = step.Began
	}
	if len(in.Steps) >= maxSteps {
		in.Omitted++
		return stepRef{in, -1}
	}
	in.Steps = append(in.Steps, step)
	return stepRef{in, len(in.Steps) - 1}
}

// finish ends the step of an action and returns it. It returns nil if the step is not in the record.
func (e *entry) finish(id command.ActionID) *api.IncidentStep {
	ref, known := e.running[id]
	if !known {
		return nil
	}
	delete(e.running, id)
	e.touch(ref.incident)
	if ref.index < 0 {
		return nil
	}
	step := &ref.incident.Steps[ref.index]
	step.Ended = e.Now
	return step
}

// ofNode returns the incident in which a node is lost or being fenced, and makes one if there is none. Nodes that go
// together share one.
func (e *entry) ofNode(name string) (*api.Incident, *api.IncidentNode) {
	unsettled := func(n api.IncidentNode) bool { return n.Name == name && !n.Fenced && n.Back.IsZero() }
	in := e.newest(func(in *api.Incident) bool { return slices.ContainsFunc(in.Nodes, unsettled) })
	if in != nil {
		return in, &in.Nodes[slices.IndexFunc(in.Nodes, unsettled)]
	}
	if in = e.active(e.Now); in == nil || e.Now.Sub(in.Began) > time.Minute {
		in = e.begin()
	}
	in.Nodes = append(in.Nodes, api.IncidentNode{Name: name})
	return in, &in.Nodes[len(in.Nodes)-1]
}

// lastHeard is the last sign of life of a node, or now if none is known.
func (e *entry) lastHeard(node string) time.Time {
	if at := e.Heard(node); !at.IsZero() && at.Before(e.Now) {
		return at
	}
	return e.Now
}

// lostNodes records the nodes that have gone without leaving in order, and those that are back.
func (e *entry) lostNodes() {
	for _, event := range e.Events {
		if event.Kind != api.EventNode {
			continue
		}
		before, after := e.Before.Member(event.Node), e.After.Member(event.Node)
		switch {
		case event.State == "online":
			e.back(event.Node)
		case event.State == "offline" && before == nil:
			e.lostRemote(event.Node)
		case event.State != "offline" || before == nil || after == nil:
		case !slices.Equal(before.Lost, after.Lost):
			in, _ := e.ofNode(event.Node)
			heard := e.lastHeard(event.Node)
			if heard.Before(e.Now) && !hasStep(in, api.TaskFencing, event.Node) { // else it went because it was fenced
				e.add(in, api.IncidentStep{Task: api.TaskDetection, Node: event.Node, Began: heard, Ended: e.Now, Result: resultOK})
			}
			e.touch(in)
			e.downWithNode(in, event.Node, heard)
		}
	}
}

// lostRemote records a remote node, guest or container that is offline now, unless it has stopped in order.
func (e *entry) lostRemote(name string) {
	was, is := e.Before.Remote(name), e.After.Remote(name)
	if is == nil || is.Vacant() && is.Node.Fenced != was.Node.Incarnation {
		return
	}
	in, node := e.ofNode(name)
	node.Fenced = is.Launcher != "" && is.Vacant()
	e.touch(in)
	e.downWithNode(in, name, e.Now)
}

// stoppedGuests records the guests and containers that were lost before, and are known to be off now.
func (e *entry) stoppedGuests() {
	for was, is := range command.ChangedRemotes(e.Before, e.After) {
		if was.Vacant() || was.Launcher == "" || !is.Vacant() {
			continue
		}
		for _, in := range e.incidents {
			for i := range in.Nodes {
				if n := &in.Nodes[i]; n.Name == was.Node.Name && n.Back.IsZero() && !n.Fenced {
					n.Fenced, e.changed = true, true
				}
			}
		}
	}
}

func hasStep(in *api.Incident, task, node string) bool {
	return slices.ContainsFunc(in.Steps, func(s api.IncidentStep) bool { return s.Task == task && s.Node == node })
}

func (e *entry) back(node string) {
	for _, in := range e.incidents {
		for i := range in.Nodes {
			if n := &in.Nodes[i]; n.Name == node && n.Back.IsZero() {
				n.Back, e.changed = e.Now, true
			}
		}
	}
}

// fencings records the fencings that have ended.
func (e *entry) fencings() {
	for i := range e.After.Fencing {
		f := &e.After.Fencing[i]
		if f.Index != e.After.Index || f.Op == "on" || f.Late {
			continue
		}
		in, node := e.ofNode(f.Target)
		step := e.finish(f.ID)
		if step == nil {
			step = e.unannounced(in, f)
		}
		step.By, step.Reason = f.By, cmp.Or(f.Reason, step.Reason)
		switch {
		case !f.OK:
			step.Result, step.Detail = resultFailed, shortened(f.Detail)
		case f.Confirmed():
			step.Result, step.By = resultConfirmed, cmp.Or(f.Actor, "an administrator")
		case f.Device == "":
			step.Result, step.Detail = resultOK, f.Op
		default:
			step.Result, step.Detail = resultOK, f.Op+", device "+f.Device
		}
		if f.OK {
			node.Fenced = true
		}
	}
}

// unannounced adds the step of a fencing that the log did not dispatch: a confirmation, or that by one of two nodes.
func (e *entry) unannounced(in *api.Incident, f *command.FencingRecord) *api.IncidentStep {
	began := e.Now
	if !f.Confirmed() && f.Started > 0 && f.Started < f.Ended {
		began = e.Now.Add(-time.Duration(f.Ended-f.Started) * time.Millisecond) // early by up to a second
		if f.By == e.node && e.OwnFencing.After(began) && e.OwnFencing.Before(e.Now) {
			began = e.OwnFencing
		}
	}
	for i := range in.Steps {
		if s := &in.Steps[i]; s.Task == api.TaskDetection && s.Node == f.Target && s.Ended.After(began) {
			// A node that was still heard well after its fencing began went because of that, and was not lost before.
			if f.OK && s.Began.Sub(began) > time.Second {
				*s = api.IncidentStep{Task: api.TaskFencing, Node: f.Target, Began: began, Ended: e.Now}
				in.Began = slices.MinFunc([]time.Time{in.Began, began}, time.Time.Compare)
				e.touch(in)
				return s
			}
			if began.Before(s.Began) {
				began = s.Began
			}
			s.Ended = began
		}
	}
	ref := e.add(in, api.IncidentStep{Task: api.TaskFencing, Node: f.Target, Began: began, Ended: e.Now})
	if ref.index < 0 {
		return &api.IncidentStep{}
	}
	return &in.Steps[ref.index]
}

// results records the operations that have ended, and the failures that monitors report.
func (e *entry) results() {
	type operation struct{ node, resource, task string }
	ended := map[operation]*api.IncidentStep{}
	if len(e.running) > 0 {
		pending := pendingIDs(e.After)
		for i := range e.Before.Pending {
			if p := &e.Before.Pending[i]; !pending[p.ID] {
				ended[operation{cmp.Or(p.RunsOn, p.Node), p.Resource, p.Task}] = e.finish(p.ID)
			}
		}
	}
	for i := range e.Events {
		event := &e.Events[i]
		if event.Kind != api.EventOperation {
			continue
		}
		step := ended[operation{event.Node, event.Resource, event.Task}]
		if step != nil {
			step.Result = event.State
		}
		if event.State != resultFailed {
			e.up(event)
			continue
		}
		e.failed(event, step)
	}
}

// failed records an operation that failed. step is nil if it is not part of an incident yet.
func (e *entry) failed(event *api.Event, step *api.IncidentStep) {
	if r := e.Before.Remote(event.Resource); step == nil && r != nil && r.Launcher == "" && !r.Present() {
		return // one more attempt to connect to a node that is down
	}
	op, device := recorded(e.After, event)
	if op == nil || device && step == nil { // a fence device that fails interrupts no service
		return
	}
	why := agents.Result{Status: agents.Status(op.Status), RC: agents.ExitCode(op.RC), Reason: op.ExitReason}.Describe()
	in := e.active(e.Now)
	if step != nil {
		step.Detail = shortened(why)
	} else {
		if in == nil {
			in = e.begin()
		}
		task := admin.Task(event.Task)
		if event.Task == cib.OpMonitor && op.Interval == 0 {
			task = "probe"
		}
		took := time.Duration(max(op.ExecTime, 0)) * time.Millisecond
		e.add(in, api.IncidentStep{Task: task, Resource: event.Resource, Node: event.Node, Began: e.Now.Add(-took), Ended: e.Now,
			Result: resultFailed, Detail: shortened(why)})
	}
	if in != nil && event.Task != cib.OpNotify {
		e.down(in, event.Resource, event.Node, event.Task, e.Now)
	}
}

// dispatches records the operations and fencings that begin.
func (e *entry) dispatches() {
	if !slices.ContainsFunc(e.Events, func(event api.Event) bool { return event.Kind == api.EventAction }) {
		return
	}
	known := pendingIDs(e.Before)
	for i := range e.After.Pending {
		p := &e.After.Pending[i]
		switch {
		case known[p.ID] || p.IntervalMS > 0 || p.Task == cib.OpCancel:
		case p.IsConnection() && p.Task == cib.OpStart && p.Attributes["CRM_meta_container"] == "" && !e.After.Remote(p.Resource).Present():
			// The wait for a node that is down is no part of the recovery.
		case p.Target != "" && p.FenceOp != "" && p.FenceOp != "on":
			in, _ := e.ofNode(p.Target)
			e.running[p.ID] = e.add(in, api.IncidentStep{Task: api.TaskFencing, Node: p.Target, By: p.Node, Began: e.Now, Reason: p.Reason})
		case p.Resource != "":
			e.dispatched(p)
		}
	}
}

// dispatched records an operation if it is part of a recovery: one is under way, or its service is still down after one.
func (e *entry) dispatched(p *command.Pending) {
	in := e.active(e.Now)
	if in == nil && (p.Task == cib.OpStart || p.Task == cib.OpPromote) {
		in = e.newest(func(in *api.Incident) bool {
			return slices.ContainsFunc(in.Outages, func(o api.Outage) bool { return o.Ended.IsZero() && o.Resource == cib.WithoutInstance(p.Resource) })
		})
	}
	if in == nil {
		return
	}
	node, task := cmp.Or(p.RunsOn, p.Node), p.Task
	if task == cib.OpMonitor {
		task = "probe"
	}
	e.running[p.ID] = e.add(in, api.IncidentStep{Task: task, Resource: p.Resource, Node: node, Began: e.Now})
	if task == cib.OpStop || task == cib.OpDemote {
		e.down(in, p.Resource, node, task, e.Now)
	}
}

func pendingIDs(s *command.State) map[command.ActionID]bool {
	ids := make(map[command.ActionID]bool, len(s.Pending))
	for i := range s.Pending {
		ids[s.Pending[i].ID] = true
	}
	return ids
}

func shortened(text string) string {
	if len(text) <= maxDetail {
		return text
	}
	return strings.ToValidUTF8(text[:maxDetail], "") + "…"
}
