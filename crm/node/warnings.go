package node

import (
	"fmt"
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
	return append(list, n.slowDisks()...)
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
