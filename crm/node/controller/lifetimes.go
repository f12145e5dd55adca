package controller

import (
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule/iso8601"
	"github.com/quorate/quorate/crm/store/command"
)

// lifetimes removes the constraints of "move" and "ban" that were made for a time, once that is over: they have no effect any
// more, and who looks at the configuration later would take them for something that counts.
type lifetimes struct {
	revision uint64 // of the configuration that ends belongs to
	ends     []ending
	again    time.Duration // monotonic; not before
}

type ending struct {
	id string
	at time.Time
}

// lifetimeRetry is the pause after a removal was proposed: it may have been refused.
const lifetimeRetry = time.Minute

// tick returns the entry to propose, if one is due.
func (l *lifetimes) tick(now time.Duration, wall time.Time, s *command.State) *command.Entry {
	if s.Feature < command.Level2 {
		return nil
	}
	if l.revision != s.Revision {
		l.revision, l.ends = s.Revision, nil
		for i := range s.Document.Config.Constraints {
			k := &s.Document.Config.Constraints[i]
			if at, ok := lifetimeOf(k); ok {
				l.ends = append(l.ends, ending{k.ID, at})
			}
		}
	}
	if now < l.again {
		return nil
	}
	c := &command.Config{Based: map[string]uint64{}, Message: "its time is over"}
	for _, e := range l.ends {
		if !wall.Before(e.at) {
			change := cib.Change{Kind: cib.KindConstraint, ID: e.id}
			c.Changes = append(c.Changes, change)
			c.Based[change.Key()] = s.Objects.Of(change.Key())
		}
	}
	if len(c.Changes) == 0 {
		return nil
	}
	l.again = now + lifetimeRetry
	return &command.Entry{Kind: command.KindConfig, Config: c}
}

// lifetimeOf returns the time at which a constraint of "move" or "ban" ends, in the form in which the commands write it.
func lifetimeOf(k *cib.Constraint) (at time.Time, ok bool) {
	if k.Kind != cib.Location || !strings.HasPrefix(k.ID, "cli-prefer-") && !strings.HasPrefix(k.ID, "cli-ban-") || len(k.Rules) != 1 || k.Rules[0].BooleanOp == "or" {
		return at, false
	}
	for _, c := range k.Rules[0].Conditions {
		if c.Date != nil && c.Date.Operation == "lt" {
			at, err := iso8601.ParseDate(c.Date.End, time.Unix(0, 0), time.UTC)
			return at, err == nil
		}
	}
	return at, false
}
