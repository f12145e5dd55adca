package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// A service is a primitive, any instance of a clone, or the promoted role of a clone. So the loss of one replica of
// several is no outage.

// place is an instance that was active before the entry, and is not known to have ended in it.
type place struct {
	node, instance string
	promoted       bool
	// gone says that its node is offline, or that it fails or is being stopped; demoted that it is being demoted.
	gone, demoted bool
}

// placesOf returns where a resource was active before the entry.
func (e *entry) placesOf(resource string) []place {
	if e.places != nil {
		return e.places[resource]
	}
	e.places = map[string][]place{}
	for i := range e.Before.Document.Status.Nodes {
		n := &e.Before.Document.Status.Nodes[i]
		m, remote := e.After.Member(n.Name), e.After.Remote(n.Name)
		gone := m != nil && !m.Online || remote != nil && !remote.Present()
		for j := range n.History {
			if h := &n.History[j]; h.Class != agents.ClassFence && h.Active() {
				p := place{node: n.Name, instance: h.ID, promoted: promoted(h), gone: gone}
				e.places[cib.WithoutInstance(h.ID)] = append(e.places[cib.WithoutInstance(h.ID)], p)
			}
		}
	}
	for i := range e.Before.Pending {
		if p := &e.Before.Pending[i]; p.Task == cib.OpStop || p.Task == cib.OpDemote {
			e.end(p.Resource, cmp.Or(p.RunsOn, p.Node), p.Task)
		}
	}
	return e.places[resource]
}

// end notes that an instance stops, fails or is demoted, and returns what it was until then.
func (e *entry) end(instance, node, task string) (was place, active bool) {
	list := e.placesOf(cib.WithoutInstance(instance))
	at := slices.IndexFunc(list, func(p place) bool { return p.node == node && p.instance == instance })
	if at < 0 {
		return place{}, false
	}
	was = list[at]
	list[at].demoted = true
	list[at].gone = was.gone || task != cib.OpDemote
	return was, true
}

func promoted(h *cib.ResourceHistory) bool {
	state := false
	byCall := func(a, b cib.HistoryOp) int { return cmp.Compare(a.CallID, b.CallID) }
	for _, op := range slices.SortedFunc(slices.Values(h.Operations), byCall) {
		if op.Operation != cib.OpNotify && op.Status >= 0 {
			state = op.Operation == cib.OpPromote || promotedCode(op.RC)
		}
	}
	return state
}

func promotedCode(rc int) bool {
	return agents.ExitCode(rc) == agents.RCRunningPromoted || agents.ExitCode(rc) == agents.RCDegradedPromoted
}

// unwanted reports whether a resource is to be stopped by its target-role.
func (e *entry) unwanted(id string) bool {
	if e.options == nil {
		e.options = options.At(e.After.Document, e.Now)
	}
	return e.options.Stopped(id)
}

// down begins the outages that follow when an instance fails in a task, or is given a stop or a demote.
func (e *entry) down(in *api.Incident, instance, node, task string, at time.Time) {
	if e.After.Remote(instance) != nil { // a connection is no service
		return
	}
	was, active := e.end(instance, node, task)
	if !active && task != cib.OpStart || task == cib.OpStop && e.unwanted(cib.WithoutInstance(instance)) {
		return
	}
	others := e.placesOf(cib.WithoutInstance(instance))
	if was.promoted && !slices.ContainsFunc(others, func(p place) bool { return p.promoted && !p.gone && !p.demoted }) {
		e.outage(in, api.Outage{Resource: cib.WithoutInstance(instance), Promoted: true, From: node, Began: at})
	}
	if task != cib.OpDemote && !slices.ContainsFunc(others, func(p place) bool { return !p.gone }) && !isDevice(e.After, node, instance) {
		e.outage(in, api.Outage{Resource: cib.WithoutInstance(instance), From: node, Began: at})
		e.downWithLauncher(in, instance, at)
	}
}

// downWithLauncher begins the outages of what runs in the guest or container of a resource.
func (e *entry) downWithLauncher(in *api.Incident, launcher string, at time.Time) {
	for _, r := range e.Before.Remotes {
		if r.Launcher == launcher && r.Present() && !slices.Contains(e.ended, r.Node.Name) {
			e.ended = append(e.ended, r.Node.Name)
			e.downWithNode(in, r.Node.Name, at)
		}
	}
}

// downWithNode begins the outages of what a lost node ran.
func (e *entry) downWithNode(in *api.Incident, node string, at time.Time) {
	e.placesOf("")
	for _, resource := range slices.Sorted(maps.Keys(e.places)) {
		for _, p := range e.places[resource] {
			if p.node == node {
				e.down(in, p.instance, node, cib.OpStop, at)
			}
		}
	}
}

func (e *entry) outage(in *api.Incident, o api.Outage) {
	open := func(x api.Outage) bool {
		return x.Ended.IsZero() && x.Resource == o.Resource && x.Promoted == o.Promoted
	}
	if len(in.Outages) >= maxRows/2 || slices.ContainsFunc(in.Outages, open) {
		return
	}
	if o.Began.Before(in.Began) {
		in.Began = o.Began
	}
	in.Outages = append(in.Outages, o)
}

// up ends the outages of a service for which an operation has succeeded.
func (e *entry) up(event *api.Event) {
	if event.RC == nil {
		return
	}
	rc := agents.ExitCode(*event.RC)
	isPromoted := event.Task == cib.OpPromote || event.Task == cib.OpMonitor && promotedCode(*event.RC)
	found := event.Task == cib.OpMonitor && (rc == agents.RCOK || rc == agents.RCDegraded)
	if !isPromoted && !found && event.Task != cib.OpStart && event.Task != cib.OpMigrateFrom {
		return
	}
	// A monitor that reports just before a stop or a demote says nothing about the time after it.
	ending := func(p command.Pending) bool {
		return p.Resource == event.Resource && (p.Task == cib.OpStop || p.Task == cib.OpDemote) && cmp.Or(p.RunsOn, p.Node) == event.Node
	}
	for _, in := range e.incidents {
		for i := range in.Outages {
			o := &in.Outages[i]
			if in.Partial || !o.Ended.IsZero() || o.Resource != cib.WithoutInstance(event.Resource) || o.Promoted && !isPromoted {
				continue
			}
			if !slices.ContainsFunc(e.After.Pending, ending) {
				o.Ended, o.To, e.changed = e.Now, event.Node, true
			}
		}
	}
}

func historyOf(s *command.State, node, instance string) *cib.ResourceHistory {
	if n := s.Document.Status.Node(node); n != nil {
		if at := slices.IndexFunc(n.History, func(h cib.ResourceHistory) bool { return h.ID == instance }); at >= 0 {
			return &n.History[at]
		}
	}
	return &cib.ResourceHistory{}
}

func isDevice(s *command.State, node, instance string) bool {
	return historyOf(s, node, instance).Class == agents.ClassFence
}

// recorded finds the operation of an event in the status, and says whether it is one of a fence device.
func recorded(s *command.State, event *api.Event) (op *cib.HistoryOp, device bool) {
	h := historyOf(s, event.Node, event.Resource)
	for i := range h.Operations {
		x := &h.Operations[i]
		if x.Operation == event.Task && event.RC != nil && x.RC == *event.RC && (op == nil || x.CallID > op.CallID) {
			op = x
		}
	}
	return op, h.Class == agents.ClassFence
}
