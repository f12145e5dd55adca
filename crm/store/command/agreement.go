package command

import "errors"

// Agreement is what two voters have agreed, while both were online, for the case that they lose each other.
type Agreement struct {
	// First is the raft id of the voter that fences without waiting.
	First uint64 `cbor:"1,keyasint"`
	// Reason says which setting prefers that voter; "" means that it merely leads.
	Reason string `cbor:"2,keyasint,omitempty"`
	// Round is what they claim at the tie-breaker. It only grows.
	Round uint64 `cbor:"3,keyasint"`
	// Processes is the sum of the incarnations that the two had when the round began. A process that has ended may
	// have claimed the round, so new processes get a new one. It is 0 when the tie-breaker has changed since, and nothing is claimed then.
	Processes uint64 `cbor:"4,keyasint"`
	// Watchdogs says that they have a tie-breaker and watchdogs, and no fence device, and that fencing is in force.
	Watchdogs bool `cbor:"5,keyasint,omitempty"`
}

// AgreementChange replaces the agreement of two voters.
type AgreementChange struct {
	// From is the agreement that the proposer has seen; it is the zero value if there was none.
	From Agreement `cbor:"1,keyasint"`
	To   Agreement `cbor:"2,keyasint"`
}

// agree applies the change, unless another one has come before it.
func (n *State) agree(c *AgreementChange) error {
	if c.To.Round == 0 || c.To.Round < c.From.Round {
		return errors.New("the round of an agreement only grows")
	}
	if n.Agreement == c.From {
		n.Agreement = c.To
	}
	return nil
}
