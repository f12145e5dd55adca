package node

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// votes joins package quorum to the node: whether there is quorum, and who should vote.
type votes struct {
	n *Node
	// decision is kept up to date by update: it is asked for at every input.
	decision quorum.Decision
	conf     replica.ConfState // as of the last update
	since    uint64            // the applied index when its voters were new
	regained regained

	// seenAll: under the configuration of conf this process was caught up with the leader while all voters were
	// there. Until then its log may lack what a former survivor has committed.
	seenAll bool
	resumed bool // it has that from the process before it
	// unsettled: a change of the voters is in the log and not applied. The others may have applied it and gone on without
	// this node, so that seenAll is worth nothing until the outcome is known.
	unsettled bool
	// When the raft members were right, and how membership was then.
	looked    uint64
	lookAt    membership.Instant
	lookPause time.Duration
	restated  map[membership.RaftID]bool // see restatement
	goBy      membership.Instant         // when this node leaves without having given up its vote
}

func (v *votes) init(n *Node) {
	v.n, v.restated = n, map[membership.RaftID]bool{}
	v.update()
}

// update works the decision out again. It is called whenever a voter, or what is known of one, has changed.
func (v *votes) update() {
	now := v.n.con.rep.Members()
	v.lookAt = 0
	if !slices.Equal(now.Voters, v.conf.Voters) || !slices.Equal(now.Outgoing, v.conf.Outgoing) {
		v.forget()
		v.since = v.n.con.rep.Applied()
	}
	v.conf, v.unsettled = now, v.n.con.rep.Reconfigures()
	conf := &v.conf
	in := quorum.Input{Self: v.n.cfg.RaftID}
	all := true
	for _, id := range conf.Voters {
		here := id == in.Self || v.n.mem.hears(id) && !v.n.survivor.excludes(id)
		if here {
			in.Present = append(in.Present, id)
		}
		all = all && here
		if !here && v.n.survivor.isOff(id) {
			in.Fenced = append(in.Fenced, id)
		}
	}
	v.seenAll = v.seenAll || all && !v.unsettled && v.n.con.fresh && slices.Contains(conf.Voters, in.Self)
	in.SeenAll = v.missesNothing()
	was := v.decision.Reason
	v.decision = quorum.Decide(conf.Voters, in)
	if len(conf.Outgoing) > 0 && v.decision.Quorate {
		in.Fenced = nil
		for _, id := range conf.Outgoing {
			if v.n.mem.hears(id) {
				in.Present = append(in.Present, id)
			}
		}
		if d := quorum.Decide(conf.Outgoing, in); !d.Quorate {
			v.decision = d
		}
	}
	v.regained.observe(v.n.now, v.majority(), len(conf.Voters))
	if v.decision.Reason != was && len(conf.Voters) > 1 {
		v.n.note(Info, "quorum", "reason", v.decision.Reason.String(), "votes", v.decision.Votes, "of", v.decision.Voters)
	}
}

// majority reports whether this node and the voters that are there are more than half of the voters.
func (v *votes) majority() bool { return v.decision.Reason == quorum.Majority }

// names are those of the voters.
func (v *votes) names() (list []string) {
	for _, id := range v.conf.Voters {
		if mem := v.n.con.state.MemberByRaftID(uint64(id)); mem != nil {
			list = append(list, mem.Name)
		}
	}
	return list
}

// missesNothing reports whether all that was ever committed is in this node's log, as long as nothing more can be committed
// without it.
func (v *votes) missesNothing() bool { return v.seenAll && !v.unsettled }

// reconfigured tells that the voters are others, or were in between.
func (v *votes) reconfigured() {
	v.forget()
	v.update()
}

// forget resets seenAll when the voters change: former voters may have committed entries without this node.
// A node that was the only voter has all entries, and keeps it.
func (v *votes) forget() {
	v.resumed = v.resumes()
	v.seenAll = v.resumed || v.sole()
	v.n.con.stale()
}

// caughtUpEntries is how many entries a learner may lack to become a voter.
const caughtUpEntries = 100

// change works out the next change of the raft members that the state asks for: new members become learners, removed
// ones leave, and package quorum says who votes. ID 0 = none.
func (v *votes) change() (c replica.Change, reason string) {
	conf := &v.conf
	if len(conf.Outgoing) > 0 {
		return c, ""
	}
	if c = v.restatement(); c.ID != 0 {
		return c, "said for members that know other voters"
	}
	s := v.n.con.state
	for i := range s.Members {
		if mem := &s.Members[i]; !mem.Removed && !v.knows(membership.RaftID(mem.RaftID)) {
			return replica.Change{Kind: replica.AddLearner, ID: membership.RaftID(mem.RaftID)}, "is a member"
		}
	}
	next, ok := quorum.Next(v.candidates(), conf.Voters, v.n.cfg.RaftID)
	switch {
	case ok && next.Add != 0:
		return replica.Change{Kind: replica.AddVoter, ID: next.Add}, next.Reason
	case ok && s.MemberByRaftID(uint64(next.Remove)) != nil:
		return replica.Change{Kind: replica.AddLearner, ID: next.Remove}, next.Reason
	case ok:
		return replica.Change{Kind: replica.Remove, ID: next.Remove}, next.Reason
	}
	for _, id := range conf.Learners {
		if s.MemberByRaftID(uint64(id)) == nil {
			return replica.Change{Kind: replica.Remove, ID: id}, "is no member any more"
		}
	}
	return c, ""
}

// knows reports whether raft gives its log to the member.
func (v *votes) knows(id membership.RaftID) bool {
	return slices.Contains(v.conf.Voters, id) || slices.Contains(v.conf.Outgoing, id) || slices.Contains(v.conf.Learners, id)
}

// candidates are the members as package quorum wants to know them.
func (v *votes) candidates() []quorum.Candidate {
	s := v.n.con.state
	view := v.n.mem.core.View()
	few := v.few(&view)
	var list []quorum.Candidate
	for i := range s.Members {
		mem := &s.Members[i]
		if mem.Removed {
			continue
		}
		c := quorum.Candidate{ID: membership.RaftID(mem.RaftID)}
		if cfg := s.Document.Config.Node(mem.Name); cfg != nil {
			c.Witness, c.Barred = cfg.Witness, strings.EqualFold(cfg.Voter, "no")
		}
		if mem.Name == v.n.cfg.Name {
			c.Present, c.CaughtUp, c.Steady = true, true, v.n.now.Sub(v.n.mem.began)
		} else if p, ok := view.Member(membership.NodeID(mem.NodeID)); ok {
			successor := v.n.released() && mem.Online // a leader that has left decides nothing, not even the leave of others
			c.Barred = c.Barred || leaves(&p) && !successor && (few || !slices.Contains(v.conf.Voters, c.ID))
			c.Present = here(p.State)
			c.CaughtUp = mem.Online && p.State == membership.Reachable && p.Applied+caughtUpEntries >= v.n.con.rep.Applied()
			c.Steady, c.Losses = v.n.now.Sub(p.Since), p.Losses
		}
		list = append(list, c)
	}
	return list
}

// barred reports whether this node votes and is not to, as the configuration has it. Nobody takes the vote of a leader.
func (v *votes) barred() bool {
	cfg := v.n.con.state.Document.Config.Node(v.n.cfg.Name)
	return cfg != nil && strings.EqualFold(cfg.Voter, "no") && len(v.conf.Voters) > 1 && slices.Contains(v.conf.Voters, v.n.cfg.RaftID)
}

// known reports whether all voters that are there have applied who votes. One that has not ignores the call to lead, and raft drops all
// proposals until its election timeout.
func (v *votes) known() bool {
	m := &v.n.mem
	return !slices.ContainsFunc(v.conf.Voters, func(id membership.RaftID) bool { return m.hears(id) && m.core.Applied(m.nodeID(id)) < v.since })
}

// leaves reports whether a member leaves in order, or has left.
func leaves(p *membership.NodeView) bool { return p.Leaving || p.State == membership.Left }

// few reports whether the voters that stay are no majority: then those that leave in order, or have left, give up their
// votes, so that those that stay are the whole. Otherwise they keep them for when they are back.
func (v *votes) few(view *membership.View) bool {
	stay := 0
	for _, id := range v.conf.Voters {
		p, ok := view.Member(v.n.mem.nodeID(id))
		if id == v.n.cfg.RaftID && !v.n.leaving || ok && here(p.State) && !leaves(&p) {
			stay++
		}
	}
	return stay < quorum.Needed(len(v.conf.Voters))
}

// oneOfTwo reports whether a member is one of two voters.
func (v *votes) oneOfTwo(name string) bool {
	return len(v.conf.Voters) == 2 && slices.Contains(v.names(), name)
}

// partner returns the other voter if this node is one of two, and else 0.
func (v *votes) partner() membership.RaftID {
	at := slices.Index(v.conf.Voters, v.n.cfg.RaftID)
	if at < 0 || len(v.conf.Voters) != 2 || len(v.conf.Outgoing) > 0 {
		return 0
	}
	return v.conf.Voters[1-at]
}

// sole reports whether this node is the only voter.
func (v *votes) sole() bool {
	return len(v.conf.Voters) == 1 && v.conf.Voters[0] == v.n.cfg.RaftID && len(v.conf.Outgoing) == 0
}

// nextTick is when a node that leaves goes without having handed over its vote.
func (v *votes) nextTick() membership.Instant {
	if v.goBy != 0 && v.n.released() {
		return max(v.goBy, v.n.now)
	}
	return never
}
