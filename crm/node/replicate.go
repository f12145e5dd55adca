package node

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/node/attribute"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/membership"
)

// Raft gives a raft message that came from a peer.
func (n *Node) Raft(now membership.Instant, wall time.Time, m *raftpb.Message) error {
	n.at(now, wall)
	if err := n.checkLineage(m); err != nil {
		return err
	}
	if !n.survivor.takesMessage(membership.RaftID(m.GetFrom())) {
		return nil
	}
	if m.GetType() == msgReport {
		return n.takeReport(m)
	}
	n.learners.received(now, m)
	if t := m.GetType(); t == raftpb.MsgPreVote || t == raftpb.MsgVote {
		n.mem.freeVote()
	}
	err := n.con.rep.Step(now, m)
	if err == nil {
		n.mem.part.spoke(membership.RaftID(m.GetFrom()), now)
		n.survivor.noteFollower(m)
	}
	return err
}

// RaftSnapshot is Raft for a message that carries a snapshot, with the state in it: to decode a large one takes longer than
// the dead time of the fast profile, so it is better done before, beside the node's goroutine. A nil state is decoded here.
func (n *Node) RaftSnapshot(now membership.Instant, wall time.Time, m *raftpb.Message, s *command.State) error {
	n.con.decoded = decoded{m.GetSnapshot(), s}
	return n.Raft(now, wall, m)
}

// Observe compares what a peer shows when it connects with what it had shown before; see replica.ObservePeer.
func (n *Node) Observe(h replica.Hello) error {
	return n.con.rep.ObservePeer(h.ID, h.Term, h.Last)
}

// Dismissed says that a member takes this node for removed; see replica.Dismissed.
func (n *Node) Dismissed() { n.con.rep.Dismissed() }

// Runs says which feature level the program of a member can run, as it says itself when it connects.
func (n *Node) Runs(peer membership.NodeID, level uint32) { n.mem.levels[peer] = level }

// Unreachable says that messages to a peer were lost.
func (n *Node) Unreachable(now membership.Instant, id membership.RaftID) {
	n.con.rep.Unreachable(now, id)
}

// SnapshotSent says that a snapshot has arrived, or that sending it failed.
func (n *Node) SnapshotSent(now membership.Instant, id membership.RaftID, ok bool) {
	n.con.rep.SnapshotSent(now, id, ok)
}

// SnapshotTaken gives the encoded state that Output.Snapshot asked for; nil when it could not be encoded.
func (n *Node) SnapshotTaken(now membership.Instant, index uint64, data []byte) {
	n.con.rep.SnapshotTaken(now, index, data)
}

// Saved says that Output.Save is on stable storage.
func (n *Node) Saved(now membership.Instant, wall time.Time) error {
	n.at(now, wall)
	n.self.save(false)
	n.health.saved(now)
	err := n.con.rep.Saved(now)
	n.survivor.saved()
	return err
}

// Propose hands in an entry from a client; the answer comes in Output.Replies.
func (n *Node) Propose(now membership.Instant, wall time.Time, e *command.Entry) (replica.RequestID, error) {
	n.at(now, wall)
	if n.survivor.unconfirmed() {
		return replica.RequestID{}, replica.ErrNoLeader
	}
	if err := n.check(e); err != nil {
		return replica.RequestID{}, err
	}
	e.Time = wallMS(wall)
	return n.con.propose(now, e)
}

// check returns why a client's entry is not to be proposed.
func (n *Node) check(e *command.Entry) error {
	if err := n.con.state.CheckLevel(e); err != nil {
		return err
	}
	if err := n.con.state.CheckLinks(e); err != nil {
		return err
	}
	if err := n.con.state.CheckRemoval(e); err != nil {
		return err
	}
	if err := n.con.state.CheckNetwork(e, n.votes.names()); err != nil {
		return err
	}
	if err := n.con.state.CheckReaddressing(e); err != nil {
		return err
	}
	if err := n.mem.checkTimings(e); err != nil {
		return err
	}
	if e.Config != nil {
		if err := verify.CheckChanges(n.con.state.Document, e.Config.Changes, n.con.state.Feature >= command.Level4); err != nil {
			return err
		}
	}
	return nil
}

// Read asks for a point from which this node's state is not older than the leader's was; the answer comes
// in Output.Replies.
func (n *Node) Read(now membership.Instant, wall time.Time) (replica.RequestID, error) {
	n.at(now, wall)
	id := n.con.id()
	if n.survivor.unconfirmed() {
		return id, replica.ErrNoLeader
	}
	return id, n.con.rep.Read(now, id)
}

// replicate takes one round of raft's output. It returns false when a round brought nothing new.
func (n *Node) replicate() bool {
	out := n.con.rep.Ready()
	if out.Err != nil {
		n.out.Err = out.Err
		return false
	}
	n.out.Messages = append(n.out.Messages, out.Messages...)
	n.out.Snapshots = append(n.out.Snapshots, out.Snapshots...)
	progress := len(out.Messages)+len(out.Snapshots)+len(out.Committed)+len(out.Reads)+len(out.Dropped) > 0
	if out.Save != nil {
		n.out.Save = out.Save
		n.health.saves(n.now)
		progress = true
	}
	if out.Restore != nil {
		if err := n.con.restore(out.Restore); err != nil {
			n.out.Err = err
			return false
		}
		n.note(Info, "state taken over from the leader", "index", n.con.state.Index)
		n.applied(applied{conf: true, states: []*command.State{n.con.state}})
	}
	if len(out.Committed) > 0 {
		n.applied(n.con.apply(out.Committed))
	}
	if out.TakeSnapshot > 0 {
		n.out.Snapshot = &TakeSnapshot{Index: out.TakeSnapshot, State: n.con.state}
	}
	if out.Role != nil {
		n.role(out.Role)
		progress = true
	}
	n.out.Replies = append(n.out.Replies, n.con.read(slices.DeleteFunc(out.Reads, n.self.answered))...)
	if n.con.fresh && !n.votes.seenAll || n.votes.unsettled != n.con.rep.Reconfigures() {
		n.votes.update()
	}
	kinds, lost := n.con.dropped(out.Dropped)
	n.out.Replies = append(n.out.Replies, slices.DeleteFunc(lost, n.own.answered)...)
	for _, k := range kinds {
		n.lost(k)
	}
	for _, line := range out.Notes {
		n.note(Debug, line)
	}
	return progress
}

// lost notes that a proposal was dropped, for retry.
func (n *Node) lost(k command.Kind) {
	n.dropped = append(n.dropped, k)
	if n.retryAt == 0 {
		n.retryAt = n.now.Add(retryAfter)
	}
}

// retry tells the cores that made the dropped proposals, so that they make them again.
func (n *Node) retry() {
	if n.retryAt == 0 || n.now < n.retryAt {
		return
	}
	for _, k := range n.dropped {
		switch {
		case k == command.KindResults:
			n.member.Resend()
		case k == command.KindAttributes:
			n.damped.Retry()
		case n.leader != nil:
			n.leader.DropProposal(k)
		}
	}
	n.dropped, n.retryAt = nil, 0
}

// applied hands what was applied to the cores.
func (n *Node) applied(a applied) {
	n.out.StateChanged = true
	n.own.applied(&a)
	n.out.Replies = append(n.out.Replies, a.replies...)
	n.out.Alerts = append(n.out.Alerts, a.alerts...)
	n.out.States = append(n.out.States, a.states...)
	n.out.ClientMessages = append(n.out.ClientMessages, a.messages...)
	if a.conf {
		n.conf = false
	}
	for i := range a.outcomes {
		o := &a.outcomes[i]
		n.out.MembersChanged = n.out.MembersChanged || o.MembersChanged
		if n.con.state.Index <= n.replayTo {
			continue
		}
		if o.Err != nil {
			n.note(Warn, "entry refused", "kind", int(o.Kind), "error", o.Err)
		}
		for i := range o.Failed {
			if f := &o.Failed[i]; n.leader != nil || f.Node == n.cfg.Name {
				n.note(Warn, "operation failed", "resource", f.Resource, "operation", f.Task, "interval", time.Duration(f.IntervalMS)*time.Millisecond,
					"on", f.Node, "rc", f.RC, "status", agents.Status(f.Status).String(), "reason", f.Reason)
			}
		}
	}
	if a.conf {
		n.out.MembersChanged = true
	}
	if a.conf {
		n.votes.reconfigured()
	}
	configured := slices.ContainsFunc(a.outcomes, func(o command.Outcome) bool { return o.ConfigChanged })
	if n.out.MembersChanged || configured && n.mem.retimed() {
		n.mem.configure()
	}
	if n.leader != nil {
		n.leader.Applied(n.con.state, a.outcomes)
		n.damped.Applied(n.con.state, time.Duration(n.now))
	}
	n.fences.applied()
	n.mem.fencingsApplied(a.outcomes)
	n.obeyStopAll(a.outcomes)
	if n.started && n.released() && n.votes.mayGo() {
		n.goodbye()
	}
	m := n.con.state.Member(n.cfg.Name)
	switch {
	case m == nil:
	case m.Incarnation == uint64(n.cfg.Incarnation):
		n.started = true
		n.handIn()
		n.fences.forget()
	case m.Fenced == uint64(n.cfg.Incarnation) && n.out.Err == nil:
		n.out.Err = ErrFenced
		if options.Property(n.con.state.Document, n.wall, "fencing-reaction") == "panic" || n.self.overdue() {
			n.out.Err = fmt.Errorf("%w; %w", ErrFenced, ErrPanic)
		}
	}
}

// role takes over a change of this node's role in raft.
func (n *Node) role(r *replica.Role) {
	was := n.con.role
	n.con.refresh(n.now, r)
	n.mem.local() // heartbeats tell it at once
	n.mem.events()
	if r.Leader != was.Leader || r.Term != was.Term {
		n.member.Resend()
		n.note(Info, "leader", "term", r.Term, "leader", n.nameOf(r.Leader), "acting", r.Acting)
	}
	switch {
	case r.Acting && (n.leader == nil || r.Term != was.Term):
		n.survivor.leads()
		n.leader = controller.NewLeader(controller.LeaderConfig{Node: n.cfg.Name, Fencer: n.fences.choose},
			r.Term, time.Duration(n.now))
		n.leader.Applied(n.con.state, nil)
		n.damped = attribute.Timers{}
		n.damped.Applied(n.con.state, time.Duration(n.now))
		n.dropped = slices.DeleteFunc(n.dropped, func(k command.Kind) bool { return k != command.KindResults }) // were the old one's
		n.conf = false
	case !r.Acting:
		n.leader = nil
	}
}

func (n *Node) nameOf(id membership.RaftID) string {
	if m := n.con.state.MemberByRaftID(uint64(id)); m != nil {
		return m.Name
	}
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("raft id %d", id)
}

// raftMembers proposes the next change of the raft members.
func (n *Node) raftMembers() {
	if seen := n.mem.core.Changes(); n.conf || seen == n.votes.looked && n.now < n.votes.lookAt {
		return
	}
	change, reason := n.votes.change()
	if change.ID == 0 || change.Kind == replica.AddVoter && change.ID != n.cfg.RaftID && n.survivor.unconfirmed() {
		// What is worth a change soon follows on another one, as a learner that catches up does.
		pause := lookAgain
		if n.votes.lookAt != 0 && n.votes.looked == n.mem.core.Changes() {
			pause = min(n.votes.lookPause*5/4, lookAtLast)
		}
		n.votes.looked, n.votes.lookAt, n.votes.lookPause = n.mem.core.Changes(), n.now.Add(pause), pause
		return
	}
	if err := n.con.rep.ProposeConfChange(n.now, n.con.id(), []replica.Change{change}, nil); err != nil {
		return
	}
	n.conf, n.votes.restated[change.ID] = true, true
	n.note(Info, "raft members change", "change", change.String(), "reason", reason)
}
