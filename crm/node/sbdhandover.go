package node

import (
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// handover is the part of selfFence that leaves the watchdog to sbd while the cluster is held for a move.
//
// The others rely on the watchdog for as long as its report stands. So the node first sees its report applied, which
// leaves none under way, then withdraws it, and disarms when it has seen that applied, too. Until then it renews its
// lease as ever, and is reset if it is cut off.
type handover struct {
	// reported says that this process has seen its report applied since it armed the watchdog.
	reported bool
	// disarming says that the runner has been asked to disarm, and has not answered yet.
	disarming bool
	// disarmed says that the runner has been asked, and has had no lease since. A new process does not know that.
	disarmed bool
}

// lent reports whether the watchdog is sbd's. A cluster that is formed for a move is held a moment after it was made.
func (g *selfFence) lent() bool {
	s := g.n.con.state
	return s.WithholdsWatchdog() || g.n.cfg.WatchdogOfSbd && s.Takeover == nil && len(s.Document.Config.Resources) == 0
}

// idle reports whether the watchdog must get no lease, which would arm it. One that an earlier process of this boot has
// reported still runs, and is given back like any other.
func (g *selfFence) idle() bool {
	if g.disarming {
		return true
	}
	if g.armed || !g.lent() {
		return false
	}
	n := g.n
	m := n.con.state.Member(n.cfg.Name)
	return m == nil || m.Boot != n.cfg.Boot || command.GuardOf(n.con.state, n.cfg.Name).Within == 0
}

// withdraws reports whether the report of the armed watchdog is to be taken back.
func (g *selfFence) withdraws() bool { return g.reported && g.lent() }

// giveBack has a watchdog disarmed that is sbd's, when nobody relies on it.
func (g *selfFence) giveBack() {
	n := g.n
	report := command.GuardOf(n.con.state, n.cfg.Name)
	switch {
	case g.armed && report.Within > 0 && report.Process == uint64(n.cfg.Incarnation):
		g.reported = true
	case !g.lent():
		g.reported, g.disarmed = false, false
	case report.Within > 0, g.disarming:
	case g.armed && g.reported, !g.armed && !g.disarmed && n.con.fresh:
		g.handover = handover{disarming: true, disarmed: true}
		g.armed, g.until = false, 0
		n.out.FeedUntil, n.out.Disarm = 0, true
	}
}

// WatchdogDisarmed is the answer to Output.Disarm. It comes in order with the calls of WatchdogArmed.
func (n *Node) WatchdogDisarmed(now membership.Instant, wall time.Time) {
	n.at(now, wall)
	n.self.disarming = false
}
