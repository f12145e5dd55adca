package node

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// votes joins package quorum to the node: whether there is quorum, who should vote, and how one of two voters goes on
// alone. The argument why that is safe is in docs/architecture.md, "Two nodes".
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
	fenced    map[membership.RaftID]proof
	restated  map[membership.RaftID]bool // see restatement
	order     *order
	hold      hold
	retryAt   membership.Instant // for the next order after one that failed
	trouble   string             // why the last order came to nothing
	taking    bool               // the replica is becoming the only voter
	recovered bool               // it has become that, and does not lead yet
	outlived  string             // the voter by whose fencing it does, until this node leads
	goBy      membership.Instant // when this node leaves without having given up its vote
}

// proof says that a voter was switched off.
type proof struct {
	running membership.Incarnation // of the process that was heard last before
	at      membership.Instant
	// excluded: that process began during the fencing and may have outlived it. The proof ends with its exclusion.
	excluded bool
}

// order is a fencing of the other voter that this node decided on by itself.
type order struct {
	target  membership.RaftID
	running membership.Incarnation // of the target, as heard last
	cause   membership.Cause       // why it cannot be worked with
	at      membership.Instant     // when it is to begin
	longer  time.Duration          // by which at is put off when it has come, unless the target is off
	looks   []string               // runs that ask whether it is
	untried bool                   // it waits out timing.FirstHeadStart, or is last in line
	yields  bool                   // it waits for nothing but a head start that may outlast the quorum timeout
	asked   *controller.Question   // what the policy says to it; nil = not asked yet
	pending *command.Pending       // set once it has begun
	boot    string                 // of the target when a switch was asked; "" = none was, or it has taken part in raft since
}

func (v *votes) init(n *Node) {
	v.n, v.fenced, v.restated = n, map[membership.RaftID]proof{}, map[membership.RaftID]bool{}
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
		here := id == in.Self || v.n.mem.hears(id) && !v.excludes(id)
		if here {
			in.Present = append(in.Present, id)
		}
		all = all && here
		if _, ok := v.fenced[id]; ok || !here && v.n.mem.left(id) {
			in.Fenced = append(in.Fenced, id)
		}
	}
	v.seenAll = v.seenAll || all && !v.unsettled && v.n.con.fresh && slices.Contains(conf.Voters, in.Self)
	in.SeenAll = v.missesNothing()
	was := v.decision.Reason
	v.decision = quorum.Decide(quorum.Config{Voters: conf.Voters}, in)
	if len(conf.Outgoing) > 0 && v.decision.Quorate {
		in.Fenced = nil
		for _, id := range conf.Outgoing {
			if v.n.mem.hears(id) {
				in.Present = append(in.Present, id)
			}
		}
		if d := quorum.Decide(quorum.Config{Voters: conf.Outgoing}, in); !d.Quorate {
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
	v.seenAll = v.resumed || len(v.conf.Voters) == 1 && v.conf.Voters[0] == v.n.cfg.RaftID && len(v.conf.Outgoing) == 0
	v.n.con.stale()
}

// unheard drops what is known of a voter that is there again, or as another process.
func (v *votes) unheard() {
	if len(v.fenced) == 0 {
		return
	}
	view := v.n.mem.core.View()
	for i := range view.Members {
		p := &view.Members[i]
		id := v.n.mem.raftID(p.Node)
		f, ok := v.fenced[id]
		// It was there when its power went off, and is noticed as lost only now; but not for longer than that takes.
		if ok && (p.Incarnation != f.running || here(p.State) && v.n.now > f.at.Add(3*v.n.mem.timing.Dead)) {
			delete(v.fenced, id)
		}
	}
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

// act lets one of two voters settle the loss of the other.
func (v *votes) act() {
	switch {
	case v.n.leaving, v.n.stalled():
	case v.decision.Reason == quorum.Survivor && len(v.conf.Voters) == 2: // of four, two would have to agree on it
		v.takeOver()
	case v.decision.Reason == quorum.Split && len(v.decision.MayFence) == 1 && !v.yields():
		v.fence(v.decision.MayFence[0])
	}
	if v.majority() {
		v.trouble = ""
	}
	if v.order != nil && !v.wants(v.order.target) {
		excluded := v.excludes(v.order.target)
		v.order = nil // if it has begun, it ends, and is told as what it was
		if excluded {
			v.update()
		}
	}
}

// yields reports whether this node begins no fencing of the other voter now. To go on alone takes a save, so a node whose storage is late
// would switch off the only one that can work; and a node that is taking over has its proof already.
func (v *votes) yields() bool { return v.taking || v.n.StorageSilent() >= slowSave }

// settles reports whether this node fences the other one of two, and that has not failed yet. Its services run on meanwhile: the other
// one starts them only when it has fenced this node, and devices may take longer than quorum-timeout.
func (v *votes) settles() bool {
	return v.order != nil && (v.order.pending != nil || v.order.yields) && v.trouble == "" && v.wants(v.order.target)
}

// oneOfTwo reports whether a member is one of two voters.
func (v *votes) oneOfTwo(name string) bool {
	return len(v.conf.Voters) == 2 && slices.Contains(v.names(), name)
}

// wants reports whether this node is still to fence the voter by itself.
func (v *votes) wants(id membership.RaftID) bool {
	return v.decision.Reason == quorum.Split && slices.Contains(v.decision.MayFence, id) && !v.n.leaving
}

// ordered reports whether a fencing is one that this node decided on by itself and still wants.
func (v *votes) ordered(id command.ActionID) bool {
	return v.order != nil && v.order.pending != nil && v.order.pending.ID == id && v.wants(v.order.target)
}

// fence begins the fencing of the other voter when it is due.
func (v *votes) fence(id membership.RaftID) {
	n := v.n
	if v.order == nil {
		if n.now < v.retryAt || !n.started && !v.resumed || n.fences.doubting(n.nameOf(id)) {
			return
		}
		if v.order = v.due(id); v.order == nil {
			return
		}
	}
	if v.order.asked != nil || n.now < v.order.at || !n.free() {
		return
	}
	if o := v.order; o.longer > 0 {
		n.note(Warn, "the other voter has a head start, unless it is off: its fence device is slow, or was never used", "peer", n.nameOf(id), "for", o.longer)
		o.at, o.longer, o.looks = o.at.Add(o.longer), 0, n.fences.askOff(n.nameOf(id))
		return
	}
	q, err := n.member.Fence(n.nameOf(id), n.wall)
	if err != nil {
		v.failed(err.Error())
		return
	}
	v.order.asked = q
	n.ask(q)
}

// decided begins the fencing of the other voter as the policy wants it, if it is still wanted.
func (v *votes) decided(a *controller.Answer) {
	o := v.order
	if o == nil || o.asked == nil || o.asked.Number != a.Number || o.pending != nil || !v.wants(o.target) {
		return
	}
	p, err := v.n.member.Fenced(v.n.nameOf(o.target), fencingReason(o.cause), o.asked, a, v.n.wall)
	if err != nil {
		v.failed(err.Error())
		return
	}
	o.pending = &p
	if v.n.fences.switches(p.Target) {
		o.boot = v.n.fences.bootOf(p.Target)
	}
	v.n.fences.do(p)
}

// fencingReason says why one of two voters fences the other.
func fencingReason(cause membership.Cause) string {
	switch cause {
	case membership.Stalled:
		return "the node hangs: " + cause.String()
	case membership.Reset:
		return "the node is lost: its daemon has ended without leaving the cluster"
	case membership.Silence, membership.NeverHeard:
		return "the node is lost: " + cause.String()
	default:
		return "the node is cut off: " + cause.String()
	}
}

// due gives the order to fence the other voter: at once when it is dead, and after a while when it lives, but cannot be
// worked with. The leader goes first.
func (v *votes) due(id membership.RaftID) *order {
	n := v.n
	view := n.mem.core.View()
	p, ok := view.Member(n.mem.nodeID(id))
	if !ok {
		return nil
	}
	o := &order{target: id, running: p.Incarnation, cause: p.Cause, at: n.now}
	switch {
	case p.State == membership.Cut && p.Cause == membership.Stalled:
		return o // it has had its time, and fences nobody (yields)
	case !here(p.State) && n.con.lastLeader == 0:
		o.at, o.longer, o.untried, o.yields = o.at.Add(timing.LeastHeadStart), v.lastInLine(id)-timing.LeastHeadStart, true, true
		return o
	case p.State == membership.Lost && !p.Closed && n.con.lastLeader == n.cfg.RaftID && v.trouble == "" && n.relay.HearsNone(n.now):
		// It may be this node that is cut off. As the survivor it would fence the remote nodes too, so the other one goes first.
		o.at, o.longer, o.yields = o.at.Add(timing.LeastHeadStart), v.lastInLine(id)-timing.LeastHeadStart, true
		return o
	case p.State == membership.Cut:
		o.at = max(o.at, p.Since.Add(membership.Patience))
	case p.State != membership.Lost:
		return nil
	}
	if n.con.lastLeader != n.cfg.RaftID {
		wait := n.fences.headStart(!p.Closed && p.Cause != membership.Stalled && v.trouble == "") // after a failure it has had its time
		o.untried = wait == timing.FirstHeadStart
		o.at, o.longer, o.yields = o.at.Add(timing.LeastHeadStart), wait-timing.LeastHeadStart, p.State == membership.Lost && wait > timing.LeastHeadStart
	}
	return o
}

// fencingEnded tells that a fencing that this node carried out has ended. running is the process of the target that was heard when it began.
func (v *votes) fencingEnded(p *command.Pending, ok bool, detail string, running membership.Incarnation) {
	own := v.order != nil && v.order.pending != nil && v.order.pending.ID == p.ID
	if mem := v.n.con.state.Member(p.Target); ok && p.FenceOp != "on" && mem != nil {
		view := v.n.mem.core.View()
		target, _ := view.Member(membership.NodeID(mem.NodeID))
		id := membership.RaftID(mem.RaftID)
		// Of a machine that was switched on again meanwhile it proves nothing any more, unless that was kept out of raft.
		if excluded := own && v.excludes(id); excluded || target.Incarnation == running {
			v.fenced[id] = proof{running: target.Incarnation, at: v.n.now, excluded: excluded}
		}
	}
	switch {
	case own && !ok:
		v.failed(detail)
	case own:
		v.order, v.trouble = nil, ""
	}
	v.update()
}

func (v *votes) failed(why string) {
	v.order, v.trouble, v.retryAt = nil, why, v.n.now.Add(timing.FenceRetry)
	v.n.note(Warn, "the other voter is not fenced", "error", why, "again in", timing.FenceRetry)
}

// takeOver makes this node the only voter.
func (v *votes) takeOver() {
	if v.taking {
		return
	}
	if err := v.n.con.rep.Survive(v.n.now); err != nil {
		v.n.note(Debug, "take over", "error", err)
		return // asked again at the next input
	}
	v.taking = true
	for id := range v.fenced {
		v.outlived = v.n.nameOf(id)
	}
	v.n.note(Warn, "this node continues as the only voter", "former voters", len(v.conf.Voters))
}

// saved looks whether the replica has become the only voter.
func (v *votes) saved() {
	if v.taking && !v.n.con.rep.Surviving() {
		v.taking, v.recovered = false, true
		clear(v.restated)
		maps.DeleteFunc(v.fenced, func(_ membership.RaftID, p proof) bool { return p.excluded })
		v.reconfigured()
		v.n.mem.configure()
	}
}

// leads tells that this node has begun to lead. If it is as the survivor, it has applied what its log held uncommitted. That may have
// admitted a process of the other one, which the fencing has ended as well.
func (v *votes) leads() {
	v.n.beginLineage(v.recovered)
	v.recovered = false
	if v.outlived != "" {
		v.n.member.FencedAll(v.n.con.state.Member(v.outlived))
		v.outlived = ""
	}
}

// untold reports whether the log does not have yet what this node knows of the other voter: a decision would fence it again.
func (v *votes) untold() bool {
	if !v.n.member.Untold() {
		return false
	}
	mem := v.n.con.state.Member(v.n.cfg.Name)
	return mem != nil && mem.Incarnation == uint64(v.n.cfg.Incarnation) // else it has to join before it can tell
}

// nextTick is when act has something to do by itself.
func (v *votes) nextTick() membership.Instant {
	switch {
	case v.goBy != 0 && v.n.released():
		return max(v.goBy, v.n.now)
	case v.decision.Reason != quorum.Split || len(v.decision.MayFence) == 0 || v.n.leaving || v.yields(): // as in act
	case v.order == nil && v.retryAt > v.n.now:
		return v.retryAt
	case v.order == nil: // it waits for what membership finds out
	case v.order.asked == nil && v.n.free():
		return v.order.at
	}
	return 1<<63 - 1
}
