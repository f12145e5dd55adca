package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
)

// ErrDiverged is the reason for which no raft message of a member is taken: its history does not descend from the one
// here, nor the other way round.
var ErrDiverged = errors.New("the sender has another history than this node")

// lineageRepeat is the time between two proposals about lineages, and between two messages to a diverged member.
const lineageRepeat = time.Second

// lineage keeps this node apart from members with another history; see command.Recovery.
type lineage struct {
	// unrecorded is the recovery of this node that the state does not have yet; nil means that there is none.
	unrecorded *command.Recovery
	// proposeAt is the earliest time for the next proposal.
	proposeAt membership.Instant
	peers     map[membership.RaftID]peerLineage
}

// peerLineage is what the newest message of a member has shown.
type peerLineage struct {
	diverged bool
	// settled says that it has the same history, and that the state says nothing else.
	settled bool
	// answerAt is the earliest time for the next message to a member that has diverged.
	answerAt membership.Instant
}

// beginLineage starts a new lineage when this node has begun to lead as the only voter by a recovery. A process that ended
// before it could record that has left a raft configuration without the other members.
func (n *Node) beginLineage(recovered bool) {
	conf, known := n.con.rep.Members(), knownOf(n.con.state)
	interrupted := len(conf.Voters)+len(conf.Learners) == 1 && len(known) > 1
	if !recovered && !interrupted || n.con.state.Feature < command.Level4 {
		return
	}
	r := &command.Recovery{ID: uint64(n.cfg.Incarnation) + n.con.role.Term}
	for _, k := range known {
		if k.Node != n.cfg.NodeID && !n.mem.alive(k.Node) {
			r.Without = append(r.Without, uint16(k.Node))
		}
	}
	n.lineage.unrecorded, n.lineage.proposeAt = r, 0
	n.recordLineage() // before any other entry: who has one of those has the recovery, too
}

// recordLineage proposes the recovery of this node until the state has it.
func (n *Node) recordLineage() {
	l := &n.lineage
	switch {
	case l.unrecorded == nil:
	case n.con.state.HasRecovery(l.unrecorded.ID):
		l.unrecorded = nil
	default:
		n.proposeLineage(&command.Entry{Kind: command.KindRecovery, Recovery: l.unrecorded})
	}
}

func (n *Node) proposeLineage(e *command.Entry) {
	if n.now < n.lineage.proposeAt || n.con.state.Feature < command.Level4 {
		return
	}
	n.lineage.proposeAt = n.now.Add(lineageRepeat + 2*n.con.rep.Exchange())
	e.Actor, e.Time = "cluster", wallMS(n.wall)
	n.con.proposeOwn(n.now, e)
}

// diverged reports whether a member has another history: by its newest message or, before the first one, by the state.
func (n *Node) diverged(id membership.RaftID) bool {
	if p, known := n.lineage.peers[id]; known {
		return p.diverged
	}
	m := n.con.state.MemberByRaftID(uint64(id))
	return m != nil && m.Diverged
}

// mayJoin reports whether the leader may let a process of a member join as far as lineages go. After a recovery it has to
// show its history first.
func (n *Node) mayJoin(id membership.RaftID) bool {
	if p, known := n.lineage.peers[id]; known {
		return !p.diverged
	}
	m := n.con.state.MemberByRaftID(uint64(id))
	return len(n.con.state.Lineage) == 0 || m != nil && m.Online
}

// checkLineage compares the history of the sender of a raft message with the one here.
func (n *Node) checkLineage(m *raftpb.Message) error {
	tag, tagged, err := takeLineageTag(m)
	if err != nil {
		return fmt.Errorf("%w: %w", replica.ErrMessage, err)
	}
	from := membership.RaftID(m.GetFrom())
	was := n.diverged(from)
	diverged := was // a snapshot has no tag; other messages come before it
	if tagged {
		diverged = tag.divergesFrom(tagOf(n.con.state))
	}
	if !diverged && n.lineage.peers[from].settled {
		return nil // the usual case, which must not cost a search among the members
	}
	member := n.con.state.MemberByRaftID(m.GetFrom())
	if member != nil {
		n.sawLineage(member, diverged)
	}
	if !diverged {
		return nil
	}
	if !was && member != nil {
		n.note(Warn, "a member has another history: no log entries are exchanged with it", "peer", member.Name)
	}
	if member != nil && n.mayAnswerDiverged(from) {
		n.sendReport(from, report{})
	}
	return ErrDiverged
}

// sawLineage remembers what a member has shown, and has the state say the same.
func (n *Node) sawLineage(member *command.Member, diverged bool) {
	id := membership.RaftID(member.RaftID)
	p := n.lineage.peers[id]
	p.diverged, p.settled = diverged, !diverged && !member.Diverged
	n.lineage.peers[id] = p
	if member.Diverged != diverged {
		n.proposeLineage(&command.Entry{Kind: command.KindDivergence, Divergence: &command.Divergence{RaftID: member.RaftID, Diverged: diverged}})
	}
}

// mayAnswerDiverged reports whether it is time to send a diverged member a report, from whose tag it finds out, too.
func (n *Node) mayAnswerDiverged(id membership.RaftID) bool {
	if n.now < n.lineage.peers[id].answerAt {
		return false
	}
	n.lineage.peers[id] = peerLineage{diverged: true, answerAt: n.now.Add(lineageRepeat)}
	return true
}

// tagMessages adds the lineage of this node to what it sends, and withholds the log from diverged members.
func (n *Node) tagMessages(out *Output) {
	if len(out.Messages) == 0 {
		return
	}
	tag := slices.Clip(tagOf(n.con.state).encode())
	kept := out.Messages[:0]
	for _, m := range out.Messages {
		if to := membership.RaftID(m.GetTo()); m.GetType() != msgReport && n.diverged(to) {
			if !n.mayAnswerDiverged(to) {
				continue
			}
			m = n.reportMessage(to, report{})
		}
		m.ProtoReflect().SetUnknown(tag)
		kept = append(kept, m)
	}
	out.Messages = kept
}

// DivergedMembers names the members that have another history than this node.
func (n *Node) DivergedMembers() (names []string) {
	for i := range n.con.state.Members {
		m := &n.con.state.Members[i]
		if !m.Removed && (m.Diverged || n.lineage.peers[membership.RaftID(m.RaftID)].diverged) {
			names = append(names, m.Name)
		}
	}
	return names
}
