package controller

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// A node that has much to do gets it in batches: the next one when what it has would soon leave it idle. A node that has little does
// not wait for it, nothing is lost, and what waits for its delay does not count.
func TestLeader_HandsOutInLots(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	const all = 2*maxWindow + 10
	var list []transition.Synapse
	for i := range all {
		list = append(list, op(i+1, fmt.Sprintf("r%d_start_0 n1", i)))
	}
	late := op(all+2, "late_start_0 n2")
	late.Action.Operation.Attributes = []transition.Attr{{Name: "CRM_meta_start_delay", Value: "60000"}}
	b.graph = graph(append(list, op(all+1, "other_start_0 n2"), late)...)
	first := b.settle()
	if len(first) != maxWindow+2 || b.l.dispatcher.window.nodes["n2"] != 1 {
		t.Fatalf("%d operations are handed out at first, %v counted; want %d for n1 and 2 for n2, of which 1 counts", len(first), b.l.dispatcher.window.nodes, maxWindow)
	}
	seen := map[string]bool{}
	batches := 0
	for next := first; len(seen) < all+2; next = b.settle() {
		if len(next) > 0 {
			batches++
		}
		for _, a := range next {
			if seen[a] {
				t.Fatalf("%s is handed out twice", a)
			}
			seen[a] = true
		}
		if n := len(b.s.Pending) - 2; len(next) > 0 && batches > 1 && n < maxWindow && len(seen) < all+2 {
			t.Errorf("batch %d leaves n1 with %d operations, want %d", batches, n, maxWindow)
		}
		for i := range b.s.Pending {
			if p := &b.s.Pending[i]; p.Node == "n1" {
				key, _, _ := strings.Cut(p.Key, " ")
				b.finish(key, 0)
				break
			}
		}
	}
	if batches != 3 {
		t.Errorf("%d batches, want 3", batches)
	}
}

// Results that are on their way are not sent again with each further one, but all of them once they may be lost.
func TestMember_ResultsOnTheirWay(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1")
	b.graph = graph(op(1, "a_start_0 n1"), op(2, "b_start_0 n1"))
	b.settle()
	m := NewMember(MemberConfig{Node: "n1", Incarnation: 1}, 0)
	m.Applied(b.s, true)
	do := m.Do()
	if len(do) != 2 {
		t.Fatalf("%d operations to do, want 2", len(do))
	}
	sent := func() (ids []int) {
		for _, r := range m.Results() {
			ids = append(ids, r.ID.Action)
		}
		return ids
	}
	m.Finished(do[0].ID, command.Result{})
	first := sent()
	m.Finished(do[1].ID, command.Result{})
	second := sent()
	if fmt.Sprint(first, second, sent()) != "[1] [2] []" {
		t.Errorf("sent %v, then %v; want each once", first, second)
	}
	m.Overdue()
	if !m.Overdue() {
		t.Error("results without an answer are not overdue")
	}
	m.Resend()
	if all := sent(); len(all) != 2 {
		t.Errorf("sent again: %v, want both", all)
	}
}

// The start of a service that is down must not wait until a returning node was asked for all that are well.
func TestLeader_AwaitedProbesFirst(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	const well = 3 * maxWindow
	var list []transition.Synapse
	for i := range well {
		list = append(list, op(i+1, fmt.Sprintf("r%d_monitor_0 n2", i)))
	}
	b.graph = graph(append(list, op(well+1, "down_monitor_0 n2"), op(well+2, "down_start_0 n1", well))...)
	if first := b.settle(); len(first) != maxWindow || b.s.Pending[0].Resource != "down" {
		t.Errorf("the first lot has %d operations and begins with %s, want %d and down", len(first), b.s.Pending[0].Key, maxWindow)
	}
}
