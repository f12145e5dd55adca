package api

import "time"

// PathIncidents is the route that lists incidents.
const PathIncidents = "/v2/incidents"

// Incident is a failure together with what the cluster did about it. All its times are by the clock of one node.
type Incident struct {
	ID       uint64    `json:"id"`                // index of the log entry with which it began
	Observer string    `json:"observer"`          // the node that recorded it
	Began    time.Time `json:"began"`             // the last heartbeat of a lost node, or when a failure was reported
	Active   bool      `json:"active,omitempty"`  // the cluster is still working on it
	Partial  bool      `json:"partial,omitempty"` // the observer was offline before it ended, so that its end is missing

	Nodes   []IncidentNode `json:"nodes,omitempty"`
	Steps   []IncidentStep `json:"steps"`             // in the order in which they began
	Omitted int            `json:"omitted,omitempty"` // steps beyond the limit, which are not kept
	Outages []Outage       `json:"outages,omitempty"`
}

// IncidentNode is a node that was lost or fenced in an incident.
type IncidentNode struct {
	Name   string    `json:"name"`
	Fenced bool      `json:"fenced,omitempty"` // it is known to have been off
	Back   time.Time `json:"back,omitzero"`    // when it joined again
}

// Tasks of an IncidentStep that are no operations of agents.
const (
	TaskDetection = "detection"
	TaskFencing   = "fencing"
)

// IncidentStep is the detection of a lost node, a fencing, or an operation.
type IncidentStep struct {
	Task     string    `json:"task"` // detection, fencing, probe, or an operation such as start
	Resource string    `json:"resource,omitempty"`
	Node     string    `json:"node"`         // that was lost or fenced, or ran the operation
	By       string    `json:"by,omitempty"` // the node that fenced, or the user who confirmed that the node is off
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"`   // missing while it is under way
	Result   string    `json:"result,omitempty"` // ok, failed, confirmed (by a person), or missing if none was recorded
	Detail   string    `json:"detail,omitempty"` // why it failed; of a fencing that succeeded, the action and the device
	Reason   string    `json:"reason,omitempty"` // why a node was fenced
}

// Outage is a time for which a service was down.
type Outage struct {
	Resource string    `json:"resource"`
	Promoted bool      `json:"promoted,omitempty"` // the service is the promoted role of the resource
	From     string    `json:"from"`               // the node on which it ran or failed
	To       string    `json:"to,omitempty"`       // the node on which it came back
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"` // missing if it was not seen to come back
}
