package command

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// n1 has sent vm to n2 at 1000 and stopped it. Whether n2 did something with it since must show from the times, although its clock may be behind:
// else each decision takes vm for active on n2 by a migration that nobody finished, and restarts it for ever.
func TestMigrations_Clocks(t *testing.T) {
	t.Parallel()
	op := func(operation, decision string, call, at int64, rc int) cib.HistoryOp {
		if decision == "" { // what a node did by itself
			return cib.HistoryOp{ID: "vm_" + operation, Operation: operation, CallID: call, LastRCChange: at, RC: rc, TransitionKey: "1:0:0:00000000-0000-0000-0000-000000000000"}
		}
		return cib.HistoryOp{ID: "vm_" + operation, Operation: operation, CallID: call, LastRCChange: at, RC: rc, MigrateSource: "n1", MigrateTarget: "n2",
			TransitionKey: "1:" + decision + ":0:00000000-0000-0000-0000-000000000001"}
	}
	const own = ""
	for _, tt := range []struct {
		name   string
		stop   string // decision that stopped vm on n1
		target cib.HistoryOp
		over   bool // the migration says nothing any more
	}{
		{"started there later", "5", op("start", "9", 7, 900, 0), true},
		{"started there in the same second", "5", op("start", "9", 7, 1000, 0), true},
		{"stopped there before, by a clock ahead", "5", op("stop", "3", 7, 1100, 0), false},
		{"stopped there by itself, nobody knows when", "5", op("stop", own, 7, 900, 0), false},
		{"looked for there first, by a clock ahead", "5", op("monitor", "5", 7, 1100, 7), false},
		{"looked for there later, in vain", "5", op("monitor", "9", 7, 900, 7), true},
		{"found there later, by a new process that knows nothing of the migration", "5", op("monitor", "9", 7, 900, 0), true},
		{"found there before it was stopped", "7", op("monitor", "6", 7, 900, 0), false},
		{"looked for there while it may have been on its way", own, op("monitor", "9", 7, 900, 7), false},
	} {
		ed := cib.NewEditor(&cib.Document{Status: cib.Status{Nodes: []cib.NodeState{
			{ID: "1", Name: "n1", History: []cib.ResourceHistory{{ID: "vm", Operations: []cib.HistoryOp{op("migrate_to", "5", 2, 1000, 0), op("stop", tt.stop, 3, 1001, 0)}}}},
			{ID: "2", Name: "n2", History: []cib.ResourceHistory{{ID: "vm", Operations: []cib.HistoryOp{tt.target}}}},
		}}})
		(&State{}).history().migrations(ed)
		nodes := ed.Document().Status.Nodes
		left := nodes[0].History[0].Operations
		if got := left[0].Operation != "migrate_to"; got != tt.over {
			t.Errorf("%s: over = %v, want %v", tt.name, got, tt.over)
		} else if there := nodes[1].History[0].Operations[0]; !got && there.LastRCChange > left[0].LastRCChange {
			t.Errorf("%s: newer at the target (%d) than the migration (%d)", tt.name, there.LastRCChange, left[0].LastRCChange)
		}
	}
}

// n1 has sent vm to n2, which had been looked at before, and n1 is forgotten before n2 was told to finish the migration. Only a new look at n2 can tell
// where vm is.
func TestSent(t *testing.T) {
	t.Parallel()
	key := func(decision int) string { return fmt.Sprintf("1:%d:0:00000000-0000-0000-0000-000000000001", decision) }
	for _, tt := range []struct {
		name   string
		probed int  // decision that had n2 looked at
		again  bool // it has to be looked at again
	}{
		{"looked at before", 3, true},
		{"looked at in the decision that migrated it", 5, true},
		{"looked at since", 6, false},
	} {
		for event, incarnation := range map[NodeEvent]uint64{NodeJoined: 9, NodeLeft: 8} {
			s := &State{Feature: Level2, Members: []Member{{Name: "n1", NodeID: 1, Incarnation: 8}, {Name: "n2", NodeID: 2}}}
			s.Document = &cib.Document{Status: cib.Status{Nodes: []cib.NodeState{
				{ID: "1", Name: "n1", History: []cib.ResourceHistory{{ID: "vm", Operations: []cib.HistoryOp{
					{ID: "vm_migrate_to_0", Operation: "migrate_to", CallID: 4, TransitionKey: key(5), MigrateSource: "n1", MigrateTarget: "n2"},
					{ID: "vm_last_0", Operation: "stop", CallID: 5, TransitionKey: "1:0:0:00000000-0000-0000-0000-000000000000"}}}}},
				{ID: "2", Name: "n2", History: []cib.ResourceHistory{{ID: "vm", Operations: []cib.HistoryOp{
					{ID: "vm_last_0", Operation: "monitor", CallID: 4, RC: 7, TransitionKey: key(tt.probed)}}}}},
			}}}
			if err := s.members().nodes([]NodeFact{{Name: "n1", Change: event, Incarnation: incarnation}}, 1000, &Outcome{}); err != nil {
				t.Fatal(err)
			}
			if got := len(s.Document.Status.Nodes[1].History) == 0; got != tt.again {
				t.Errorf("%s, %v: looked for again = %v, want %v", tt.name, event, got, tt.again)
			}
		}
	}
}

// The process of n1 ended while it sent vm to n2. Its next one hands the result in: n1 no longer has vm, and only a new look tells whether n2 has.
func TestSent_Late(t *testing.T) {
	t.Parallel()
	id := ActionID{Term: 1, Transition: 5, Action: 3}
	s := &State{Feature: Level2, Members: []Member{{Name: "n1", NodeID: 1}, {Name: "n2", NodeID: 2}},
		Orphans: []Pending{{ID: id, Node: "n1", Resource: "vm", Task: "migrate_to", Attributes: map[string]string{"CRM_meta_migrate_target": "n2"}}},
		Document: &cib.Document{Status: cib.Status{Nodes: []cib.NodeState{{ID: "1", Name: "n1"},
			{ID: "2", Name: "n2", History: []cib.ResourceHistory{{ID: "vm", Operations: []cib.HistoryOp{{ID: "vm_last_0", Operation: "monitor", CallID: 4, RC: 7, TransitionKey: "1:6:7:00000000-0000-0000-0000-000000000001"}}}}}}}}}
	before := s.Document
	if err := s.orders().results([]Result{{ID: id, Node: "n1"}}, 1000, &Outcome{}); err != nil {
		t.Fatal(err)
	}
	if st := s.Document.Status.Nodes; len(st[0].History) > 0 || len(st[1].History) > 0 {
		t.Errorf("n1 knows %v, n2 knows %v: want nothing", st[0].History, st[1].History)
	}
	if len(before.Status.Nodes[1].History) != 1 {
		t.Error("the state before was changed")
	}
}
