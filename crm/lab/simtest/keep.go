package simtest

import "slices"

// quorumPolicy is the setting of no-quorum-policy in the definition. Clusters of two leave it open in every other
// random run: it must make no difference there.
func (w *world) quorumPolicy() string {
	if w.defaultPolicy() {
		return ""
	}
	return `<nvpair id="o2" name="no-quorum-policy" value="stop"/>`
}

func (w *world) defaultPolicy() bool {
	return w.cfg.defaultPolicy || w.cfg.script == nil && w.cfg.Nodes == 2 && w.cfg.Seed%2 == 0
}

// mayKeep reports whether a machine without quorum may let its services run on: it is one of two voters and has been
// together with the other one since it booted, so that only its end lets that one go on alone (I1 and I2 judge that).
func (m *machine) mayKeep() bool {
	voters := m.proc.n.Members().Voters
	return len(voters) == 2 && slices.Contains(voters, m.raft) && m.joinedIn == m.boot
}
