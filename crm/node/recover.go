package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/node/pair"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// Quorate reports whether a leader with quorum is heard now, which may be this node.
func (n *Node) Quorate() bool { return n.leaderHeard() }

// StoppedAlone names the resources that do not run here any more, though the state says so: without quorum that cannot be recorded.
func (n *Node) StoppedAlone() []string { return n.member.StoppedAlone() }

// OwnFencings lists the fencings that this node has decided on by itself and that the state does not have yet, newest first.
func (n *Node) OwnFencings() (list []api.OwnFencing) {
	if o := n.survivor.order; o != nil && o.pending != nil {
		list = append(list, api.OwnFencing{Target: o.pending.Target, Action: o.pending.FenceOp, By: n.cfg.Name})
	}
	for _, r := range slices.Backward(n.member.UntoldResults()) {
		list = append(list, api.OwnFencing{Target: r.Local.Target, Action: r.Local.FenceOp, By: n.cfg.Name,
			Ended: time.Unix(r.LastChange, 0).UTC(), OK: r.RC == 0, Detail: r.ExitReason})
	}
	return list
}

// Waits says in a sentence or two what this node waits for without quorum, and what an administrator can do; "" with quorum.
func (n *Node) Waits() string {
	v := &n.votes
	d := &v.decision
	if n.leaderHeard() || n.con.state.ClusterID == "" {
		return ""
	}
	if n.runner.hangs {
		return "the runner of this node does not answer: the node takes no part until it does, and the others fence it"
	}
	if n.stalled() {
		return fmt.Sprintf("the storage of this node has not answered for %v: it takes no part until it does", n.StorageSilent().Round(time.Second))
	}
	if older, _ := n.con.rep.Missing(); older {
		if names := v.absent(); len(names) > 0 {
			return fmt.Sprintf("what is stored here is an older copy of this node, and it may lack changes that the others have: it takes no part in votes until it has heard of %s; when you have seen for yourself that the missing nodes are off for good: crm cluster recover %[1]s",
				strings.Join(names, " "))
		}
		return "what is stored here is an older copy of this node: it takes no part in votes until it has caught up with a leader"
	}
	if names := strings.Join(n.DivergedMembers(), " "); n.survivor.unconfirmed() && names != "" {
		return fmt.Sprintf("%s has continued with another history, so this node starts nothing; to keep that side, run there: crm cluster remove %s", names, n.cfg.Name)
	}
	if s := &n.survivor; s.contends() {
		return s.waits()
	}
	if names := strings.Join(v.away(), " "); n.survivor.unconfirmed() && names != "" {
		return fmt.Sprintf("waiting for %s (wait-for-all: this node ran alone and has booted since, so the cluster may have been recovered without it); %s", names, recoverAdvice+names)
	}
	if n.electing() {
		return "a majority of the voters is electing a leader; resources keep running meanwhile"
	}
	if d.Reason == quorum.Majority {
		return "there is a majority of the voters, and no leader yet; if that lasts, \"crm status\" on the voters says what they wait for"
	}
	if n.survivor.taking {
		return "this node is taking over as the only voter"
	}
	away := strings.Join(v.away(), " ")
	advice := recoverAdvice + away
	switch {
	case !slices.Contains(v.conf.Voters, n.cfg.RaftID):
		return fmt.Sprintf("this node does not vote and hears no leader: it waits for %s; %s", away, advice)
	case d.Reason == quorum.Waiting && v.unsettled:
		return fmt.Sprintf("waiting for %s (the voters were being changed, and this node does not know whether they were: the others may have gone on without it); %s", away, advice)
	case d.Reason == quorum.Waiting:
		return fmt.Sprintf("waiting for %s (wait-for-all: this node has not been together with it since it started, so its state may be old); %s", away, advice)
	}
	return fmt.Sprintf("%s (%d of %d, %d are needed): waiting for %s; %s", d.Reason, d.Votes, d.Voters, d.Needed, away, advice)
}

// recoverAdvice is followed by the names of the missing nodes.
const recoverAdvice = "when you have seen for yourself that the missing nodes are off for good: crm cluster recover "

// waits says what a node waits for that tries to continue without its peer.
func (s *survivor) waits() string {
	n := s.n
	name := n.nameOf(s.target)
	advice := "; " + recoverAdvice + strings.Join(n.votes.away(), " ")
	if n.member.Keeps(time.Duration(n.now)) {
		advice = "; this node keeps its services meanwhile and starts nothing" + advice
	}
	at, due := s.machine.TurnAt(n.now, s.facts)
	switch state := s.machine.State(); {
	case state == pair.Surviving:
		return "this node is taking over as the only voter"
	case state == pair.Outvoted:
		return fmt.Sprintf("%s has won at the tie-breaker, and this node waits to be fenced%s", name, advice)
	case state == pair.Claiming && s.trouble != "":
		return fmt.Sprintf("waiting for the tie-breaker before %s is fenced: %s%s", name, s.trouble, advice)
	case state == pair.Waiting && !s.machine.DevicesAnswer():
		return fmt.Sprintf("waiting for fencing of %s, whose fence device does not answer: %s%s", name, s.trouble, advice)
	case s.machine.Failed():
		return fmt.Sprintf("waiting for fencing of %s, which failed and is tried again: %s%s", name, s.trouble, advice)
	case s.order != nil && s.order.pending != nil:
		return fmt.Sprintf("waiting for fencing of %s (%s)", name, s.order.pending.FenceOp)
	case state == pair.Waiting && due && at > n.now:
		return fmt.Sprintf("waiting to fence %s, in %v: it may be fencing this node%s", name, at.Sub(n.now).Round(time.Second), advice)
	}
	return "waiting to fence " + name
}

// away names the voters that are not there, or the members that the only voter waits for after a boot.
func (v *votes) away() (names []string) {
	for _, id := range v.n.survivor.unheardSinceBoot() {
		names = append(names, v.n.nameOf(id))
	}
	for _, id := range v.conf.Voters {
		if id != v.n.cfg.RaftID && !v.n.mem.hears(id) {
			names = append(names, v.n.nameOf(id))
		}
	}
	return names
}

// absent names all members that are not there, with or without a vote.
func (v *votes) absent() (names []string) {
	for _, k := range knownOf(v.n.con.state) {
		if k.Node != v.n.cfg.NodeID && !v.n.mem.alive(k.Node) {
			names = append(names, k.Name)
		}
	}
	return names
}

// alive reports whether a member gives any sign of life. Those without a vote have only streams with each other.
func (m *members) alive(id membership.NodeID) bool {
	return here(m.core.State(id)) || m.core.Streams(id)
}

// Recover makes this node the only voter, by the word of actor, an administrator, that the named members are off. It is for a
// cluster that has lost its majority for good, and for a node that waits after it has started alone. What only the dead had
// stored is lost. The error says what keeps it from being done; when there is none it is done at the next Saved.
// Where a majority is there and waits only because it has older copies, the voters stay, and wait no longer for the named members.
//
// remove says that the named members may have gone on without this node, or could do so together with what they have
// stored: they must be removed from the cluster, so that they are refused when they come back.
func (n *Node) Recover(now membership.Instant, wall time.Time, dead []string, actor string) (remove bool, err error) {
	n.at(now, wall)
	v := &n.votes
	if err := v.mayRecover(dead); err != nil {
		return false, err
	}
	remove = v.mustRemove()
	how := "this node continues as the only voter on an administrator's confirmation"
	if n.survivor.unconfirmed() {
		remove = len(n.DivergedMembers()) > 0
	} else if v.majority() {
		var ids []membership.RaftID
		for _, name := range dead {
			ids = append(ids, membership.RaftID(n.con.state.Member(name).RaftID))
		}
		how, remove, err = "older copies continue on an administrator's confirmation", true, n.con.rep.Waive(now, ids)
	} else if err = n.con.rep.Survive(now); err == nil {
		n.survivor.taking = true
	}
	if err != nil {
		return false, err
	}
	n.survivor.confirmed = true
	for _, name := range dead {
		n.member.ConfirmDown(name, actor, wall)
	}
	n.note(Warn, how, "actor", actor, "off", strings.Join(dead, " "))
	return remove, nil
}

// mustRemove reports whether the voters that are offline could continue with what they have stored. The other one of
// two members cannot: after a boot it waits for this node, even if it ran alone before.
func (v *votes) mustRemove() bool {
	s := v.n.con.state
	if older, _ := v.n.con.rep.Missing(); !older && v.partner() != 0 && len(knownOf(s)) == 2 && s.Feature >= command.Level5 {
		return false
	}
	return !v.missesNothing() || len(v.away()) >= quorum.Needed(len(v.conf.Voters))
}

// mayRecover says what keeps this node from going on without the named members.
func (v *votes) mayRecover(dead []string) error {
	n := v.n
	older, _ := n.con.rep.Missing()
	if n.leaderHeard() {
		return fmt.Errorf("there is a majority of the voters: nothing is to be recovered")
	}
	if v.majority() && !older && !n.survivor.unconfirmed() {
		return fmt.Errorf("there is a majority of the voters: nothing is to be recovered here; if one of them says that it is an older copy, recover there")
	}
	for _, name := range dead {
		mem := n.con.state.Member(name)
		switch {
		case mem == nil:
			return fmt.Errorf("no node is called %q", name)
		case name == n.cfg.Name:
			return fmt.Errorf("%s is this node", name)
		case n.mem.alive(membership.NodeID(mem.NodeID)):
			return fmt.Errorf("node %s is heard: it is not off", name)
		}
	}
	for _, name := range v.away() {
		if !slices.Contains(dead, name) {
			return fmt.Errorf("voter %s is offline, too: name it if it is off, else wait for it", name)
		}
	}
	for _, name := range v.absent() {
		if older && !slices.Contains(dead, name) {
			return fmt.Errorf("node %s is offline, too, and may have changes that this older copy lacks: start it, or name it if it is off for good", name)
		}
	}
	if v.majority() {
		return nil // the voters take the longest log by themselves
	}
	view := n.mem.core.View()
	for i := range view.Members {
		switch p, name := &view.Members[i], n.mem.names[view.Members[i].Node]; {
		case here(p.State) && p.Applied > n.con.rep.Applied():
			return fmt.Errorf("node %s knows more (entry %d, this node has %d): recover there", name, p.Applied, n.con.rep.Applied())
		case p.Applied > n.con.rep.Hello().Last && !slices.Contains(dead, name):
			return fmt.Errorf("node %s is offline, too, and knew more (entry %d, this node has %d): start it and recover there, or name it if it is off for good", name, p.Applied, n.con.rep.Applied())
		}
	}
	return nil
}

// restatement is a change of the raft members that changes nothing on a sole voter, and that it has not proposed yet; ID 0 = none.
//
// A survivor makes itself the only voter past the log, so all who follow it apply its changes to the voters of before. They come to the same
// when the log says something of every member: that the survivor votes, which comes first as raft refuses to demote the last voter, and that
// those are out who were removed before they were made learners. The other one of two needs neither.
func (v *votes) restatement() replica.Change {
	self, members := v.n.cfg.RaftID, v.n.con.state.Members
	if len(v.conf.Voters) != 1 || len(members) <= 2 {
		return replica.Change{}
	}
	if !v.restated[self] {
		return replica.Change{Kind: replica.AddVoter, ID: self}
	}
	for i := range members {
		if id := membership.RaftID(members[i].RaftID); members[i].Removed && !v.restated[id] && !v.knows(id) {
			return replica.Change{Kind: replica.Remove, ID: id}
		}
	}
	return replica.Change{}
}
