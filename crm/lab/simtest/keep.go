package simtest

import "slices"

// quorumPolicy is the setting of no-quorum-policy in the definition. Clusters of two leave it open in every other
// random run: that is where it makes a difference.
func (w *world) quorumPolicy() string {
	if w.defaultPolicy() {
		return ""
	}
	return `<nvpair id="o2" name="no-quorum-policy" value="stop"/>`
}

func (w *world) defaultPolicy() bool {
	return w.cfg.defaultPolicy || w.cfg.script == nil && w.cfg.Nodes == 2 && w.cfg.Seed%2 == 0
}

// mayKeep reports whether a machine without quorum may let its services run on: it is one of two voters, has been
// together with the other one since it booted, and only the power switch lets that one go on alone.
func (m *machine) mayKeep() bool {
	w := m.w
	voters := m.proc.n.Members().Voters
	return w.defaultPolicy() && w.power.watchdog() == 0 && len(voters) == 2 && slices.Contains(voters, m.raft) && m.joinedIn == m.boot
}
