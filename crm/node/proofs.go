package node

import (
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// proof says that a member was switched off.
type proof struct {
	running membership.Incarnation // of the process that was heard last before
	at      membership.Instant
	// excluded: that process began during the fencing and may have outlived it. The proof ends with its exclusion.
	excluded bool
}

// isOff reports whether a member runs nothing for certain: it has been fenced, or has said goodbye. A
// goodbye does not show that a member has the history of a sole voter, so it does not end that one's wait after a boot.
func (s *survivor) isOff(id membership.RaftID) bool {
	_, fenced := s.proofs[id]
	return fenced || s.n.mem.left(id) && !s.unconfirmed()
}

// fencingEnded tells that a fencing that this node carried out has ended. running is the process of the target that was heard when it began.
func (s *survivor) fencingEnded(p *command.Pending, ok bool, detail string, running membership.Incarnation) {
	n := s.n
	own := s.order != nil && s.order.pending != nil && s.order.pending.ID == p.ID
	if mem := n.con.state.Member(p.Target); ok && p.FenceOp != "on" && mem != nil {
		id, target := membership.RaftID(mem.RaftID), n.fences.peer(p.Target)
		// Of a machine that was switched on again meanwhile it proves nothing any more, unless that was kept out of raft.
		if excluded := own && s.excludes(id); excluded || target.Incarnation == running {
			s.proofs[id] = proof{running: target.Incarnation, at: n.now, excluded: excluded}
		}
	}
	switch {
	case own && !ok:
		s.failed(detail)
	case own:
		s.order, s.trouble = nil, ""
		s.machine.FencingFailed() // which counts only if the protocol does not find the peer off
	}
	n.votes.update()
}

// dropStaleProofs drops what is known of a member that is there again, or as another process.
func (s *survivor) dropStaleProofs() {
	if len(s.proofs) == 0 {
		return
	}
	view := s.n.mem.core.View()
	for i := range view.Members {
		p := &view.Members[i]
		id := s.n.mem.raftID(p.Node)
		f, ok := s.proofs[id]
		// It was there when its power went off, and is noticed as lost only now; but not for longer than that takes.
		if ok && (p.Incarnation != f.running || here(p.State) && s.n.now > f.at.Add(3*s.n.mem.timing.Dead)) {
			delete(s.proofs, id)
		}
	}
}

// excludes reports whether the other one of two voters counts as absent although it may be heard: it has booted while
// this node fences it. That lasts until the fencing has failed or this node is the only voter. None of its raft messages
// is taken meanwhile, so it cannot catch up, and therefore cannot lead, fence or start anything.
func (s *survivor) excludes(id membership.RaftID) bool {
	if s.proofs[id].excluded {
		return s.taking || s.n.votes.missesNothing()
	}
	if !s.order.isolates(id) {
		return false
	}
	boot := s.n.fences.peer(s.n.nameOf(id)).Boot
	return boot != "" && boot != s.order.boot
}

// isolates reports whether the order is under way against the voter, which has had no part in raft since it began.
func (o *order) isolates(id membership.RaftID) bool {
	return o != nil && o.target == id && o.boot != ""
}

// takesMessage reports whether a raft message of a member is to be taken, and notes that it was. While the target of
// an order is lost, its messages wait for a heartbeat to say which boot they come from. While this node waits for the
// target's watchdog, it answers nothing, since an answer could renew the target's lease.
func (s *survivor) takesMessage(from membership.RaftID) bool {
	isolated := s.order.isolates(from)
	waitsOut := s.order != nil && s.order.target == from && s.facts.Watchdogs
	if waitsOut || s.excludes(from) || isolated && s.n.mem.core.State(s.n.mem.nodeID(from)) == membership.Lost {
		return false
	}
	if isolated {
		s.order.boot = ""
	}
	if s.proofs[from].excluded {
		delete(s.proofs, from)
		s.n.votes.update()
	}
	return true
}
