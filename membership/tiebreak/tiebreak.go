// Package tiebreak says what a tie-breaker is: a third party that keeps claims, each of which can be written only once.
// Two equal sides that have lost each other claim the same key, and the side whose claim stands continues.
//
// This package has the values alone and does no I/O, so that the node's state machine can use it. The stores are in
// the packages below it.
package tiebreak

import (
	"strconv"
	"strings"
	"time"
)

// Key names one claim.
type Key struct {
	Cluster string // the cluster's id
	Lineage string // which history of that cluster the round belongs to
	// Round must grow over the whole life of the cluster, from one lineage to the next too: a store may forget a claim when
	// there is one for a later round. See Superseded.
	Round uint64
	// Trial says that the claim is one of a test. Those are kept apart, with rounds of their own.
	Trial bool
}

// Timeout is the time within which each Request gets its Answer.
const Timeout = 2 * time.Second

const supersededPrefix = "superseded:"

// Superseded is the holder with which a store may answer when it has a claim for a later round, or for the same round
// in another lineage; newest is the round of that claim. Nobody can claim with such a holder.
func Superseded(newest uint64) string { return supersededPrefix + strconv.FormatUint(newest, 10) }

// IsSuperseded reports whether Superseded made the holder, and for which round.
func IsSuperseded(holder string) (newest uint64, is bool) {
	text, is := strings.CutPrefix(holder, supersededPrefix)
	newest, _ = strconv.ParseUint(text, 10, 64)
	return newest, is
}

// Request asks the tie-breaker to write Holder under Key, unless something stands there already.
type Request struct {
	ID     uint64 // repeated in the answer
	Key    Key
	Holder string // at most MaxHolder bytes of printable ASCII; "" writes nothing and only reads
}

// MaxHolder bounds Request.Holder, so that a claim fits into a sector of a disk.
const MaxHolder = 128

// Answer is what came of a Request. Each request gets exactly one, within the timeout of the store.
type Answer struct {
	ID uint64
	// Holder is what stands under the key, and will stand there for good. It is "" if a read has found nothing.
	Holder string
	// Error says why the tie-breaker gave no answer. The claim may have been written all the same.
	Error string
}
