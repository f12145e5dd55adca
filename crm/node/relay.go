package node

import (
	"time"

	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// RemoteQuery is a question about a remote node for the member To, or an answer. It may be lost.
type RemoteQuery struct {
	To    membership.NodeID
	Query remote.Query
}

// RemoteQuery gives such a message that came from a member.
func (n *Node) RemoteQuery(now membership.Instant, wall time.Time, from membership.NodeID, q remote.Query) {
	n.at(now, wall)
	if m := n.con.state.MemberByID(uint16(from)); m != nil {
		n.relay.Query(n.relayWorld(), m.Name, q)
	}
	n.work()
}

// RemoteReceived gives a message that came on a stream of Output.Remote.
func (n *Node) RemoteReceived(now membership.Instant, wall time.Time, id remote.Stream, m *remote.FromNode) {
	n.at(now, wall)
	if n.relay.Received(now, id, m) {
		n.work()
	}
}

// RemoteClosed says that such a stream has ended, or could not be made, and why.
func (n *Node) RemoteClosed(now membership.Instant, wall time.Time, id remote.Stream, problem string) {
	n.at(now, wall)
	n.relay.Closed(id, problem)
	n.work()
}

func (n *Node) relayWorld() remote.World {
	m := &n.mem
	w := remote.World{Now: n.now, Wall: n.wall, State: n.con.state, Quorate: n.con.fresh && n.leaderHeard(), Leaving: n.leaving,
		Dead: m.timing.Dead, Exchange: n.con.rep.Exchange(), Booting: m.began.Add(m.limits.NeverHeard)}
	if at := n.votes.regained.at; at != 0 {
		w.Returning = at.Add(m.limits.NewPeer)
	}
	return w
}

// relayMember is the node as its relay sees it.
type relayMember struct{ n *Node }

func (r relayMember) Finished(id command.ActionID, result command.Result) {
	r.n.member.Finished(id, result)
}

func (r relayMember) NextCall() int64 { return r.n.member.NextCall() }

func (r relayMember) Propose(e *command.Entry) {
	e.Actor, e.Time = "cluster", wallMS(r.n.wall)
	r.n.con.proposeOwn(r.n.now, e) // the relay repeats what does not show in the state
}

func (r relayMember) Own(p *command.Pending) []string { return r.n.defs.own(r.n.con.state, p) }

func (r relayMember) Others() (names []string) {
	s := r.n.con.state
	for i := range s.Members {
		m := &s.Members[i]
		if !m.Online || m.Name == r.n.cfg.Name || !r.n.hearsMember(m) {
			continue
		}
		if c := s.Document.Config.Node(m.Name); c != nil && !c.Witness {
			names = append(names, m.Name)
		}
	}
	return names
}

func (r relayMember) Ask(member string, q remote.Query) {
	if m := r.n.con.state.Member(member); m != nil {
		r.n.out.RemoteQueries = append(r.n.out.RemoteQueries, RemoteQuery{membership.NodeID(m.NodeID), q})
	}
}

func (r relayMember) Stream(c remote.Command) { r.n.out.Remote = append(r.n.out.Remote, c) }
