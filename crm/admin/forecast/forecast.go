// Package forecast works out, along the action graphs of the decisions that would follow, which services are down for
// how long. Plans, drills and the page all use it. The package is pure.
//
// An outage lasts from the beginning of a stop or a demotion to the end of the start or promotion that makes up for it,
// with all that this has to wait for. The time for which the cluster's limits hold an action back is not part of it.
package forecast

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// maxRounds bounds the transitions until nothing more is to be done. Usual configurations need two.
const maxRounds = 20

// Span is a length of time.
type Span struct {
	// Usual is what it takes if each operation takes as long as it did before. One that is not on record counts as nothing.
	Usual time.Duration
	// Worst is what it takes if each operation succeeds just before its timeout.
	Worst time.Duration
	// Unrecorded are the steps that have no time on record, and by which it takes longer than Usual.
	Unrecorded Steps
	// Fenced says that it also has the wait for a fencing, whose time is not known here: the caller adds it.
	Fenced bool
}

// Expected is the usual time if all of it is on record, and else the worst.
func (s Span) Expected() time.Duration {
	if s.Unrecorded != 0 {
		return s.Worst
	}
	return s.Usual
}

// Plus is one span after the other.
func (s Span) Plus(o Span) Span {
	return Span{s.Usual + o.Usual, s.Worst + o.Worst, s.Unrecorded | o.Unrecorded, s.Fenced || o.Fenced}
}

// Longer returns the longer of two spans, for the usual and for the worst case apart.
func Longer(s, o Span) Span {
	return Span{max(s.Usual, o.Usual), max(s.Worst, o.Worst), s.Unrecorded | o.Unrecorded, s.Fenced || o.Fenced}
}

// Outage is a primitive that stops, or loses its promotion, on a node.
type Outage struct {
	// Resource is its name in the history, and Service its id in the configuration.
	Resource, Service string
	Node              string
	// Demoted says that it was promoted; the outage then lasts until an instance is promoted again, if one is.
	Demoted bool
	// To is the node on which it is back. It is empty if it does not come back, and then Span means nothing.
	To string
	Span
}

// Forecast is what follows from the input of a decision.
type Forecast struct {
	// First is the decision that is made at once, and After the cluster when nothing more is to be done.
	First *policy.Decision
	After policy.Input
	// Outages are in the order of the graphs.
	Outages []Outage
	// Up says, by the id in the configuration, how long after the first decision the last start or promotion has ended.
	Up map[string]Span
	// Whole is how long all transitions take.
	Whole Span
	// Fenced names the nodes that are fenced on the way, guests and containers included. What ran there has no Outage.
	Fenced []string
}

// Of makes the forecast. The history in known says how long operations have taken. Together with an error that the
// cluster would not come to rest, it returns what was found until then.
func Of(in policy.Input, known *cib.Document) (*Forecast, error) {
	f := &Forecast{Up: map[string]Span{}}
	t := &timeline{forecast: f, recorded: recordedTimes(known)}
	var err error
	f.After, err = settle(in, func(d *policy.Decision) {
		if f.First == nil {
			f.First = d
		}
		t.add(d)
		for _, n := range fenced(d) {
			f.Fenced = append(f.Fenced, n.Name)
		}
	})
	t.finish()
	f.Whole = t.passed
	return f, err
}

// Settle plays what the cluster would do until nothing more is to be done.
func Settle(in policy.Input) (policy.Input, error) { return settle(in, func(*policy.Decision) {}) }

func settle(in policy.Input, decided func(d *policy.Decision)) (policy.Input, error) {
	for range maxRounds {
		d, err := policy.Decide(in)
		if err != nil {
			return in, err
		}
		decided(d)
		// The start and stop of a group whose members have to wait are planned each time, and change nothing.
		if !slices.ContainsFunc(d.Graph.Synapses, func(s transition.Synapse) bool { return s.Action.Kind != transition.PseudoEvent }) {
			return in, nil
		}
		x := simulate.Execute(withoutFencedGuests(in.Document, d), d, nil, in.Now)
		if x.Terminated {
			return in, errors.New("the cluster would wait for ever: a transition has actions that can never begin")
		}
		in.Document = withDeletions(withAgents(x.Document, d.Graph), d.Graph)
	}
	return in, fmt.Errorf("the cluster would not come to rest: it still changes things after %d transitions", maxRounds)
}

// fenced returns the nodes that a decision fences.
func fenced(d *policy.Decision) (nodes []*model.Node) {
	for i := range d.Graph.Synapses {
		a := &d.Graph.Synapses[i].Action
		if a.Task != cib.OpFence {
			continue
		}
		op, _ := a.Attr("CRM_meta_stonith_action")
		if n := d.Cluster.NodeByName(a.Node); n != nil && op != "on" {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// withoutFencedGuests erases the history of the guests that a decision fences, as the cluster does when their launchers have stopped. The
// simulation keeps it, so that their resources would seem to run twice.
func withoutFencedGuests(doc *cib.Document, d *policy.Decision) *cib.Document {
	ed := cib.NewEditor(doc)
	for _, n := range fenced(d) {
		if n.IsGuestKind() {
			ed.Forget(ed.Node(n.Name, n.ID))
		}
	}
	return ed.Document()
}

// withAgents enters into the history with which agents a graph has run, as the cluster does. The simulation keeps the
// old one, so that a resource whose agent was changed would be restarted for ever.
func withAgents(doc *cib.Document, g *transition.Graph) *cib.Document {
	ran := map[[2]string]*transition.ResourceRef{}
	for i := range g.Synapses {
		if a := &g.Synapses[i].Action; a.Kind == transition.ResourceOp && a.Resource != nil && a.Task != cib.OpMonitor {
			ran[[2]string{a.Node, a.Resource.ID}] = a.Resource
		}
	}
	ed := cib.NewEditor(doc)
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		for j := range n.History {
			old := &n.History[j]
			r := ran[[2]string{n.Name, old.ID}]
			if r == nil || r.Class == old.Class && r.Provider == old.Provider && r.Type == old.Type {
				continue
			}
			node := ed.Node(n.Name, n.ID)
			at := ed.History(node, old.ID, cib.ResourceHistory{ID: old.ID})
			h := &ed.State(node).History[at]
			h.Class, h.Provider, h.Type = r.Class, r.Provider, r.Type
		}
	}
	return ed.Document()
}

// withDeletions erases the histories of removed resources that a graph deletes. The simulation keeps them, so that they would be
// deleted in each round.
func withDeletions(doc *cib.Document, g *transition.Graph) *cib.Document {
	ed, configured := cib.NewEditor(doc), command.ConfiguredIn(&doc.Config)
	for i := range g.Synapses {
		a := &g.Synapses[i].Action
		if a.Resource != nil && (a.Task == cib.OpDelete || a.Task == cib.OpDeleteHistory) && !configured(a.Resource.ID) {
			ed.DeleteHistory(ed.Node(a.Node, a.NodeID), a.Resource.ID)
		}
	}
	return ed.Document()
}
