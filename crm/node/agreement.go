package node

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/node/pair"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
)

// agreement keeps command.Agreement up to date while two voters are online, and reads it when they have lost each other.
type agreement struct {
	n *Node
	// claimed is the round that this process has claimed last.
	claimed   uint64
	proposeAt membership.Instant
	// frozenUntil is until when the first voter stays the same. After a split that has healed, its device may still be
	// switching the other one off, which must not go first in another split meanwhile.
	frozenUntil membership.Instant

	// priorities are what the policy says to priority-fencing-delay: how long each node is spared.
	priorities map[string]time.Duration
	asked      *controller.Question
	askedFor   uint64 // the status revision of the newest question

	// wanted is what the leader has worked out last, for that state and term.
	wanted     command.Agreement
	wantedFor  *command.State
	wantedTerm uint64

	// read are the terms as of these applied and stored entries.
	read   terms
	readAt [2]uint64
}

// terms are what a node may rely on of the agreement.
type terms struct {
	// first is the voter that goes first; 0 means that this node cannot tell.
	first membership.RaftID
	// preferred says that the configuration prefers that voter.
	preferred bool
	// round is what is claimed at the tie-breaker; 0 means that there is none, or that this node cannot tell.
	round uint64
	// watchdogs says that the other voter may wait for this node's watchdog.
	watchdogs bool
}

// agreementPause is the least time between two proposals.
const agreementPause = 200 * time.Millisecond

// terms reads the agreement. A change that is in this node's log and is not applied here may or may not have been applied
// by the other voter, so only what holds either way counts. Until the two have agreed, the leader goes first.
func (a *agreement) terms() terms {
	n := a.n
	s, rep := n.con.state, n.con.rep
	if n.votes.partner() == 0 && (!n.votes.sole() || s.TieBreaker == nil || len(knownOf(s)) != 2) {
		return terms{}
	}
	if at := [2]uint64{s.Index, rep.Stored()}; at != a.readAt {
		a.read, a.readAt = readTerms(s, rep), at
	}
	t := a.read
	if s.Agreement.First == 0 && t.first != 0 {
		t.first = n.con.lastLeader
	} else if t.first != n.cfg.RaftID && t.first != n.votes.partner() {
		t.first = 0 // it was made by other voters
	}
	return t
}

// byLeader stands for the first voter while there is no agreement.
const byLeader = ^membership.RaftID(0)

func readTerms(s *command.State, rep *replica.Replica) terms {
	agreed := &s.Agreement
	t := terms{first: cmp.Or(membership.RaftID(agreed.First), byLeader), preferred: agreed.Reason != "", watchdogs: agreed.Watchdogs}
	if s.TieBreaker != nil && agreed.Processes != 0 {
		t.round = agreed.Round
	}
	unapplied, err := rep.Unapplied()
	if err != nil {
		return terms{watchdogs: t.watchdogs}
	}
	for i := range unapplied {
		e, err := command.Decode(unapplied[i].Data)
		switch {
		case err != nil || unapplied[i].Kind != replica.KindData:
		case e.Kind == command.KindTieBreaker:
			t.first, t.round = 0, 0
		case e.Kind == command.KindAgreement && e.Agreement != nil:
			next := &e.Agreement.To
			if next.Round != agreed.Round || next.Watchdogs != agreed.Watchdogs {
				t.round = 0
			}
			// The other voter may be claiming, which puts it before any place but the last.
			if next.First != agreed.First || s.TieBreaker != nil && t.round == 0 {
				t.first = 0
			}
			t.watchdogs = t.watchdogs || next.Watchdogs
		}
	}
	return t
}

// work proposes a new agreement when the present one is out of date.
func (a *agreement) work() {
	n := a.n
	s, partner := n.con.state, n.votes.partner()
	if partner == 0 || s.Feature < command.Level5 || n.now < a.proposeAt || !n.con.fresh || n.survivor.machine.State() != pair.Together {
		return
	}
	self, other := s.Member(n.cfg.Name), s.MemberByRaftID(uint64(partner))
	if self == nil || other == nil || !self.Online || !other.Online || !n.leaderHeard() {
		return
	}
	next := s.Agreement
	if n.leader != nil {
		a.askPriorities()
		if a.wantedFor != s || a.wantedTerm != n.con.role.Term {
			a.wanted, a.wantedFor, a.wantedTerm = a.want(self, other), s, n.con.role.Term
		}
		if next = a.wanted; n.now < a.frozenUntil && s.Agreement.First != 0 && next.Processes == s.Agreement.Processes {
			next.First, next.Reason = s.Agreement.First, s.Agreement.Reason
		}
	}
	// A round that may have been claimed is used up once the fencing that followed has ended. Rounds go by the clock, so
	// that they also grow past those of a history that was given up.
	used := a.claimed != 0 && a.claimed == next.Round && len(n.fences.core.Busy()) == 0
	if used || next.Processes != s.Agreement.Processes {
		next.Round = max(next.Round+1, uint64(max(0, n.wall.Unix())))
	}
	if next != s.Agreement {
		a.proposeAt = n.now.Add(agreementPause + 2*n.con.rep.Exchange())
		n.con.proposeOwn(n.now, &command.Entry{Kind: command.KindAgreement, Actor: "cluster", Time: wallMS(n.wall),
			Agreement: &command.AgreementChange{From: s.Agreement, To: next}})
	}
}

// want works out the agreement that the leader self wants. The voter whose fencing would be delayed longer goes first,
// then the one that holds more connections to remote nodes, then the leader.
func (a *agreement) want(self, other *command.Member) command.Agreement {
	s, f := a.n.con.state, &a.n.fences
	f.refresh(s)
	// Where the policy fences nobody, the reset of the loser would be a needless outage.
	_, watchdogs := command.WatchdogTimeout(s.Document)
	watchdogs = watchdogs && options.Enabled(s.Document, a.n.wall, "fencing-enabled") && !options.Enabled(s.Document, a.n.wall, "maintenance-mode")
	next := command.Agreement{First: self.RaftID, Round: s.Agreement.Round, Processes: self.Incarnation + other.Incarnation,
		Watchdogs: watchdogs && s.TieBreaker != nil && len(f.devices) == 0}
	spared := func(m *command.Member) time.Duration { return a.priorities[m.Name] + f.baseDelay(m.Name) }
	connections := func(m *command.Member) (count int) {
		for _, r := range s.Remotes {
			if r.Relay == m.Name && r.Launcher == "" {
				count++
			}
		}
		return count
	}
	order, reason := cmp.Compare(spared(self), spared(other)), "its fencing is delayed longer"
	if order == 0 {
		order, reason = cmp.Compare(connections(self), connections(other)), "it holds more connections to remote nodes"
	}
	if order != 0 {
		next.Reason = reason
	}
	if order < 0 {
		next.First = other.RaftID
	}
	return next
}

// askPriorities asks the policy which voter runs more that is important, when the cluster has come to rest.
func (a *agreement) askPriorities() {
	n, s := a.n, a.n.con.state
	if a.askedFor == s.StatusRevision || len(s.Pending) > 0 || !n.free() {
		return
	}
	a.askedFor = s.StatusRevision
	if ms, err := cib.ParseInterval(options.Property(s.Document, n.wall, "priority-fencing-delay")); err != nil || ms <= 0 {
		a.priorities, a.wantedFor = nil, nil
		return
	}
	a.asked = &controller.Question{State: s, Node: n.cfg.Name, Now: n.wall}
	n.ask(a.asked)
}

// decided takes the answer to that question.
func (a *agreement) decided(answer *controller.Answer) {
	if a.asked == nil || a.asked.Number != answer.Number || answer.Err != nil {
		return
	}
	a.asked, a.priorities, a.wantedFor = nil, map[string]time.Duration{}, nil
	c := answer.Decision.Cluster
	priority := map[string]int32{}
	for _, node := range c.Nodes {
		priority[node.Name] = node.Priority
	}
	self, other := a.n.cfg.Name, a.n.nameOf(a.n.votes.partner())
	for name, rival := range map[string]string{self: other, other: self} {
		if priority[name] > priority[rival] {
			a.priorities[name] = time.Duration(c.Options.PriorityFencingDelay) * time.Second
		}
	}
}
