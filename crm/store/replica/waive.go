package replica

import (
	"slices"

	"github.com/quorate/quorate/membership"
)

// Waive has older copies, here and on the members that are connected, do without what only the named members know. The caller vouches
// that these are gone for good. Unlike Survive it leaves the voters as they are: they elect the one with the longest log that is left.
// Who has missed it goes on waiting, until it is called again or there is a leader.
func (r *Replica) Waive(now membership.Instant, gone []membership.RaftID) error {
	return r.guard("waive", func() error {
		r.advance(now)
		for _, id := range gone {
			r.waive(id)
			for _, to := range r.electorate() {
				r.tellStanding(to, kindWaive, uint64(id), false)
			}
		}
		return nil
	})
}

func (r *Replica) waive(id membership.RaftID) {
	t := &r.trust
	if t.standing != doubted && (t.standing != behind || t.brief || t.led) || t.barring {
		return
	}
	if !slices.Contains(t.waived, id) {
		t.waived = append(t.waived, id)
	}
	// What it must not miss may have been that member's alone, so the others are asked again.
	t.debt, t.lender = position{}, 0
	r.lostLog()
}
