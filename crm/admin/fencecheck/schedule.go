package fencecheck

import (
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// The result of a scheduled test stands in transient attributes of the leader that made it. They end with that node's boot, and the
// next leader tests at once then.

const (
	// testedAttribute has the time of the test.
	testedAttribute = "#fence-tested"
	// shortest is the least time between two tests: many devices serve one connection at a time.
	shortest = 10 * time.Second
	// afterFailure is the most time after one that failed, so that the alarm ends soon after the repair.
	afterFailure = 5 * time.Minute
)

// Schedule is how the cluster's own tests stand.
type Schedule struct {
	Interval time.Duration `json:"interval_ns"` // 0 = there are none
	Last     time.Time     `json:"last,omitzero"`
	Failure  string        `json:"failure,omitempty"` // of the last one
}

// ScheduleOf reads it from the document.
func ScheduleOf(doc *cib.Document) (s Schedule) {
	if ms, err := cib.ParseInterval(options.Property(doc, time.Now(), "fencing-test-interval")); err == nil && ms > 0 {
		s.Interval = max(time.Duration(ms)*time.Millisecond, shortest)
	}
	for i := range doc.Status.Nodes {
		text, _ := cib.Value(doc.Status.Nodes[i].Attributes, testedAttribute)
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			s.Last = at
			s.Failure, _ = cib.Value(doc.Status.Nodes[i].Attributes, command.FenceTestAttribute)
		}
	}
	return s
}

// Due reports whether it is time for a test. A clock that was far ahead at the last one does not put it off.
func (s Schedule) Due(now time.Time) bool {
	wait := s.Interval
	if s.Failure != "" {
		wait = min(wait, afterFailure)
	}
	return wait > 0 && now.Sub(s.Last).Abs() >= wait
}

// Needed reports whether the devices are needed for a fencing, which no test is to hold up.
func Needed(st *command.State) bool {
	return slices.ContainsFunc(st.Pending, func(p command.Pending) bool { return p.Task == cib.OpFence })
}

// Record gives the attributes that make a test by that node the last one; failure is nil for one that was passed.
func Record(doc *cib.Document, by string, at time.Time, failure error) []command.Attribute {
	alarm := command.Attribute{Node: by, Name: command.FenceTestAttribute, Delete: failure == nil}
	if failure != nil {
		alarm.Value = agents.CleanLine(failure.Error(), agents.MaxReason)
	}
	others := slices.DeleteFunc(Forget(doc), func(a command.Attribute) bool { return a.Node == by })
	return append(others, command.Attribute{Node: by, Name: testedAttribute, Value: at.UTC().Format(time.RFC3339)}, alarm)
}

// Forget gives the attributes that take the last result away.
func Forget(doc *cib.Document) (list []command.Attribute) {
	for i := range doc.Status.Nodes {
		for _, name := range []string{testedAttribute, command.FenceTestAttribute} {
			if _, has := cib.Value(doc.Status.Nodes[i].Attributes, name); has {
				list = append(list, command.Attribute{Node: doc.Status.Nodes[i].Name, Name: name, Delete: true})
			}
		}
	}
	return list
}

// Conclusive reports whether the same processes were members at the beginning of a test and at its end.
func Conclusive(before, after *command.State) bool {
	return slices.EqualFunc(before.Members, after.Members, func(a, b command.Member) bool {
		return a.Online == b.Online && a.Incarnation == b.Incarnation
	})
}
