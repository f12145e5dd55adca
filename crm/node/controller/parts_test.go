package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// A wait that is shown says what ends it, and nothing can hold back an action that the check of the claims has counted as started.
func TestGates(t *testing.T) {
	endsByAction := map[string]bool{"limits": true, "related resource on an unheard node": true}
	for _, g := range gates {
		if (g.reason != "") != (g.ends != "" || endsByAction[g.name]) {
			t.Errorf("gate %q has the reason %q, which ends when %q", g.name, g.reason, g.ends)
		}
	}
	if last := gates[len(gates)-1]; last.reason != WaitsForClaim {
		t.Errorf("the last gate is %q, want that of the claims", last.name)
	}
}

func TestRoster_OneEntryAtATime(t *testing.T) {
	r := roster{situation: newBench(t, "n1", "n2").l.situation}
	if e := r.report(); e == nil || len(e.Nodes.Facts) != 2 {
		t.Fatalf("first report: %+v, want that both have joined", e)
	}
	if e := r.report(); e != nil {
		t.Errorf("a second entry while the first is under way: %+v", e.Nodes)
	}
	r.asked = false
	if r.report() == nil {
		t.Error("facts whose entry was dropped are not reported again")
	}
}

func TestDecisions_WhatOvertakesAnAnswer(t *testing.T) {
	config, lost := command.Outcome{Kind: command.KindConfig, ConfigChanged: true}, command.Outcome{Kind: command.KindNodes}
	d := decisions{situation: &situation{state: command.New()}}
	for i, step := range []struct {
		meanwhile command.Outcome
		counts    bool
	}{{config, false}, {config, true}, {lost, false}, {lost, false}, {command.Outcome{Kind: command.KindAttributes}, true}} {
		d.now += time.Minute
		d.needIf(true)
		d.askIfDue(time.Time{}, true)
		first := d.asked
		d.needIf(true)
		if d.askIfDue(time.Time{}, true); first == nil || d.asked != first {
			t.Fatalf("step %d: want one question at a time, got %p and %p", i, first, d.asked)
		}
		d.applied(&step.meanwhile)
		answer := &Answer{Decision: &policy.Decision{Graph: graph(op(1, "web_start_0 n1"))}}
		if got := d.answered(answer, 1, d.now); got != step.counts {
			t.Errorf("step %d: the answer counts: %v, want %v", i, got, step.counts)
		}
	}
}

func TestTransitions_StaleUnlessAResultIsExpected(t *testing.T) {
	mine, other := command.ActionID{Action: 1}, command.ActionID{Action: 2}
	for _, c := range []struct {
		id              command.ActionID
		expected, stale bool
	}{{mine, true, false}, {mine, false, true}, {other, true, true}} {
		p := transition.NewProgress(graph(op(1, "web_start_0 n1")))
		p.Pass(func(*transition.Action, int) transition.Outcome { return transition.InFlight })
		ts := transitions{situation: &situation{state: command.New()}, present: run{progress: p, inFlight: map[command.ActionID]int{mine: 1}}}
		result := command.Outcome{Kind: command.KindResults, Finished: []command.Finished{{Pending: command.Pending{ID: c.id}, Expected: c.expected}}}
		if got := ts.applied(&result); got != c.stale {
			t.Errorf("%+v: stale = %v", c, got)
		}
		// The log has nothing pending, so what is still in flight is taken back.
		if got := ts.retract(); got != (c.id == other) || p.InFlight() != 0 || len(ts.present.inFlight) != 0 {
			t.Errorf("%+v: retract() = %v, and %v is in flight", c, got, ts.present.inFlight)
		}
	}
}
