package node

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/membership"
)

// Warnings returns what this node knows to be wrong with the members, in sentences for the status.
func (n *Node) Warnings() []string {
	var list []string
	for _, name := range n.DivergedMembers() {
		list = append(list, api.SplitBrain+fmt.Sprintf("%s and %s have different histories since a recovery, and resources may be active on both; "+
			"choose the side to keep, and remove the other there, which stops its resources (here: crm cluster remove %[2]s)", n.cfg.Name, name))
	}
	if n.twins.alarm != "" {
		list = append(list, n.twins.alarm)
	}
	if names := n.unconfirmed(); len(names) > 0 {
		list = append(list, "what runs on "+strings.Join(names, ", ")+" is not known yet: the status is from before a restart")
	}
	return append(list, n.slowDisks()...)
}

// unconfirmed names the members that the state has as online, although this node has not heard the process that the state means. After
// a loss of power of all machines, the state says what ran before until each node has joined again or is given up.
func (n *Node) unconfirmed() (names []string) {
	if !n.Quorate() {
		return nil
	}
	view := n.mem.core.View()
	for _, m := range n.con.state.Members {
		p, peer := view.Member(membership.NodeID(m.NodeID))
		switch {
		case !m.Online:
		case m.Name == n.cfg.Name:
			if m.Incarnation != uint64(n.cfg.Incarnation) {
				names = append(names, m.Name)
			}
		case peer && m.Incarnation != uint64(p.Incarnation):
			names = append(names, m.Name)
		}
	}
	return names
}

// slowDisks names the members whose disks are slow.
func (n *Node) slowDisks() (list []string) {
	for i := range n.con.state.Members {
		m := &n.con.state.Members[i]
		r := n.reportOf(membership.RaftID(m.RaftID))
		if membership.RaftID(m.RaftID) == n.cfg.RaftID {
			r = n.ownReport()
		}
		if r.slowDisk {
			list = append(list, fmt.Sprintf("the disk of %s is slow: a write to its log takes %v, which delays changes, elections and recovery",
				m.Name, r.save.Round(100*time.Millisecond)))
		}
	}
	return list
}
