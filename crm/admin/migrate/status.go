package migrate

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/store/command"
)

// Managers of a Status.
const (
	ByPacemaker = "Pacemaker"
	ByQuorate   = "Quorate"
	ByNobody    = "nobody"
	// ByBoth is a Pacemaker that somebody has started, out of maintenance, beside a Quorate that manages.
	ByBoth = "both"
	// ByUnknown is said by a node on which neither stack has a quorum.
	ByUnknown = "unknown"
)

// Status says how far a move has come.
type Status struct {
	// Phase is empty where no Quorate was formed.
	Phase   command.Phase `json:"phase,omitempty"`
	Manager string        `json:"manager"`
	// Since is when the manager began, or when the last one ended. It is zero if that is not known.
	Since time.Time `json:"since,omitzero"`
	// Unmanaged is for how long nobody managed during the last handover that has ended.
	Unmanaged time.Duration `json:"last_unmanaged_ns,omitempty"`
	Nodes     []NodeStatus  `json:"nodes"`
	// Next says what to type.
	Next string `json:"next"`
}

// NodeStatus is the state of both stacks on a node, in words.
type NodeStatus struct {
	Node      string `json:"node"`
	Pacemaker string `json:"pacemaker"`
	Quorate   string `json:"quorate"`
}

// Status looks at both stacks.
func (c *Cluster) Status(ctx context.Context) *Status { return statusOf(c.observe(ctx), c.self) }

func statusOf(w *world, self string) *Status {
	s := &Status{Phase: w.Phase}
	for _, n := range w.Nodes {
		if n.Name == self && !w.Quorum {
			s.Phase = n.Phase
		}
		s.Nodes = append(s.Nodes, nodeStatus(n, w.Pacemaker))
	}
	pacemaker := w.Pacemaker != nil && !w.Pacemaker.Maintenance
	quorum := pacemaker && w.live.doc.Head.HaveQuorum == "1"
	switch {
	case pacemaker && s.Phase == command.PhaseManaging:
		s.Manager, s.Next = ByBoth, "put Pacemaker into maintenance at once, then crm migrate run"
	case w.Phase == command.PhaseManaging:
		s.Manager, s.Next = ByQuorate, "nothing; crm migrate back hands the cluster back"
		if slices.ContainsFunc(w.Nodes, func(n steps.Node) bool { return n.Reached && (n.Pacemaker || !n.Masked) }) {
			s.Next = "crm migrate run ends the Pacemaker that is left; crm migrate back hands the cluster back"
		}
	case quorum && s.Phase == "":
		s.Manager, s.Next = ByPacemaker, "crm migrate inspect, then crm migrate run --rehearse"
	case quorum:
		s.Manager, s.Next = ByPacemaker, "crm migrate run hands over; crm migrate back removes Quorate"
	case w.Phase.Unmanaged():
		s.Manager, s.Next = ByNobody, "nothing: the nodes put a manager in charge by themselves; if this lasts, crm migrate run or crm migrate back"
	case w.Pacemaker != nil && w.Pacemaker.Maintenance && !s.Phase.Unmanaged() && s.Phase != command.PhaseManaging:
		s.Manager, s.Next = ByNobody, "end the maintenance of Pacemaker, which is not that of a move"
	default:
		s.Manager, s.Next = ByUnknown, "ask another node, or bring the missing nodes back; then crm migrate run, or crm migrate back"
	}
	if w.state != nil && w.state.Takeover != nil {
		s.Unmanaged = time.Duration(w.state.Takeover.UnmanagedMS) * time.Millisecond
		if s.Manager == ByQuorate || s.Manager == ByNobody && w.Phase.Unmanaged() {
			s.Since = time.UnixMilli(w.state.Takeover.Since).UTC()
		}
	}
	return s
}

func nodeStatus(n steps.Node, p *steps.Pacemaker) NodeStatus {
	if !n.Reached {
		return NodeStatus{n.Name, "not reached", "not reached"}
	}
	s := NodeStatus{n.Name, "stopped", "none"}
	switch {
	case n.Pacemaker && n.Joined && p != nil && p.Maintenance:
		s.Pacemaker = "in maintenance"
	case n.Pacemaker:
		s.Pacemaker = "running"
	case n.Masked:
		s.Pacemaker = "masked"
	}
	switch {
	case !n.Member:
	case !n.Daemon:
		s.Quorate = "stopped"
	case n.Phase == command.PhaseManaging || n.Foreign:
		s.Quorate = "running"
	default:
		s.Quorate = "held"
	}
	return s
}
