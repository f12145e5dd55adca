package steps

import "github.com/quorate/quorate/crm/store/command"

// Need is what the guard of a node has to do while no coordinator is at work.
type Need int

// Needs.
const (
	NeedsNothing Need = iota // A manager is in charge, and the node is clean.
	NeedsTime                // Nothing can be done without a quorum.
	NeedsSettle              // A machine with the goal Settle has work to do.
)

// Need judges a node by itself. confirmed is the phase if Quorate has a quorum, and empty otherwise. thawed says that the
// node's Pacemaker runs, and is not in maintenance.
func (n *Node) Need(confirmed command.Phase, thawed bool) Need {
	switch {
	case !n.Member, confirmed == command.PhaseRehearsing:
		return NeedsNothing
	case confirmed == command.PhaseManaging && !n.attached() && !n.Corosync:
		return NeedsNothing
	case confirmed != "":
		return NeedsSettle
	case thawed && (n.Phase == command.PhaseThawing || n.Phase == command.PhaseRehearsing):
		return NeedsNothing
	case n.Phase == command.PhaseThawing:
		return NeedsSettle
	}
	return NeedsTime
}
