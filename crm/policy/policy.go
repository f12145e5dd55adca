// Package policy decides: given a cluster document it says which resource should run where and in which
// role, which actions lead there in which order, and why. Behaviour follows Pacemaker's scheduler
// (docs/policy).
//
// Decide is a pure function. It reads no clock, no environment and no random source, starts nothing and
// keeps nothing: equal inputs give equal decisions, byte for byte. The document is not changed. It never
// panics on any document: contradictions are resolved by the rules and named in Decision.Messages.
//
// A decision is made in phases, each in a package of its own: unpack (document to working state), assign
// (placement and roles), schedule (actions, orderings, graph). Package model holds what they share.
package policy

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/assign"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/schedule"
	"github.com/quorate/quorate/crm/policy/unpack"
	"github.com/quorate/quorate/crm/transition"
)

// Input is all that a decision depends on.
type Input struct {
	Document *cib.Document
	Now      time.Time // rules, failure timeouts and expiries only
	Quorate  bool      // this partition has quorum
	// Sanitized says that secrets may have been removed from the document, as in a simulation of a saved
	// one: a change of them alone then means nothing.
	Sanitized bool
	// AsPacemaker leaves out the rules of docs/policy/actions.md 9.5, for those who compare decisions with Pacemaker's.
	AsPacemaker bool

	Trace model.Trace // what to record beside the decision itself

	// WithoutGraph leaves Decision.Graph nil: who only shows what would change need not pay for each of its actions.
	WithoutGraph bool
	// Rows leaves the probes of a resource on all nodes one synapse of the graph (transition.Synapse.Row): they are nearly all
	// actions of a large cluster that starts.
	Rows bool
}

// Decision is what Decide found.
type Decision struct {
	// Cluster is the working state after the decision: current and wanted places and roles of every
	// resource, all actions with their reasons, score lines.
	Cluster *model.Cluster
	// Graph is the transition to carry out; it has no synapses when there is nothing to do.
	Graph *transition.Graph
	// Messages name what is wrong with the document, in the order met.
	Messages []model.Message
	// SpecChange is the next time at which a rule with a date_spec may have another result. Zero means never.
	SpecChange time.Time
}

// State reads the document without deciding: the present state of nodes and resources, for display. An
// error says why the document cannot be used at all.
func State(in Input) (*model.Cluster, error) {
	return shown(in, true)
}

// Read is State with the constraints and tickets, for displays that show these too.
func Read(in Input) (*model.Cluster, error) {
	return shown(in, false)
}

// shown has a node of a live cluster as offline, or as pending if it runs something, until it has answered. To a decision it is online as soon
// as its connection is being started.
func shown(in Input, statusOnly bool) (*model.Cluster, error) {
	c, err := unpacked(in, statusOnly)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		switch {
		case !n.Live || n.Connection == nil || n.Connection.PendingTask != "start":
		case n.Vacant:
			n.Online = false
		default:
			n.Pending = n.Online
		}
		if conn := n.Connection; n.Kind == model.RemoteNode && n.Absent && conn != nil && conn.PendingTask == "start" && !conn.Failed {
			showStopped(conn) // the start only waits for a node that is down
		}
	}
	return c, nil
}

// showStopped has displays list a connection as stopped.
func showStopped(conn *model.Resource) {
	for _, member := range conn.Active {
		member.Running = slices.DeleteFunc(slices.Clone(member.Running), func(r *model.Resource) bool { return r == conn })
	}
	conn.Role, conn.Active, conn.PendingTask, conn.PendingNode, conn.Failed = model.RoleStopped, nil, "", nil, false
}

func unpacked(in Input, statusOnly bool) (*model.Cluster, error) {
	quorate := in.Quorate
	return unpack.Unpack(in.Document, unpack.Options{Now: in.Now, Quorate: &quorate, Trace: in.Trace,
		StatusOnly: statusOnly, Sanitized: in.Sanitized})
}

// Decide computes the transition which leads from the status to the configuration in the document, with
// the reasons. An error says why the document cannot be used at all, such as a newer feature set.
func Decide(in Input) (*Decision, error) {
	c, err := unpacked(in, false)
	if err != nil {
		return nil, err
	}
	c.Options.AsPacemaker = in.AsPacemaker
	assign.Prepare(c)
	schedule.Internal(c)
	schedule.CheckHistory(c)
	assign.Run(c)
	schedule.Run(c)
	d := &Decision{Cluster: c, Messages: c.Messages}
	if !in.WithoutGraph {
		d.Graph, d.Messages = schedule.Graph(c, in.Rows), c.Messages
	}
	d.SpecChange = c.SpecChange
	return d, nil
}
