package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule"
	"github.com/quorate/quorate/crm/store/command"
)

// A constraint that "move" made for an hour goes when the hour is over, and no other does.
func TestLifetimes(t *testing.T) {
	t.Parallel()
	until := func(id, op, end string) cib.Constraint {
		return cib.Constraint{Kind: cib.Location, ID: id, Resource: "web", Rules: []rule.Rule{{ID: id + "-rule", Score: "INFINITY", BooleanOp: op, Conditions: []rule.Condition{
			{Attribute: &rule.AttributeExpression{ID: id + "-expr", Attribute: "#uname", Operation: "eq", Value: "a", HasValue: true}},
			{Date: &rule.DateExpression{ID: id + "-end", Operation: "lt", End: end}}}}}}
	}
	s := command.New()
	s.Feature, s.Revision = command.Level2, 7
	s.Document = &cib.Document{Config: cib.Configuration{Constraints: []cib.Constraint{
		{Kind: cib.Location, ID: "cli-prefer-db", Resource: "db", Node: "a", Score: "INFINITY"},
		until("cli-prefer-web", "and", "2026-01-01 11:00:00Z"),
		until("cli-ban-web-on-b", "and", "2026-01-01 13:00:00Z"),
		until("season", "and", "2025-01-01"),
		until("cli-prefer-x", "or", "2025-01-01"),
	}}}
	var l lifetimes
	at := func(hour, minute int) time.Time { return time.Date(2026, 1, 1, hour, minute, 0, 0, time.UTC) }
	if e := l.tick(0, at(10, 59), s); e != nil {
		t.Fatalf("before its end: %+v", e.Config)
	}
	e := l.tick(time.Minute, at(11, 0), s)
	if e == nil || len(e.Config.Changes) != 1 || e.Config.Changes[0].ID != "cli-prefer-web" || e.Config.Changes[0].Object != nil {
		t.Fatalf("at its end: %+v", e)
	}
	if e := l.tick(time.Minute+time.Second, at(11, 1), s); e != nil {
		t.Fatalf("proposed twice: %+v", e.Config)
	}
	s.Feature = command.Level1
	if e := l.tick(time.Hour, at(12, 0), s); e != nil {
		t.Fatalf("in a cluster of the first level: %+v", e.Config)
	}
}
