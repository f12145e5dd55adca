// Package quorum is the one place that says what quorum is and which members should vote.
//
// Quorum is more than half of the voters. Exactly half of the voters (one of two, two of four) hold every
// committed entry, since each majority contains one of them; so they may go on when all the other voters
// have been fenced with success, and no other way. A node that boots alone has no quorum of this second
// kind: it waits until it has seen all voters, or until an administrator tells it to go on.
//
// All functions are pure. Lists of nodes may come in any order; results are sorted by number.
package quorum

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/membership/identity"
)

// ID is the raft identity of a member: votes are given under it.
type ID = identity.RaftID

// MaxVoters is the largest number of voters that [Next] chooses. More make each write slower and survive
// only faults that nobody has.
const MaxVoters = 7

// Needed is the number of votes that are more than half of the given number of voters.
func Needed(voters int) int { return voters/2 + 1 }

// Input is what a node knows about the voters.
type Input struct {
	Self ID
	// Present are the nodes that can reach this one and each other both ways. Others than voters are
	// ignored; this node counts as present.
	Present []ID
	// Fenced are the nodes whose fencing was confirmed after they were last present. It overrules Present
	// for nothing: a node in both lists counts as present and not as fenced.
	Fenced []ID
	// SeenAll says that this node has seen all voters since it started, or that it continues a state in
	// which it had.
	SeenAll bool
}

// Reason says why there is quorum or not. The list is append-only: it is shown by the client API.
type Reason uint8

const (
	// Minority: too few voters are present.
	Minority Reason = iota
	// Majority: more than half of the voters are present.
	Majority
	// Survivor: exactly half of the voters are present and all the others have been fenced.
	Survivor
	// Split: exactly half of the voters are present and the others have not been fenced yet.
	Split
	// Waiting: this node started alone, and has not seen all voters yet.
	Waiting
)

// String returns a phrase for people.
func (r Reason) String() string {
	switch r {
	case Minority:
		return "too few voters are present"
	case Majority:
		return "a majority of the voters is present"
	case Survivor:
		return "half of the voters are present and the others are fenced"
	case Split:
		return "half of the voters are present and the others are not fenced"
	case Waiting:
		return "not all voters have been seen since the start"
	}
	return fmt.Sprintf("reason %d", uint8(r))
}

// Decision says whether there is quorum.
type Decision struct {
	Quorate bool
	Reason  Reason
	// Votes are present, Needed make a majority, Voters exist.
	Votes, Needed, Voters int
}

// Decide says whether the present voters have quorum. Witnesses are among the voters.
func Decide(voters []ID, in Input) Decision {
	voters = sorted(voters)
	d := Decision{Needed: Needed(len(voters)), Voters: len(voters)}
	unfenced := false
	for _, v := range voters {
		if v == in.Self || slices.Contains(in.Present, v) {
			d.Votes++
		} else if !slices.Contains(in.Fenced, v) {
			unfenced = true
		}
	}
	switch {
	case d.Votes >= d.Needed:
		d.Quorate, d.Reason = true, Majority
	case 2*d.Votes != len(voters):
		d.Reason = Minority
	case !in.SeenAll && d.Votes > 0:
		// A half that never saw the rest can't know that it holds all committed entries of a cluster that
		// went on without it.
		d.Reason = Waiting
	case unfenced:
		d.Reason = Split
	default:
		d.Quorate, d.Reason = true, Survivor
	}
	return d
}

// sorted returns the numbers in ascending order without repetitions; the argument is not changed.
func sorted(ids []ID) []ID {
	s := slices.Clone(ids)
	slices.Sort(s)
	return slices.Compact(s)
}
