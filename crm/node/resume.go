package node

import (
	"slices"

	"github.com/quorate/quorate/crm/node/timing"
)

// One of two voters that starts alone waits: the other one may have fenced it, or heard its goodbye, and gone on. Neither has happened to a
// machine that has not booted and whose node process was killed a moment ago. So the next process there knows what that one knew, that its
// log misses nothing, and may fence the other voter.

// ResumeWithin bounds the time between the two processes.
const ResumeWithin = timing.Resume

// Resumable reports whether the next process may be told Config.Resumes if this one is killed now. That it is not so any more must be
// noted before an Output is carried out, and when the process ends for an error.
func (n *Node) Resumable() bool {
	return len(n.votes.conf.Voters) == 2 && n.votes.missesNothing() && !n.leaving
}

// resumes reports whether this process still goes by what the one before it knew: the voters are as it has left them.
func (v *votes) resumes() bool {
	n := v.n
	return n.cfg.Resumes && !n.cfg.Replica.Doubted && n.con.state.Index <= n.replayTo && slices.Contains(n.con.rep.Members().Voters, n.cfg.RaftID)
}
