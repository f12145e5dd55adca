package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// dispatched lets the leader work until it proposes a dispatch, which is not committed.
func (b *bench) dispatched() *command.Entry {
	b.t.Helper()
	for range 50 {
		b.ask()
		for _, e := range b.take() {
			if e.Dispatch != nil {
				return e
			}
			b.apply(e)
		}
		if b.asked != nil {
			b.answer()
		}
	}
	b.t.Fatal("the leader dispatches nothing")
	return nil
}

// A dispatch that has timed out may be committed later. A decision made meanwhile would not know of it, and start the same elsewhere.
func TestLeader_DispatchThatTimedOut(t *testing.T) {
	t.Parallel()
	for _, committed := range []bool{true, false} {
		b := newBench(t, "n1", "n2")
		b.graph = graph(op(1, "a_start_0 n1"), op(2, "b_start_0 n1", 0))
		late := b.dispatched()
		b.l.DropProposal(command.KindDispatch)
		if !committed {
			b.graph = graph(op(1, "a_start_0 n2"), op(2, "b_start_0 n1", 0))
		}
		empty := b.dispatched()
		if len(empty.Dispatch.Actions) > 0 {
			t.Fatalf("%v is dispatched before the outcome of the last dispatch is known", empty.Dispatch.Actions)
		}
		if !committed {
			b.apply(empty)
			b.expect("after a dispatch that was lost", b.settle(), "a_start_0 n2")
			continue
		}
		b.apply(late)
		b.finish("a_start_0", 0)
		next := b.dispatched()
		b.apply(empty) // says nothing of the next one
		b.expect("before the next one is applied", b.settle())
		b.apply(next)
		if len(b.s.Pending) != 1 || b.s.Pending[0].Key != "b_start_0" || len(b.l.transitions.present.inFlight) != 1 {
			t.Errorf("pending %v, in flight %v; want the start of b in both", b.s.Pending, b.l.transitions.present.inFlight)
		}
	}
}

// An action that the log does not have, for whatever reason, is dispatched again.
func TestLeader_ReconcilesWithTheLog(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.graph = graph(op(1, "a_start_0 n1"))
	b.expect("first", b.settle(), "a_start_0 n1")
	without := *b.s
	without.Pending = nil
	b.s = &without
	b.l.Applied(b.s, nil)
	b.now += reconcileInterval
	b.expect("after the comparison", b.settle(), "a_start_0 n1")
}

// Whatever comes of an operation, and whichever it is, the cluster does not repeat it as fast as it can.
func TestLeader_RepeatsBackOff(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, action string
		result       command.Result
	}{
		{"a stop fails", "a_stop_0 n1", command.Result{RC: 1}},
		{"a stop does not help", "a_stop_0 n1", command.Result{}},
		{"a promote is cancelled", "a_promote_0 n1", command.Result{Status: command.StatusCancelled}},
	} {
		b := newBench(t, "n1", "n2")
		b.graph = graph(op(1, c.action))
		count := 0
		for ; b.now < time.Minute; b.now += 10 * time.Millisecond {
			count += len(b.settle())
			for _, p := range b.s.Pending {
				r := c.result
				r.ID, r.Node, r.Incarnation = p.ID, p.Node, p.Incarnation
				b.apply(&command.Entry{Kind: command.KindResults, Results: []command.Result{r}})
			}
		}
		if count <= freeRepeats || count > 30 || b.decided > 60 {
			t.Errorf("%s: %d operations and %d decisions in a minute, want %d to 30 and at most 60", c.name, count, b.decided, freeRepeats+1)
		}
	}
}

// A dispatch that is refused again and again changes nothing in the state, and neither would the next decision.
func TestLeader_RefusalsBackOff(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.settle()
	b.graph = graph(op(1, "a_start_0 n1"))
	b.change()
	for ; b.now < time.Minute; b.now += 10 * time.Millisecond {
		b.ask()
		for _, e := range b.take() {
			e.Dispatch.Term++
			b.apply(e)
		}
		if b.asked != nil {
			b.answer()
		}
	}
	if b.decided <= freeDecisions || b.decided > 30 {
		t.Errorf("%d decisions in a minute, want %d to 30", b.decided, freeDecisions+1)
	}
	b.change()
	b.expect("after a change", b.settle(), "a_start_0 n1")
}

func TestLeader_FencingPause(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.settle()
	p := &command.Pending{Task: "stonith", Target: "n2", Reason: "db" + failedThere}
	for i, want := range []time.Duration{0, 0, 15 * time.Second, 30 * time.Second, time.Minute} {
		if got := b.l.fencingPause(p, b.wall); got != want {
			t.Errorf("fencingPause() after %d fencings = %v, want %v", i, got, want)
		}
		b.s.Fencing = append(b.s.Fencing, command.FencingRecord{Target: "n3", OK: true, Reason: p.Reason, Ended: b.wall.UnixMilli()})
	}
	if got := b.l.fencingPause(p, b.wall.Add(fencingWindow)); got != 0 {
		t.Errorf("fencingPause() long after = %v, want none", got)
	}
	b.s.Member("n2").Online = false
	if got := b.l.fencingPause(p, b.wall); got != 0 {
		t.Errorf("fencingPause() of a lost node = %v, want none", got)
	}
}
