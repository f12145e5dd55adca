package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// TestDiff changes one thing after the other and reads what the difference tells.
func TestDiff(t *testing.T) {
	t.Parallel()
	op := func(call int64, rc int) cib.HistoryOp {
		return cib.HistoryOp{ID: "web_last_0", Operation: "monitor", Interval: 10000, CallID: call, RC: rc, ExitReason: map[bool]string{true: "gone"}[rc != 0], LastRCChange: call}
	}
	failure := op(6, 7)
	failure.ID = "web_last_failure_0"
	pending := command.Pending{ID: command.ActionID{Term: 2, Transition: 9, Action: 1}, Node: "beta", Task: "start", Resource: "web"}
	first := command.Pending{ID: command.ActionID{Term: 2, Transition: 9, Action: 2}, Node: "beta", Task: "stonith", Target: "alpha", FenceOp: "reboot"}
	state := func(index uint64, change func(s *command.State)) *command.State {
		s := &command.State{Index: index, Members: []command.Member{{Name: "alpha", NodeID: 1, Online: true}, {Name: "beta", NodeID: 2, Online: true}},
			Document: &cib.Document{Status: cib.Status{Nodes: []cib.NodeState{{ID: "1", Name: "alpha", History: []cib.ResourceHistory{{ID: "web", Operations: []cib.HistoryOp{op(5, 0)}}}}}}}}
		if change != nil {
			change(s)
		}
		return s
	}
	again := func(s *command.State) {
		s.Members[1].Removed = true
		s.Members = append(s.Members, command.Member{Name: "beta", NodeID: 3, Online: true})
	}
	record := command.FencingRecord{Target: "alpha", Op: "reboot", By: "beta", OK: true, Ended: 5}
	for _, tt := range []struct {
		name          string
		before, after func(s *command.State)
		want          string
	}{
		{"nothing", nil, nil, ""},
		{"offline", nil, func(s *command.State) { s.Members[0].Online = false }, "node: node alpha offline"},
		{"online", func(s *command.State) { s.Members[0].Online = false }, nil, "node: node alpha online"},
		{"removed", nil, func(s *command.State) { s.Members[1].Removed = true }, "node: node beta removed"},
		{"added", nil, func(s *command.State) { s.Members = append(s.Members, command.Member{Name: "gamma", NodeID: 3}) }, "node: node gamma added"},
		{"long removed", func(s *command.State) { s.Members[1].Removed = true }, func(s *command.State) { s.Members[1].Removed = true }, ""},
		{"back after its removal", func(s *command.State) { s.Members[1].Removed = true }, func(s *command.State) {
			s.Members[1].Removed = true
			s.Members = append(s.Members, command.Member{Name: "beta", NodeID: 3})
		}, "node: node beta added"},
		{"long back after its removal", again, again, ""},
		{"handed out", func(s *command.State) { s.Pending = []command.Pending{pending} }, func(s *command.State) { s.Pending = []command.Pending{pending, first} },
			"action: stonith of alpha begins on beta (decision 2.9)"},
		{"result", nil, func(s *command.State) {
			s.Document.Status.Nodes[0].History[0].Operations = []cib.HistoryOp{op(5, 0), failure, op(6, 7)}
		}, "operation: monitor of web on alpha: rc=7 (gone)"},
		{"first result", func(s *command.State) { s.Document.Status.Nodes = nil }, nil, "operation: monitor of web on alpha: rc=0"},
		{"fencing", nil, func(s *command.State) { s.Fencing = []command.FencingRecord{record} }, "fencing: reboot of alpha by beta"},
		{"another fencing", func(s *command.State) { s.Fencing = []command.FencingRecord{record} }, func(s *command.State) {
			s.Fencing = []command.FencingRecord{record, {Target: "alpha", Op: "off", Detail: "no device", Ended: 6}}
		}, "fencing: off of alpha failed: no device"},
		{"configuration", func(s *command.State) { s.Changes = []*command.ChangeRecord{{Index: 1}} }, func(s *command.State) {
			s.Changes = []*command.ChangeRecord{{Index: 1}, {Index: 2, Actor: "root", Objects: []string{"resource web"}, Message: "why"}}
		}, "config: root changed resource web why"},
		{"ticket", nil, func(s *command.State) { s.Document.Status.Tickets = []cib.TicketState{{ID: "t", Granted: "true"}} }, "ticket: ticket t granted"},
		{"ticket in standby", func(s *command.State) { s.Document.Status.Tickets = []cib.TicketState{{ID: "t", Granted: "true"}} }, func(s *command.State) {
			s.Document.Status.Tickets = []cib.TicketState{{ID: "t", Granted: "true", Standby: "true"}}
		}, "ticket: ticket t granted, in standby"},
	} {
		var got []string
		for _, e := range api.Diff(state(1, tt.before), state(2, tt.after)) {
			if e.Index != 2 {
				t.Errorf("%s: index %d", tt.name, e.Index)
			}
			got = append(got, e.Kind+": "+e.Text)
		}
		if text := strings.Join(got, "; "); text != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, text, tt.want)
		}
	}
}

// TestEvents leads a resource through its life, and reads kinds and states alone, as a program does.
func TestEvents(t *testing.T) {
	t.Parallel()
	call := int64(0)
	result := func(task string, interval int64, expected, rc int) func(*command.State) {
		return func(s *command.State) {
			call++
			h := &s.Document.Status.Nodes[0].History[0]
			h.Operations = append(h.Operations, cib.HistoryOp{Operation: task, Interval: interval, CallID: call, RC: rc,
				TransitionKey: fmt.Sprintf("1:9:%d:00000000-0000-0000-0000-000000000002", expected)})
		}
	}
	id := command.ActionID{Term: 2, Transition: 9}
	hand := func(s *command.State) {
		id.Action++
		s.Transition, s.Pending = 9, append(s.Pending, command.Pending{ID: id})
	}
	fence := func(f command.FencingRecord) func(*command.State) {
		return func(s *command.State) {
			f.Target, f.Ended = "alpha", int64(len(s.Fencing))
			if s.Fencing = append(s.Fencing, f); f.OK && !f.Late && f.Op != "on" {
				s.Document.Status.Nodes[0] = cib.NodeState{Name: "alpha"}
			}
		}
	}
	before := &command.State{Document: &cib.Document{Config: cib.Configuration{Nodes: []cib.Node{{Name: "alpha"}}},
		Status: cib.Status{Nodes: []cib.NodeState{{Name: "alpha", History: []cib.ResourceHistory{{ID: "db"}}}}}}}
	for i, step := range []struct {
		change func(*command.State)
		want   string
	}{
		{hand, "transition begun 2.9, action  2.9"},
		{hand, "action  2.9"},
		{result("monitor", 0, 7, 5), "operation ok 2.9"},
		{result("monitor", 0, 7, 0), "operation ok 2.9, resource started 2.9"},
		{result("promote", 0, 0, 0), "operation ok 2.9, resource promoted 2.9"},
		{result("monitor", 10, 8, 191), "operation ok 2.9"},
		{result("monitor", 10, 8, 0), "operation failed 2.9, resource failed 2.9"},
		{result("stop", 0, 0, 0), "operation ok 2.9, resource stopped 2.9"},
		{result("start", 0, 0, 0), "operation ok 2.9, resource started 2.9"},
		{func(s *command.State) {
			cib.SetValue(&s.Document.Config, &s.Document.Status.Nodes[0].Attributes, "a", "standby", "on")
		}, "mode standby"},
		{fence(command.FencingRecord{}), "fencing failed"},
		{fence(command.FencingRecord{OK: true, Late: true}), "fencing late"},
		{fence(command.FencingRecord{OK: true, Op: "on"}), "fencing ok"},
		{fence(command.FencingRecord{OK: true}), "fencing ok, resource stopped, mode normal"},
	} {
		after := *before
		after.Document = before.Document.Clone()
		step.change(&after)
		var got []string
		for _, e := range api.Events(before, &after) {
			got = append(got, strings.TrimSpace(e.Kind+" "+e.State+" "+e.Decision))
		}
		if text := strings.Join(got, ", "); text != step.want {
			t.Errorf("step %d: %q, want %q", i, text, step.want)
		}
		before = &after
	}
}
