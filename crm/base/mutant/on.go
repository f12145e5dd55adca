//go:build mutant

package mutant

import "os"

// Name is the fault of this process, by the environment.
var Name = os.Getenv("QUORATE_MUTANT")

// The faults; off.go says what they are.
var NoSync, LeaseReads, EarlyStart, OldTerm, Replay, WipedVotes, TimeoutIsOff, LostVotes bool
var LeaveClearsClaims, NoStartCheck, Exit2IsSuccess bool

func init() { Set(true) }

// Set switches the fault of this process on or off.
func Set(on bool) {
	for fault, v := range map[string]*bool{
		"no-fsync": &NoSync, "lease-reads": &LeaseReads, "early-start": &EarlyStart, "old-term": &OldTerm,
		"replay": &Replay, "wiped-votes": &WipedVotes, "timeout-is-off": &TimeoutIsOff, "lost-votes": &LostVotes,
		"leave-clears-claims": &LeaveClearsClaims, "no-start-check": &NoStartCheck, "exit-2-is-success": &Exit2IsSuccess,
	} {
		*v = on && fault == Name
	}
}
