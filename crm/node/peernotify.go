package node

import (
	"time"

	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// PeerNotice is a message about the notifications of a node without quorum, for the member To. It may be lost.
type PeerNotice struct {
	To     membership.NodeID
	Notice controller.PeerNotice
}

// PeerNotice gives such a message that came from a member.
func (n *Node) PeerNotice(now membership.Instant, wall time.Time, from membership.NodeID, notice controller.PeerNotice) {
	n.at(now, wall)
	if m := n.con.state.MemberByID(uint16(from)); m != nil {
		notice.Peer = m.Name
		n.member.PeerNotice(notice, wall)
	}
	n.work()
}

// hearsMember reports whether a member is heard.
func (n *Node) hearsMember(m *command.Member) bool { return n.mem.hears(membership.RaftID(m.RaftID)) }

// sendPeerNotices passes on what the controller has for other members.
func (n *Node) sendPeerNotices() {
	for _, notice := range n.member.PeerNotices() {
		if m := n.con.state.Member(notice.Peer); m != nil {
			n.out.PeerNotices = append(n.out.PeerNotices, PeerNotice{membership.NodeID(m.NodeID), notice})
		}
	}
}
