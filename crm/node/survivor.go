package node

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/node/pair"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// survivor joins package pair to the node. It gathers the facts, and carries out what the protocol asks for: claims,
// queries of the fence devices, the fencing and the takeover. docs/architecture.md says why that is safe.
type survivor struct {
	n       *Node
	machine pair.Machine
	facts   pair.Facts // as of the last step

	// target is the member that is to be fenced next; 0 means that none is missing.
	target membership.RaftID
	// isolated says that this node has lost its remote nodes together with the other voter.
	isolated bool
	// aborted says that the last stream to the other voter ended by a TCP reset, which a firewall can send to both.
	aborted bool
	order   *order
	proofs  map[membership.RaftID]proof
	// trouble says why the last fencing came to nothing, or why the devices or the tie-breaker gave no answer.
	trouble string

	// followers have accepted this process as their leader, and confirmed says that it need not wait for them.
	followers map[membership.RaftID]bool
	confirmed bool

	taking    bool   // the replica is becoming the only voter
	recovered bool   // it has become that, and does not lead yet
	outlived  string // the voter by whose fencing it does, until this node leads
}

// order is a fencing that this node has decided on by itself.
type order struct {
	target  membership.RaftID
	cause   membership.Cause     // why it cannot be worked with
	asked   *controller.Question // what the policy says to it; nil = not asked yet
	pending *command.Pending     // set once it has begun
	boot    string               // of the target when a switch was asked; "" = none was, or it has taken part in raft since
}

// Handicaps at the tie-breaker: of the voter that the configuration does not prefer, and of one that is isolated.
const secondHandicap, isolatedHandicap = time.Second, 2 * time.Second

func (s *survivor) init(n *Node) {
	s.n, s.proofs, s.followers = n, map[membership.RaftID]proof{}, map[membership.RaftID]bool{}
	s.machine = pair.New(pair.Times{Poll: time.Second, Retry: timing.FenceRetry, Lead: timing.Lead, Restart: timing.LeastTurn, Boot: timing.Boot})
}

// work makes a step of the protocol.
func (s *survivor) work() {
	n, was := s.n, s.machine.State()
	s.confirm()
	if s.contends() {
		n.agreement.frozenUntil = n.now.Add(s.facts.Turn)
	}
	s.facts = s.gather()
	requests := s.machine.Step(n.now, s.facts)
	state := s.machine.State()
	if state != was {
		n.note(Info, "two voters", "state", state.String(), "was", was.String())
	}
	if state != pair.Fencing || requests.Fence {
		s.dropOrder()
	}
	if requests.Claim {
		n.claimant.claim(s.facts.Round, false)
	}
	if requests.Query {
		n.fences.queryPower(n.nameOf(s.target))
	}
	if requests.Fence {
		s.order = &order{target: s.target, cause: n.fences.peer(n.nameOf(s.target)).Cause}
	}
	switch state {
	case pair.Together:
		s.isolated, s.trouble, n.fences.query = false, "", nil
		n.claimant.idle()
	case pair.Fencing:
		s.askPolicy()
	case pair.Surviving:
		s.takeOver()
	case pair.Starting, pair.Claiming, pair.Outvoted, pair.Waiting, pair.Pausing:
	}
}

// nextTick is when work has something to do by itself.
func (s *survivor) nextTick() membership.Instant { return s.machine.NextTick(s.n.now, s.facts) }

// contends reports whether this node has given its peer up, and tries to continue without it.
func (s *survivor) contends() bool {
	state := s.machine.State()
	return state != pair.Together && state != pair.Starting
}

// missing lists the members without which this node may not simply continue.
func (s *survivor) missing() []membership.RaftID {
	v := &s.n.votes
	if other := v.partner(); other != 0 && !v.majority() {
		return []membership.RaftID{other}
	}
	return s.unheardSinceBoot()
}

// gather collects what the protocol decides by.
func (s *survivor) gather() pair.Facts {
	n := s.n
	missing := s.missing()
	if s.target = 0; len(missing) == 0 {
		return pair.Facts{}
	}
	f := pair.Facts{Peer: pair.Off, Current: n.votes.partner() != 0 && n.votes.missesNothing()}
	s.target = missing[max(0, slices.IndexFunc(missing, func(id membership.RaftID) bool { return !s.isOff(id) }))]
	name := n.nameOf(s.target)
	peer := n.fences.peer(name)
	terms := n.agreement.terms()
	if !s.taking && !s.isOff(s.target) {
		f.Peer = s.judge(&peer, terms.watchdogs)
	}
	f.Round, f.Watchdogs, f.Turn = terms.round, terms.watchdogs, n.fences.turn(name)
	// Only a fence device can end a node that has continued alone, and an older copy must not overrule it.
	if terms.watchdogs || n.votes.unsettled || n.cfg.Replica.Doubted {
		if !f.Current {
			f.Round = 0
		}
	} else {
		f.StartsAlone = !options.Enabled(n.con.state.Document, n.wall, "wait-for-all")
	}
	// To continue takes a save, so a node whose storage is late would switch off the only one that can work.
	f.Able = !n.leaving && !n.stalled() && n.StorageSilent() < slowSave && !n.fences.learning() && !n.fences.doubting(name) &&
		(n.started || n.votes.resumed || !f.Current) && (!terms.watchdogs || n.self.countedOn())

	// As the survivor, an isolated node would fence healthy remote nodes. So it lets the other one go first.
	s.isolated = s.isolated || peer.State == membership.Lost && !peer.Closed && n.relay.HearsNone(n.now)
	if f.LastPlace = pair.Third; s.target < n.cfg.RaftID {
		f.LastPlace = pair.Fourth
	}
	switch {
	case s.isolated:
		f.Place, f.Handicap = f.LastPlace, isolatedHandicap
	case terms.first == 0, n.con.lastLeader == 0: // the peer does not wait long for a process that it has seen end
		f.Place = f.LastPlace
	case terms.first != n.cfg.RaftID:
		if f.Place = pair.Second; terms.preferred {
			f.Handicap = secondHandicap
		}
	}
	return f
}

// judge says what is known of a missing member that is not off for certain. Where watchdogs fence there is no time for patience.
func (s *survivor) judge(p *membership.NodeView, watchdogs bool) pair.Peer {
	m := &s.n.mem
	switch {
	case s.excludes(s.target):
	case here(p.State):
		return pair.Unsettled
	case p.State == membership.Unknown && s.n.now < m.began.Add(max(timing.LeastTurn, 2*m.timing.Dead)):
		return pair.Unsettled
	case p.State == membership.Cut && p.Cause == membership.Stalled:
		return pair.Stalled
	case p.State == membership.Cut && !watchdogs && s.n.now < p.Since.Add(membership.Patience):
		return pair.Unsettled
	case p.State == membership.Lost && p.Closed && !s.aborted:
		return pair.Ended
	}
	return pair.Silent
}

// StreamAborted tells, before StreamDown, whether a stream to a peer has ended by a TCP reset and not by an orderly close.
func (n *Node) StreamAborted(id membership.NodeID, aborted bool) {
	if n.mem.raftID(id) == n.votes.partner() {
		n.survivor.aborted = aborted
	}
}

// claimed takes what has come of the claim of a round. problem says why the tie-breaker has not answered.
func (s *survivor) claimed(round uint64, outcome pair.Claim, problem string) {
	switch outcome {
	case pair.Unanswered:
		s.report("the tie-breaker does not answer", problem)
	case pair.Won:
		s.n.note(Info, "this node has won at the tie-breaker", "round", round)
	case pair.Lost:
		s.n.note(Warn, "this node has lost at the tie-breaker", "round", round)
	}
	s.machine.Claimed(s.n.now, round, outcome)
}

// queried takes what the fence devices have said of the target. problem says why they have not answered.
func (s *survivor) queried(power pair.Power, problem string) {
	if power == pair.NoAnswer {
		s.report("the fence device of the other voter does not answer", problem)
	}
	s.machine.Queried(s.n.now, power)
}

// report logs a problem that recurs each time that it is another one.
func (s *survivor) report(what, problem string) {
	if s.trouble != problem {
		s.n.note(Warn, what, "error", problem)
	}
	s.trouble = problem
}

// askPolicy asks whether the target is to be fenced, as soon as a question can be asked.
func (s *survivor) askPolicy() {
	n, o := s.n, s.order
	if o == nil || o.asked != nil || !n.free() {
		return
	}
	var err error
	if o.asked, err = n.member.Fence(n.nameOf(o.target), n.wall); err != nil {
		s.failed(err.Error())
		return
	}
	n.ask(o.asked)
}

// decided begins the fencing if the policy wants it.
func (s *survivor) decided(a *controller.Answer) {
	n, o := s.n, s.order
	if o == nil || o.asked == nil || o.asked.Number != a.Number {
		return
	}
	p, err := n.member.Fenced(n.nameOf(o.target), fencingReason(o.cause), o.asked, a, n.wall)
	if err != nil {
		s.failed(err.Error())
		return
	}
	o.pending = &p
	if n.fences.switches(p.Target) {
		o.boot = n.fences.bootOf(p.Target)
	}
	n.fences.do(p)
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

// ordered reports whether a fencing is one that this node has decided on by itself and still wants.
func (s *survivor) ordered(id command.ActionID) bool {
	return s.order != nil && s.order.pending != nil && s.order.pending.ID == id && !s.n.leaving
}

// dropOrder gives up this node's own fencing. What a device is doing already goes on, and its success is recorded as late.
func (s *survivor) dropOrder() {
	o := s.order
	if o == nil {
		return
	}
	s.order = nil
	if o.pending != nil && s.n.fences.orders[orderID(o.pending)] != nil {
		s.n.fences.cancel(orderID(o.pending))
	}
	s.n.votes.update() // the target may have been excluded
}

// failed ends an attempt that has come to nothing.
func (s *survivor) failed(why string) {
	s.order, s.trouble = nil, why
	s.machine.FencingFailed()
	s.n.note(Warn, "the other voter is not fenced", "error", why)
}

// feedsItself reports whether this node may keep its watchdog from running out while it has lost the other voter.
func (s *survivor) feedsItself() bool {
	terms := s.n.agreement.terms()
	return !terms.watchdogs || s.machine.Won(terms.round)
}

// mayWaitOut reports whether a fencing may consist in waiting for the target's watchdog. A node that may have continued
// alone feeds its own, unless the two have agreed that only the winner at the tie-breaker does.
func (s *survivor) mayWaitOut(p *command.Pending) bool {
	if s.n.votes.oneOfTwo(p.Target) {
		return s.n.agreement.terms().watchdogs
	}
	return p.ID.Term != 0
}

// hasWaitedOut reports whether such a fencing, whose time has passed, proves that the target has been reset.
func (s *survivor) hasWaitedOut(p *command.Pending) bool {
	if !s.n.votes.oneOfTwo(p.Target) {
		return p.ID.Term != 0
	}
	terms := s.n.agreement.terms()
	return terms.watchdogs && s.machine.Won(terms.round) && (p.ID.Term != 0 || s.ordered(p.ID))
}

// takeOver makes this node the only voter.
func (s *survivor) takeOver() {
	n := s.n
	if s.taking || n.leaving || n.stalled() {
		return
	}
	if s.confirmed = true; n.votes.sole() {
		return
	}
	if err := n.con.rep.Survive(n.now); err != nil {
		n.note(Debug, "take over", "error", err)
		return // asked again at the next input
	}
	s.taking = true
	if _, fenced := s.proofs[s.target]; fenced {
		s.outlived = n.nameOf(s.target)
	}
	n.note(Warn, "this node continues as the only voter", "former voters", len(n.votes.conf.Voters))
}

// saved looks whether the replica has become the only voter.
func (s *survivor) saved() {
	if s.taking && !s.n.con.rep.Surviving() {
		s.taking, s.recovered = false, true
		clear(s.n.votes.restated)
		maps.DeleteFunc(s.proofs, func(_ membership.RaftID, p proof) bool { return p.excluded })
		s.n.votes.reconfigured()
		s.n.mem.configure()
	}
}

// leads tells that this node has begun to lead. If it is as the survivor, it has applied what its log held uncommitted. That may have
// admitted a process of the other one, which the fencing has ended as well.
func (s *survivor) leads() {
	s.n.beginLineage(s.recovered)
	s.recovered = false
	if s.outlived != "" {
		s.n.member.FencedAll(s.n.con.state.Member(s.outlived))
		s.outlived = ""
	}
}

// untold reports whether the log does not have yet what this node knows of the other voter: a decision would fence it again.
func (s *survivor) untold() bool {
	if !s.n.member.Untold() {
		return false
	}
	mem := s.n.con.state.Member(s.n.cfg.Name)
	return mem != nil && mem.Incarnation == uint64(s.n.cfg.Incarnation) // else it has to join before it can tell
}
