// Package anomaly finds series in what happens to a cluster: things that mean little once and much when they go on. It is pure: the
// caller says what happened and when, and raises the alarms that it gets back.
package anomaly

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Rule fires when something has happened to one subject Count times within a time.
type Rule struct {
	Name   string // stays as it is: alerts and rules elsewhere rely on it
	Count  uint64 // 0 = it never fires
	Within time.Duration
	Counts string // what is counted, as it stands between the number and the subject
}

// The rules. The counts lie above what a healthy cluster shows while nodes join, restart or fail one at a time.
var (
	BadSignatures    = Rule{"bad-signatures", 10, 10 * time.Minute, "packets with a member's address and a wrong signature on link"}
	UnknownSources   = Rule{"unknown-sources", 100, 10 * time.Minute, "packets or connections from addresses of no member at"}
	Refusals         = Rule{"refusals", 10, 5 * time.Minute, "denied requests of"}
	WrongTokens      = Rule{"wrong-tokens", 3, 10 * time.Minute, "refused joins from"}
	FencingBurst     = Rule{"fencing-burst", 3, 10 * time.Minute, "fencings in"}
	FlappingNode     = Rule{"flapping-node", 3, 30 * time.Minute, "departures of node"}
	FlappingResource = Rule{"flapping-resource", 5, 10 * time.Minute, "failures of resource"}
	DroppedRecords   = Rule{"dropped-records", 1, 10 * time.Minute, "audit records that could not be written on"}
)

// Rules lists them all.
func Rules() []Rule {
	return []Rule{BadSignatures, UnknownSources, Refusals, WrongTokens, FencingBurst, FlappingNode, FlappingResource, DroppedRecords}
}

const (
	// maxSubjects bounds those of a rule that are counted apart. Further ones are counted together, so that many cannot hide one.
	maxSubjects = 1024
	others      = "others"
	// maxAlarms bounds the alarms of a rule within its time: a failed switch makes a thousand services flap.
	maxAlarms = 5
)

// Alarm says that a rule has fired.
type Alarm struct {
	Rule    Rule
	Subject string
	Count   uint64
}

// String says it in words.
func (a Alarm) String() string {
	within := fmt.Sprintf("%.0f seconds", a.Rule.Within.Seconds())
	if a.Rule.Within > time.Minute && a.Rule.Within%time.Minute == 0 {
		within = fmt.Sprintf("%.0f minutes", a.Rule.Within.Minutes())
	}
	return fmt.Sprintf("%d %s %s within %s", a.Count, a.Rule.Counts, a.Subject, within)
}

// Detector applies the rules. The zero value is ready; it is for one goroutine.
type Detector struct {
	seen  map[Rule]map[string][]sighting
	fired map[Rule]map[string]time.Time
}

type sighting struct {
	at    time.Time
	times uint64
}

// Observe counts that something has happened so many times. While a series goes on, its rule fires once in its time.
func (d *Detector) Observe(now time.Time, r Rule, subject string, times uint64) (a Alarm, fires bool) {
	if d.seen == nil {
		d.seen, d.fired = map[Rule]map[string][]sighting{}, map[Rule]map[string]time.Time{}
	}
	if d.seen[r] == nil {
		d.seen[r], d.fired[r] = map[string][]sighting{}, map[string]time.Time{}
	}
	seen, fired := d.seen[r], d.fired[r]
	old := func(at time.Time) bool { return now.Sub(at) >= r.Within }
	maps.DeleteFunc(fired, func(_ string, at time.Time) bool { return old(at) })
	if seen[subject] == nil && len(seen) >= maxSubjects {
		if maps.DeleteFunc(seen, func(_ string, list []sighting) bool { return old(list[len(list)-1].at) }); len(seen) >= maxSubjects {
			subject = others
		}
	}
	if _, told := fired[subject]; told || times == 0 || r.Count == 0 || len(fired) >= maxAlarms {
		return a, false
	}
	seen[subject] = append(slices.DeleteFunc(seen[subject], func(s sighting) bool { return old(s.at) }), sighting{now, times})
	a = Alarm{Rule: r, Subject: subject}
	for _, s := range seen[subject] {
		a.Count += s.times
	}
	if a.Count < r.Count {
		return a, false
	}
	delete(seen, subject)
	fired[subject] = now
	return a, true
}
