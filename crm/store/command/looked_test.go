package command

import (
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// A node that was asked to leave is lost. Only when it is known that nothing runs there may it count as off without a fencing, which the attribute
// "shutdown" says.
func TestNodes_LostWhileLeaving(t *testing.T) {
	t.Parallel()
	history := []cib.ResourceHistory{{ID: "db", Operations: []cib.HistoryOp{{ID: "db_last_0", Operation: "monitor", RC: 7}}}}
	for _, tt := range []struct {
		name    string
		history []cib.ResourceHistory
		pending []Pending
		known   bool
	}{
		{"all looked for", history, nil, true},
		{"nothing looked for yet", nil, nil, false},
		{"a probe under way", history, []Pending{{ID: ActionID{1, 1, 1}, Node: "n1", Resource: "web", Task: "monitor"}}, false},
		{"a recurring monitor", history, []Pending{{ID: ActionID{1, 1, 1}, Node: "n1", Resource: "db", Task: "monitor", IntervalMS: 2000}}, true},
	} {
		s := &State{Feature: Level2, Members: []Member{{Name: "n1", NodeID: 1, Online: true, Incarnation: 8}}, Pending: tt.pending,
			Document: &cib.Document{Status: cib.Status{Nodes: []cib.NodeState{{ID: "1", Name: "n1", History: tt.history}}}}}
		for _, change := range []NodeEvent{NodeLeaving, NodeLost} {
			if err := s.members().nodes([]NodeFact{{Name: "n1", Change: change, Incarnation: 8}}, 5000, &Outcome{}); err != nil {
				t.Fatal(err)
			}
		}
		if _, got := cib.NewEditor(s.Document).TransientValue(0, "shutdown"); got != tt.known {
			t.Errorf("%s: counts as leaving = %v, want %v", tt.name, got, tt.known)
		}
	}
}

// A node has found db active, lost its leader, stopped db by itself and told that first. What it had found before does not make db active again.
func TestResults_Overtaken(t *testing.T) {
	t.Parallel()
	probe := ActionID{1, 5, 3}
	s := &State{Feature: Level2, Members: []Member{{Name: "n1", NodeID: 1, Online: true, Incarnation: 8}},
		Pending:  []Pending{{ID: probe, Node: "n1", Resource: "db", Task: "monitor", ExpectedRC: 7, Incarnation: 8}},
		Document: &cib.Document{Status: cib.Status{Nodes: []cib.NodeState{{ID: "1", Name: "n1"}}}}}
	for _, r := range []Result{
		{Node: "n1", Incarnation: 8, CallID: 16, Local: &Pending{Node: "n1", Resource: "db", Task: "stop"}},
		{ID: probe, Node: "n1", Incarnation: 8, CallID: 12},
	} {
		if err := s.orders().results([]Result{r}, 5000, &Outcome{}); err != nil {
			t.Fatal(err)
		}
	}
	if ops := s.Document.Status.Nodes[0].History[0].Operations; len(ops) != 1 || ops[0].Operation != "stop" || len(s.Pending) > 0 {
		t.Errorf("history %v, pending %v: want the stop alone", ops, s.Pending)
	}
}
