package node

import (
	"slices"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// obeyStopAll begins to leave if the entry of command.StopAll asks this process to.
func (n *Node) obeyStopAll(outcomes []command.Outcome) {
	own := command.NodeFact{Name: n.cfg.Name, Change: command.NodeLeaving, Incarnation: uint64(n.cfg.Incarnation)}
	for i := range outcomes {
		o := &outcomes[i]
		if o.Kind != command.KindNodes || o.Entry == nil || n.together || !slices.Contains(o.Entry.Nodes.Facts, own) {
			continue
		}
		n.note(Info, "the whole cluster is stopped in order", "actor", o.Entry.Actor, "origin", o.Origin)
		n.leaving, n.together = true, true
		n.mem.leave()
		n.member.Leave()
	}
}

// unfinished names the other members that the cluster has not released yet.
func (n *Node) unfinished() (names []string) {
	for _, m := range n.con.state.Members {
		if !m.Removed && m.Name != n.cfg.Name && m.Incarnation != 0 {
			names = append(names, m.Name)
		}
	}
	return names
}

// othersStop reports whether the whole cluster is being stopped and operations are still under way. A node that is done stays for them,
// however long they take: without quorum the others could not keep the order of their stops, nor be fenced.
func (n *Node) othersStop() bool {
	return n.together && n.con.fresh && slices.ContainsFunc(n.con.state.Pending, func(p command.Pending) bool {
		m := n.con.state.Member(p.Node)
		return m != nil && m.Online
	})
}

// Stopped says how this node has left the cluster.
func (n *Node) Stopped() api.StopReply {
	reply := api.StopReply{Node: n.cfg.Name}
	if n.together {
		reply.Unfinished = n.unfinished()
	}
	members := 0
	for _, m := range n.con.state.Members {
		if !m.Removed {
			members++
		}
	}
	view := n.mem.core.View()
	stays := slices.ContainsFunc(view.Members, func(p membership.NodeView) bool { return here(p.State) && !leaves(&p) })
	// One or two voters are all needed for a majority.
	if voters := n.votes.names(); (n.together || !stays) && len(voters) <= 2 && len(voters) < members {
		reply.StartFirst = voters
	}
	return reply
}
