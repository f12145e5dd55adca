// Package pair decides when a node may continue without the other one of two voters.
//
// Such a node has no majority, and cannot tell a dead peer from a broken network. It continues only after it has fenced
// the peer. A fence device carries out an order even if the node that gave it has lost its power meanwhile, so two
// nodes that fence at about the same time both end up off. This package therefore decides who goes first: by a claim at
// a tie-breaker if there is one, and otherwise by turns. Whether the peer is to be fenced at all is left to the policy.
//
// A Machine has no clock and does no I/O. Its owner calls Step whenever Facts may have changed and at NextTick, carries
// out what Step asks for, and reports each outcome once. The transitions are in transitions.go.
package pair

import (
	"math"
	"time"

	"github.com/quorate/quorate/membership"
)

// State is what a node is doing about its peer.
type State uint8

// The states.
const (
	// Together: the peer takes part, or there is none.
	Together State = iota
	// Starting: the peer is missing and may have continued without this node, which therefore does nothing.
	Starting
	// Claiming: the node asks the tie-breaker.
	Claiming
	// Outvoted: the peer's claim stands at the tie-breaker.
	Outvoted
	// Waiting: the node waits for its turn to fence.
	Waiting
	// Fencing: the node asks the policy, and fences the peer if the policy wants that.
	Fencing
	// Pausing: the fencing has failed or was refused.
	Pausing
	// Surviving: the peer is off for certain, and the node makes itself the only voter.
	Surviving
)

// String returns the name of the state.
func (s State) String() string {
	return [...]string{"together", "starting", "claiming", "outvoted", "waiting", "fencing", "pausing", "surviving"}[s]
}

// Peer is what a node knows of the other one.
type Peer uint8

// What can be known of the peer.
const (
	// Present: it takes part.
	Present Peer = iota
	// Unsettled: it does not take part, and it is too early to give it up.
	Unsettled
	// Silent: it may be dead, or cut off and about to fence this node.
	Silent
	// Ended: its process has ended. A new one takes the last turn.
	Ended
	// Stalled: it reports that it cannot work, and fences nobody.
	Stalled
	// Off: it has been fenced, or has said goodbye.
	Off
)

// Place is the number of turns that a node waits before it fences. Two nodes never have the same place.
type Place uint8

// The places.
const (
	First  Place = 0
	Second Place = 1
	// Third and Fourth are for nodes that cannot rely on First or Second; the lower raft id takes Third. They are two turns
	// apart, because a query that hangs can delay the beginning of one node's wait by nearly a turn.
	Third  Place = 3
	Fourth Place = 5
)

// Facts are what a node knows at one moment.
type Facts struct {
	Peer Peer
	// Current says that the peer cannot have continued without this node. A boot ends that.
	Current bool
	// StartsAlone says that a node which is not Current may fence its peer even without a claim.
	StartsAlone bool
	// Able says that the node could work alone: it is not leaving, and its storage answers.
	Able bool
	// Place is the node's place in line. LastPlace is Third or Fourth, and counts when the tie-breaker gives no answer.
	Place, LastPlace Place
	// Round is the round to claim at the tie-breaker; 0 means that there is none to ask.
	Round uint64
	// Watchdogs says that there is no fence device, and that a node whose claim does not stand is reset by its watchdog.
	Watchdogs bool
	// Turn is the longest time that a node may take to give its peer up, to use its Times.Lead, and to switch the peer off.
	Turn time.Duration
	// Handicap is how long the node lets its peer claim first.
	Handicap time.Duration
}

// Claim is the outcome of a claim at the tie-breaker.
type Claim uint8

// Outcomes of a claim.
const (
	Unanswered Claim = iota
	Won
	Lost
)

// Power is the outcome of asking the fence devices about the peer.
type Power uint8

// Outcomes of asking the fence devices.
const (
	// NoAnswer: no level of devices has answered.
	NoAnswer Power = iota
	// MayBeOn: a level has answered, and has not said that the peer is off.
	MayBeOn
	// IsOff: all devices of a level say that the peer has no power.
	IsOff
)

// Requests are what a Step asks for.
type Requests struct {
	// Claim asks for a claim of Facts.Round; the outcome goes to Claimed.
	Claim bool
	// Query asks the fence devices about the peer; the outcome goes to Queried.
	Query bool
	// Fence asks for the fencing. A failure goes to FencingFailed, and a success shows in Facts.Peer.
	Fence bool
}

// Times are the pauses of the protocol.
type Times struct {
	// Poll is the pause before the tie-breaker or the fence devices are asked again.
	Poll time.Duration
	// Retry is the pause after a fencing or a query that has failed.
	Retry time.Duration
	// Lead is how long the first node may begin attempts. A later one could run into the turn of its peer.
	Lead time.Duration
	// Restart is the time that a peer whose process has ended gets to start another one.
	Restart time.Duration
	// Boot is how long a node that is not Current waits for its peer before it claims or fences.
	Boot time.Duration
}

// never is later than any other time.
const never = membership.Instant(math.MaxInt64)

// poll is a question that is repeated, one at a time.
type poll struct {
	out  bool
	next membership.Instant
}

// take reports whether the question is to be asked now, and notes that it is out.
func (p *poll) take(now membership.Instant) bool {
	if p.out || now < p.next {
		return false
	}
	p.out = true
	return true
}

// split is what a node has learned since it lost its peer.
type split struct {
	since membership.Instant
	// claim is the outcome for round. It is Unanswered until the tie-breaker has named a holder.
	claim Claim
	round uint64
	// claimFailed says that the tie-breaker has failed to answer, and gaveUp that the node has taken its last place for that.
	claimFailed, gaveUp bool
	// power is the newest answer of the fence devices, and answering is since when they have answered without a break.
	power     Power
	answering membership.Instant
	// interrupted says that a fence device has failed to answer.
	interrupted bool
	// failed says that a fencing has failed, and ended that it is the one that was asked for last.
	failed, ended   bool
	claims, queries poll
}

// Machine is the protocol of one node. Make it with New.
type Machine struct {
	times Times
	state State
	// entered is when the state began.
	entered membership.Instant
	split
}

// New returns a machine in the state Together.
func New(times Times) Machine { return Machine{times: times} }

// State returns the present state.
func (m *Machine) State() State { return m.state }

// Failed reports whether a fencing has failed since the peer was lost.
func (m *Machine) Failed() bool { return m.failed }

// DevicesAnswer reports whether the fence devices have answered the newest query, or have not been asked.
func (m *Machine) DevicesAnswer() bool { return !m.interrupted || m.power != NoAnswer }

// Won reports whether this node's claim of the round stands.
func (m *Machine) Won(round uint64) bool { return m.outcome(round) == Won }

// outcome is what has come of the claim of a round.
func (m *Machine) outcome(round uint64) Claim {
	if round == 0 || round != m.round {
		return Unanswered
	}
	return m.claim
}

// Step makes the transitions that are due, and returns what is to be done.
func (m *Machine) Step(now membership.Instant, f Facts) Requests { return m.step(transitions, now, &f) }

func (m *Machine) step(table []transition, now membership.Instant, f *Facts) (r Requests) {
	for t := m.next(table, now, f); t != nil; t = m.next(table, now, f) {
		if m.state == Together || m.state == Starting || t.to == Together {
			m.split = split{since: now}
		}
		if t.effect != nil {
			t.effect(m)
		}
		m.state, m.entered, r.Fence = t.to, now, t.to == Fencing
	}
	r.Claim = m.claimsNow(f) && now >= m.since.Add(f.Handicap) && m.claims.take(now)
	r.Query = m.queriesNow(now, f) && m.queries.take(now)
	return r
}

// claimsNow reports whether the tie-breaker is being asked. A node that has given up waiting for it keeps asking.
func (m *Machine) claimsNow(f *Facts) bool {
	return (m.state == Claiming || m.state == Waiting && m.gaveUp) && f.Able && f.Round != 0 && m.outcome(f.Round) == Unanswered
}

// queriesNow reports whether the fence devices are being asked. Many serve one client at a time, so a node that is
// about to fence leaves them alone.
func (m *Machine) queriesNow(now membership.Instant, f *Facts) bool {
	return f.Able && !f.Watchdogs && m.entitled(f) && (m.state == Waiting && m.place(now, f) != First || m.state == Outvoted || m.state == Claiming && m.claimFailed)
}

// Claimed takes the outcome of a claim of the round.
func (m *Machine) Claimed(now membership.Instant, round uint64, c Claim) {
	m.claims = poll{next: now.Add(m.times.Poll)}
	m.claimFailed = m.claimFailed || c == Unanswered
	m.claim, m.round = c, round
}

// Queried takes what the fence devices have said.
func (m *Machine) Queried(now membership.Instant, p Power) {
	m.queries = poll{next: now.Add(m.times.Poll)}
	if p == NoAnswer {
		m.queries.next = now.Add(m.times.Retry)
	}
	if m.power == NoAnswer {
		m.answering = now
	}
	m.power, m.interrupted = p, m.interrupted || p == NoAnswer
}

// FencingFailed says that the fencing has failed, or that the policy does not want it.
func (m *Machine) FencingFailed() { m.ended = true }

// entitled reports whether the node may continue when its peer is off.
func (m *Machine) entitled(f *Facts) bool { return f.Current || f.StartsAlone || m.Won(f.Round) }

// place is the node's place in line as things stand.
func (m *Machine) place(now membership.Instant, f *Facts) Place {
	switch {
	case f.Peer == Stalled:
		return First
	case m.gaveUp:
		return f.LastPlace
	case m.Won(f.Round) && !f.Current:
		return Second // its peer may be fencing it without a claim, and learns of this one meanwhile
	case m.Won(f.Round):
		return First
	case !f.Current, f.Place == First && now > m.since.Add(m.times.Lead):
		return f.LastPlace
	}
	return f.Place
}

// TurnAt returns when a node that is Waiting may fence; false means that it waits for the fence devices to answer.
func (m *Machine) TurnAt(now membership.Instant, f Facts) (membership.Instant, bool) {
	at := m.turnAt(now, &f)
	return at, at != never
}

func (m *Machine) turnAt(now membership.Instant, f *Facts) membership.Instant {
	place, begins := m.place(now, f), max(m.answering, m.entered)
	switch {
	case place == First:
		return m.entered
	case place == Second && f.Peer == Ended:
		return m.entered.Add(m.times.Restart)
	case m.power == NoAnswer:
		return never
	case m.interrupted:
		begins = begins.Add(m.times.Retry) // the peer may have met the same silence, and be pausing
	}
	return begins.Add(time.Duration(place) * f.Turn)
}

// NextTick returns the next time after now at which Step matters although nothing has happened.
func (m *Machine) NextTick(now membership.Instant, f Facts) membership.Instant {
	next := never
	at := func(t membership.Instant) {
		if t > now {
			next = min(next, t)
		}
	}
	switch m.state {
	case Starting:
		at(m.entered.Add(m.times.Boot))
	case Claiming:
		at(m.since.Add(f.Turn))
	case Waiting:
		at(m.turnAt(now, &f))
	case Pausing:
		at(m.entered.Add(m.times.Retry))
	case Together, Outvoted, Fencing, Surviving:
	}
	if m.claimsNow(&f) && !m.claims.out {
		next = min(next, max(now, m.claims.next, m.since.Add(f.Handicap)))
	}
	if m.queriesNow(now, &f) && !m.queries.out {
		next = min(next, max(now, m.queries.next))
	}
	return next
}
