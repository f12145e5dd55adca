package web

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// place says where a moment belongs among others whose times do not tell: operations have theirs in whole seconds, and the clocks
// of nodes differ.
type place struct {
	index  uint64 // of the entry in the log; 0 = an operation
	behind bool   // a decision, which was made from the state of that index

	node     string // that ran the operation
	call     int64  // grows with each operation there
	decision string // id of the one that ordered it
	took     time.Duration

	at time.Time // worked out
}

// placeOf is the place of an operation.
func placeOf(node string, op *cib.HistoryOp) place {
	term, transition := command.DecidedBy(op.TransitionKey)
	return place{node: node, call: op.CallID, decision: fmt.Sprintf("%d.%d", term, transition), took: time.Duration(op.ExecTime) * time.Millisecond}
}

// maxSkew is how far the log is believed against the times of its entries.
const maxSkew = 10 * time.Second

// arrange puts moments into the order in which they happened, the newest first.
func arrange(list []moment) {
	// later moves what comes next behind what came before, unless the times say that these have nothing to do with each other.
	later := func(next *moment, before time.Time, most time.Duration) {
		if d := before.Sub(next.place.at); d >= 0 && d < most {
			next.place.at = before.Add(time.Nanosecond)
		}
	}
	for i := range list {
		list[i].place.at = list[i].Time
	}
	slices.SortStableFunc(list, func(a, b moment) int {
		behind := 0
		if a.place.behind != b.place.behind {
			if behind = -1; a.place.behind {
				behind = 1
			}
		}
		return cmp.Or(cmp.Compare(a.place.index, b.place.index), behind, cmp.Compare(a.place.node, b.place.node), cmp.Compare(a.place.call, b.place.call))
	})
	var logged time.Time
	for i := range list {
		if m := &list[i]; m.place.index > 0 {
			later(m, logged, maxSkew)
			logged = m.place.at
		}
	}
	// What a decision ordered comes behind it, and before the next one, which may be about what came of it.
	type span struct{ from, to time.Time }
	ordered := map[string]*span{} // decisions by id
	var newest *span
	for i := range list {
		if m := &list[i]; m.Decision != "" {
			if newest != nil {
				newest.to = m.place.at
			}
			newest = &span{from: m.place.at}
			ordered[m.Decision] = newest
		}
	}
	var before *moment
	for i := range list {
		m := &list[i]
		if m.place.index > 0 {
			break // operations come first
		}
		if d := ordered[m.place.decision]; d != nil {
			at := d.from.Add(m.place.took)
			if !d.to.IsZero() && !at.Before(d.to) {
				at = d.from
			}
			later(m, at, m.place.took+time.Second)
		}
		if before != nil && before.place.node == m.place.node {
			later(m, before.place.at, time.Second)
		}
		before = m
	}
	slices.SortStableFunc(list, func(a, b moment) int { return b.place.at.Compare(a.place.at) })
}
