package audit

import (
	"maps"
	"slices"
	"strconv"
	"time"
)

// Due is something that the replicated state has, and of which a log must have a record.
type Due struct {
	What  string    `json:"what"` // for people, such as "revision 12 by joe"
	Index uint64    `json:"index"`
	Time  time.Time `json:"time"` // at which it ended

	// Actor is who asked for a change; "" = it is a fencing by a device.
	Actor string `json:"actor,omitempty"`
	// Anywhere says that the state does not tell which node took the request, so that one log of all must have it.
	Anywhere bool `json:"anywhere,omitempty"`

	// Own says that it may be a write of an agent which the node has accepted earlier, while it had no leader.
	Own bool `json:"own,omitempty"`

	// Target is the node that was fenced, and Began when that was ordered.
	Target string    `json:"target,omitempty"`
	Began  time.Time `json:"began,omitzero"`
}

const (
	// intentLead is the longest time from the record of an intent to its entry: a request takes no longer.
	intentLead = 30 * time.Second
	// clockSlack is how far the clock of the leader that orders a fencing may be from that of the node that carries it out.
	clockSlack = 5 * time.Minute
)

// dues finds the records of what is due while a log is read.
type dues struct {
	open    []Due
	first   time.Time        // of the oldest record
	intents map[int64]intent // by number: those of which no outcome is known
}

type intent struct {
	actor string
	time  time.Time
}

func (d *dues) look(r *record) {
	if d.first.IsZero() {
		d.first = r.time
	}
	if len(d.open) == 0 {
		return
	}
	actor, _ := r.data["actor"].(string)
	switch r.event {
	case "change-intent":
		i := intent{actor, r.time}
		if slices.ContainsFunc(d.open, func(x Due) bool { return i.leadsTo(&x) }) {
			d.intents[int64(r.seq)] = i
		}
	case "change":
		if r.data["unknown"] == true {
			return
		}
		delete(d.intents, r.number("intent"))
		if r.data["refused"] == nil && r.data["error"] == nil {
			d.open = slices.DeleteFunc(d.open, func(x Due) bool {
				return x.Actor != "" && int64(x.Index) == r.number("index") || x.Own && x.Actor == actor && r.data["own"] == true
			})
		}
	case "fence-start", "fence-run":
		if op := r.data["operation"]; op != "status" && op != "monitor" && op != "list" { // a device may call its switching otherwise
			d.open = slices.DeleteFunc(d.open, func(x Due) bool {
				return x.Actor == "" && x.Target == r.data["target"] && r.time.After(x.Began.Add(-clockSlack)) && r.time.Before(x.Time.Add(clockSlack))
			})
		}
	}
}

func (i intent) leadsTo(x *Due) bool {
	return i.actor == x.Actor && x.Time.Sub(i.time) > -time.Second && x.Time.Sub(i.time) < intentLead
}

// missing lists what has no record. An intent without an outcome serves one change: its node may have died between the
// two. What is older than the log is left out, since the log may have been pruned, or be that of a node which came later.
func (d *dues) missing() (out []Due) {
	oldestFirst := slices.Sorted(maps.Keys(d.intents))
	for _, x := range d.open {
		at := slices.IndexFunc(oldestFirst, func(seq int64) bool { return d.intents[seq].leadsTo(&x) })
		if at >= 0 {
			oldestFirst = slices.Delete(oldestFirst, at, at+1)
		} else if x.Time.After(d.first) && (x.Began.IsZero() || x.Began.After(d.first)) {
			out = append(out, x)
		}
	}
	return out
}

// String names it with its time.
func (x Due) String() string {
	return x.What + " at " + x.Time.Local().Format(time.DateTime) + " (entry " + strconv.FormatUint(x.Index, 10) + ")"
}
