//go:build !mutant

// Package mutant has the deliberate faults by which `make sim-mutants` shows that the simulation finds such faults. Without the build tag
// "mutant" each is the constant false, so that the compiler leaves out what asks for it: a release has none of this. With the tag,
// QUORATE_MUTANT in the environment names the one fault that the process has, such as no-fsync.
package mutant

// The faults.
const (
	NoSync       = false // no-fsync: what has not reached the disk is confirmed
	LeaseReads   = false // lease-reads: a leader answers reads without asking whether it still leads
	EarlyStart   = false // early-start: starts do not wait for the answer to a fencing
	OldTerm      = false // old-term: what a deposed leader had decided is carried out
	Replay       = false // replay: a datagram that comes again counts again
	WipedVotes   = false // wiped-votes: a node whose disk is empty or old votes as if nothing had happened
	TimeoutIsOff = false // timeout-is-off: a fencing that timed out counts as done
	LostVotes    = false // lost-votes: the vote is not saved

	LeaveClearsClaims = false // leave-clears-claims: what a node leaves running counts as stopped
	NoStartCheck      = false // no-start-check: a dispatch is applied whatever the claims say
	Exit2IsSuccess    = false // exit-2-is-success: a fence agent's exit code 2 confirms any operation, not only that a plug is off
)
