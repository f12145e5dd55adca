package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// Bounds of the record.
const (
	// MaxIncidents is how many incidents a node keeps.
	MaxIncidents = 50
	// maxSteps bounds the steps of one incident: a service that fails for ever would add them without end.
	maxSteps = 2000
	// maxRows bounds the steps and outages of all incidents together, so that they fit into one message between nodes.
	maxRows = 20000
	// quiet is how long nothing must happen for an incident to be over. The next step of a recovery is dispatched
	// within milliseconds, or a few seconds if it waits for an attribute or an election.
	quiet = 5 * time.Second
)

// Observation is one entry of the log, as a node applies it.
type Observation struct {
	Now           time.Time
	Before, After *command.State
	// Events are api.Events of the two states.
	Events []api.Event
	// Heard returns the time of the last heartbeat of a node. It is zero if there was none.
	Heard func(node string) time.Time
	// OwnFencing is when this node last called a fence device to switch a node off. One of two nodes does that without
	// the log, which therefore does not tell when it began.
	OwnFencing time.Time
}

// Recorder makes incidents of the entries that a node applies. It has no clock and no lock. Nothing in the cluster
// depends on it.
type Recorder struct {
	node      string
	incidents []*api.Incident // oldest first
	// current is the incident that takes new steps while they follow each other closely; last is the time of its newest.
	current *api.Incident
	last    time.Time
	running map[command.ActionID]stepRef
}

// stepRef names a step that is under way. index is negative for a step beyond maxSteps.
type stepRef struct {
	incident *api.Incident
	index    int
}

// NewRecorder continues the record of a node after its process has started. kept is an earlier result of Incidents.
func NewRecorder(node string, kept []api.Incident) *Recorder {
	r := &Recorder{node: node, running: map[command.ActionID]stepRef{}}
	for _, in := range slices.Backward(kept) {
		in.Partial = in.Partial || in.Active || len(stillDown(&in)) > 0
		in.Active = false
		r.incidents = append(r.incidents, &in)
	}
	return r
}

// Incidents returns a copy of the record, newest first.
func (r *Recorder) Incidents(now time.Time) []api.Incident {
	list := make([]api.Incident, 0, len(r.incidents))
	for _, in := range slices.Backward(r.incidents) {
		one := *in
		one.Nodes, one.Steps, one.Outages = slices.Clone(in.Nodes), slices.Clone(in.Steps), slices.Clone(in.Outages)
		one.Active = r.underWay(in) || in == r.active(now) && len(stillDown(in)) > 0
		list = append(list, one)
	}
	return list
}

// Interrupt tells the recorder that the node misses entries, or applies them late. It reports whether the record changed.
func (r *Recorder) Interrupt() (changed bool) {
	for _, in := range r.incidents {
		if !in.Partial && (r.underWay(in) || len(stillDown(in)) > 0) {
			in.Partial, changed = true, true
		}
	}
	r.current = nil
	clear(r.running)
	return changed
}

func (r *Recorder) underWay(in *api.Incident) bool {
	for _, ref := range r.running {
		if ref.incident == in {
			return true
		}
	}
	return false
}

// active returns the incident that the cluster is working on, or nil.
func (r *Recorder) active(now time.Time) *api.Incident {
	if r.current != nil && (now.Sub(r.last) < quiet || r.underWay(r.current)) {
		return r.current
	}
	return nil
}

// newest returns the newest incident that matches and was seen without a gap, or nil.
func (r *Recorder) newest(match func(*api.Incident) bool) *api.Incident {
	for _, in := range slices.Backward(r.incidents) {
		if !in.Partial && match(in) {
			return in
		}
	}
	return nil
}

// Observe takes an entry, and reports whether the record changed.
func (r *Recorder) Observe(o Observation) bool {
	if o.Before.Document == nil || o.After.Document == nil || len(o.Events) == 0 && len(r.running) == 0 {
		return false
	}
	e := &entry{Recorder: r, Observation: o}
	e.stoppedGuests()
	e.lostNodes()
	e.fencings()
	e.results()
	e.dispatches()
	if e.changed {
		r.trim()
	}
	return e.changed
}

// trim drops the oldest incidents beyond the bounds.
func (r *Recorder) trim() {
	rows := 0
	for i, in := range slices.Backward(r.incidents) {
		rows += len(in.Steps) + len(in.Outages)
		if i < len(r.incidents)-1 && (rows > maxRows || len(r.incidents)-i > MaxIncidents) {
			r.incidents = slices.Delete(r.incidents, 0, i+1)
			return
		}
	}
}

// stillDown lists the outages of an incident that have no end.
func stillDown(in *api.Incident) []api.Outage {
	var open []api.Outage
	for _, o := range in.Outages {
		if o.Ended.IsZero() {
			open = append(open, o)
		}
	}
	return open
}

// Merge joins the records of several nodes, newest first. Of each incident it takes the best record: one without a gap,
// with most steps, by the node that heard last of a lost one. So every node gives the same answer.
func Merge(records ...[]api.Incident) []api.Incident {
	partial := func(in *api.Incident) int {
		if in.Partial {
			return 1
		}
		return 0
	}
	all := append([]api.Incident{}, slices.Concat(records...)...)
	slices.SortFunc(all, func(a, b api.Incident) int {
		return cmp.Or(cmp.Compare(b.ID, a.ID), partial(&a)-partial(&b), len(b.Steps)-len(a.Steps), b.Began.Compare(a.Began),
			cmp.Compare(a.Observer, b.Observer))
	})
	all = slices.CompactFunc(all, func(a, b api.Incident) bool { return a.ID == b.ID })
	list := make([]api.Incident, 0, min(len(all), MaxIncidents))
	for i := 0; i < len(all) && len(list) < MaxIncidents; i++ {
		if !slices.ContainsFunc(all[i+1:], func(earlier api.Incident) bool { return includes(&earlier, &all[i]) }) {
			list = append(list, all[i])
		}
	}
	return list
}

// includes reports whether a later incident is only the end of an earlier one. A node that joins during a recovery has not
// seen its beginning, and takes the next failure or fencing for a new incident. Two records of one failure are told from two failures
// by their times, which for separate incidents are at least quiet apart.
func includes(earlier, later *api.Incident) bool {
	another := func(n api.IncidentNode) bool { return !hasStep(later, api.TaskFencing, n.Name) }
	if earlier.Partial || earlier.Observer == later.Observer || slices.ContainsFunc(later.Nodes, another) {
		return false
	}
	found := false
	for _, s := range later.Steps {
		if s.Result != resultFailed && s.Task != api.TaskFencing {
			continue
		}
		found = slices.ContainsFunc(earlier.Steps, func(e api.IncidentStep) bool {
			return e.Result == s.Result && e.Task == s.Task && e.Resource == s.Resource && e.Node == s.Node && e.Ended.Sub(s.Ended).Abs() < quiet/2
		})
		if !found {
			return false
		}
	}
	return found
}
