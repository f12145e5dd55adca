package replica

import (
	"time"

	"github.com/quorate/quorate/membership"
)

// Pace is how long the other voters take, as the owner has measured it. Both times are those of the slowest voter among
// the fastest majority, so that one slow machine delays nothing that works without it.
type Pace struct {
	// RoundTrip is the time of a message and its answer.
	RoundTrip time.Duration
	// Save is the time of one save.
	Save time.Duration
}

// SetPace makes elections and requests wait as long as they take at this pace and at that of this replica's own storage.
func (r *Replica) SetPace(p Pace) { r.pace = p }

// saveTime is how long one save takes on the voters that an election or a commit needs.
func (r *Replica) saveTime() time.Duration { return max(r.pace.Save, r.lastSave) }

// Exchange is how long it takes to get an answer that depends on a save. The save may have to wait for another one.
func (r *Replica) Exchange() time.Duration { return r.pace.RoundTrip + 2*r.saveTime() }

// requestTimeout is how long a request may wait. It is stored by a majority and then, to be applied, by this replica.
func (r *Replica) requestTimeout() time.Duration { return r.cfg.RequestTimeout + 2*r.Exchange() }

// maxBackOff is how often the wait for a ballot doubles while term after term ends without a leader. With the default
// stagger it ends at 25 s, which outlasts every save that is not taken for a disk that hangs.
const maxBackOff = 9

// ballot is the vote in a term that has no leader yet.
//
// A round of pre-votes changes nothing and may be repeated at any time. A new term makes the votes of the one before
// worthless, and each of them has cost a save. So while a ballot is open this replica begins no campaign, neither in its
// turn nor by raft's own timeout.
type ballot struct {
	// term is the newest term that this replica has seen.
	term uint64
	// rounds counts the terms that began since a leader was known; 0 means that no ballot is open.
	rounds int
	// storedAt is when the term became durable here; 0 means that it is not yet.
	storedAt membership.Instant
}

// watchBallot opens a ballot when a term begins without a leader, and closes it when one is known.
func (r *Replica) watchBallot() {
	b := &r.ballot
	switch {
	case r.role.Leader != 0:
		*b = ballot{term: r.role.Term}
	case r.role.Term > b.term:
		*b = ballot{term: r.role.Term, rounds: b.rounds + 1}
	}
	if b.rounds > 0 && b.storedAt == 0 && r.durable.term >= b.term {
		b.storedAt = max(r.now, 1)
	}
}

// ballotEnd reports whether a ballot is open, and until when at least. Candidates of a lower rank wait longer, by as
// much as it takes until they hear of the next term: otherwise the votes would be split again. The doubling covers
// what was not measured, such as the disk of a peer that does not report it.
func (r *Replica) ballotEnd() (end membership.Instant, open bool) {
	b := &r.ballot
	if b.rounds == 0 {
		return 0, false
	}
	if b.storedAt == 0 {
		return r.now.Add(r.cfg.CampaignStagger), true
	}
	backOff := r.cfg.CampaignStagger << min(b.rounds, maxBackOff)
	lag := time.Duration(r.rank) * (r.stagger() + r.saveTime())
	end = b.storedAt.Add(r.Exchange() + backOff + lag)
	return end, r.now < end
}

// stagger is the time between the turns of two candidates: the second hears of the first one's term before its turn.
func (r *Replica) stagger() time.Duration { return r.cfg.CampaignStagger + 2*r.pace.RoundTrip }

// CanSucceed reports whether a voter could take over from this leader without delay: it has stored all that this replica
// has stored or is storing. Raft takes no proposals from the beginning of a transfer until the successor has the whole log.
func (r *Replica) CanSucceed(id membership.RaftID) bool {
	progress, known := r.rn.Status().Progress[uint64(id)]
	return known && !progress.IsLearner && progress.Match >= r.pending.last
}
