package pair

import (
	"slices"

	"github.com/quorate/quorate/membership"
)

// transition is a row of the table.
type transition struct {
	from []State
	to   State
	// when says in words what holds tests.
	when   string
	holds  func(m *Machine, now membership.Instant, f *Facts) bool
	effect func(m *Machine)
}

// Groups of states from which the same transitions lead.
var (
	contending = []State{Claiming, Outvoted, Waiting, Fencing, Pausing}
	apart      = append([]State{Starting, Surviving}, contending...)
)

// transitions is the whole protocol. A node that is not current goes past Claiming and Outvoted only if its claim
// stands, or if it may start alone. The first row that applies is taken, until none does. docs/architecture.md shows
// the same table.
var transitions = []transition{
	{from: apart, to: Together, when: "the peer takes part",
		holds: func(_ *Machine, _ membership.Instant, f *Facts) bool { return f.Peer == Present }},

	{from: []State{Together}, to: Starting, when: "the peer is missing, and may have continued without this node",
		holds: func(_ *Machine, _ membership.Instant, f *Facts) bool { return f.Peer != Present && !f.Current }},
	{from: []State{Together}, to: Claiming, when: "the peer is given up",
		holds: func(_ *Machine, _ membership.Instant, f *Facts) bool { return f.Peer > Unsettled }},
	{from: []State{Starting}, to: Claiming, when: "the peer is given up, and this node is current, or has waited for it and has a tie-breaker or may start alone",
		holds: func(m *Machine, now membership.Instant, f *Facts) bool {
			return f.Peer > Unsettled && (f.Current || (f.Round != 0 || f.StartsAlone) && now >= m.entered.Add(m.times.Boot))
		}},
	{from: append([]State{Surviving}, contending...), to: Starting, when: "this node is not current, and has nothing to make up for that",
		holds: func(m *Machine, _ membership.Instant, f *Facts) bool {
			return !m.entitled(f) && (f.Round == 0 || m.state != Claiming && m.state != Outvoted)
		}},

	{from: contending, to: Surviving, when: "the peer has been fenced, or has said goodbye",
		holds: func(m *Machine, _ membership.Instant, f *Facts) bool { return f.Peer == Off && m.entitled(f) }},
	{from: []State{Surviving}, to: Together, when: "the peer has started again",
		holds: func(_ *Machine, _ membership.Instant, f *Facts) bool { return f.Peer != Off }},
	{from: []State{Claiming, Outvoted, Waiting}, to: Fencing, when: "a fence device reports that the peer is off", effect: beginAttempt,
		holds: func(m *Machine, _ membership.Instant, f *Facts) bool {
			return f.Able && m.entitled(f) && !f.Watchdogs && m.power == IsOff
		}},

	{from: []State{Claiming, Waiting}, to: Outvoted, when: "the peer's claim stands",
		holds: func(m *Machine, _ membership.Instant, f *Facts) bool { return m.outcome(f.Round) == Lost }},
	{from: []State{Claiming}, to: Waiting, when: "this node's claim stands, or there is no tie-breaker",
		holds: func(m *Machine, _ membership.Instant, f *Facts) bool {
			return m.Won(f.Round) || !f.Watchdogs && (f.Round == 0 || m.gaveUp)
		}},
	{from: []State{Claiming}, to: Waiting, when: "the tie-breaker has not answered for a turn, and there is a fence device",
		effect: func(m *Machine) { m.gaveUp = true },
		holds: func(m *Machine, now membership.Instant, f *Facts) bool {
			return m.entitled(f) && !f.Watchdogs && m.claimFailed && now >= m.since.Add(f.Turn)
		}},
	{from: []State{Waiting, Fencing}, to: Claiming, when: "only watchdogs fence, and this node's claim does not count any more",
		holds: func(m *Machine, _ membership.Instant, f *Facts) bool { return f.Watchdogs && !m.Won(f.Round) }},

	{from: []State{Waiting}, to: Fencing, when: "this node's turn has come", effect: beginAttempt,
		holds: func(m *Machine, now membership.Instant, f *Facts) bool {
			return f.Able && f.Peer != Unsettled && now >= m.turnAt(now, f)
		}},
	{from: []State{Fencing}, to: Pausing, when: "the fencing has failed, or the policy does not want it",
		effect: func(m *Machine) { m.failed = true },
		holds:  func(m *Machine, _ membership.Instant, _ *Facts) bool { return m.ended }},
	{from: []State{Pausing}, to: Claiming, when: "the pause is over",
		holds: func(m *Machine, now membership.Instant, _ *Facts) bool { return now >= m.entered.Add(m.times.Retry) }},
}

// beginAttempt forgets what the fence devices have said, so that the wait for another attempt begins anew.
func beginAttempt(m *Machine) { m.ended, m.power = false, NoAnswer }

// next returns the first transition of the table that applies, or nil.
func (m *Machine) next(table []transition, now membership.Instant, f *Facts) *transition {
	for i := range table {
		if t := &table[i]; slices.Contains(t.from, m.state) && t.holds(m, now, f) {
			return t
		}
	}
	return nil
}
