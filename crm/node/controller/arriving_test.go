package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// A node to which a resource is on its way by a live migration must not go: it would take the resource with it, known to nobody.
func TestLeader_TargetOfAMigrationStays(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.graph = graph(migrate(1, "vm", "n1", "n2"))
	b.expect("migration", b.settle(), "vm_migrate_to_0 n1")
	shutdown := transition.Synapse{Action: action(1, "n2", transition.Operation{Kind: transition.ClusterOp, Task: "do_shutdown", Key: "do_shutdown"})}
	b.graph = graph(shutdown)
	b.change()
	b.now = time.Second
	b.settle()
	if m := b.s.Member("n2"); m.Incarnation == 0 {
		t.Fatal("n2 may go while vm arrives there")
	}
	b.finish("vm_migrate_to_0", 0)
	if on := (&walker{Leader: b.l}).occupied("n2"); len(on) > 0 {
		t.Errorf("n2 is kept by %+v, although nothing is under way any more", on)
	}
}

func TestArriving(t *testing.T) {
	op := func(operation string, call int64, decision string) cib.HistoryOp {
		return cib.HistoryOp{Operation: operation, CallID: call, MigrateTarget: "n2", TransitionKey: "1:" + decision + ":0:00000000-0000-0000-0000-000000000001"}
	}
	state := func(source, target []cib.HistoryOp) *command.State {
		return &command.State{Document: &cib.Document{Status: cib.Status{Nodes: []cib.NodeState{
			{Name: "n1", History: []cib.ResourceHistory{{ID: "vm", Operations: source}}}, {Name: "n2", History: []cib.ResourceHistory{{ID: "vm", Operations: target}}}}}}}
	}
	for _, tc := range []struct {
		name           string
		source, target []cib.HistoryOp
		want           bool
	}{
		{"runs at its source", []cib.HistoryOp{op("start", 1, "1")}, nil, false},
		{"was sent", []cib.HistoryOp{op("start", 1, "1"), op("migrate_to", 2, "2")}, nil, true},
		{"was sent; an older arrival", []cib.HistoryOp{op("migrate_to", 5, "6")}, []cib.HistoryOp{op("migrate_from", 1, "3"), op("stop", 2, "4")}, true},
		{"has arrived", []cib.HistoryOp{op("migrate_to", 2, "2")}, []cib.HistoryOp{op("migrate_from", 1, "3")}, false},
		{"came and was stopped at the source", []cib.HistoryOp{op("migrate_to", 2, "2"), op("stop", 3, "4")}, nil, false},
	} {
		if got := arriving(state(tc.source, tc.target), "n2"); got != tc.want {
			t.Errorf("%s: arriving() = %v, want %v", tc.name, got, tc.want)
		}
	}
}

// The decision that lets a node go was made before a live migration to it ended.
func TestLeader_TargetOfAnEndedMigrationStays(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.graph = graph(migrate(1, "vm", "n1", "n2"), op(2, "vm_from_0 n2", 0), op(3, "vm_stop_0 n1", 1))
	b.graph.Synapses[1].Action.Task, b.graph.Synapses[1].Action.Key = "migrate_from", "vm_migrate_from_0"
	b.expect("migration", b.settle(), "vm_migrate_to_0 n1")
	b.graph = graph(transition.Synapse{Action: action(1, "n2", transition.Operation{Kind: transition.ClusterOp, Task: "do_shutdown", Key: "do_shutdown"})})
	b.change()
	b.now = time.Second
	b.settle()
	b.finish("vm_migrate_to_0", 0)
	b.expect("migration", b.settle(), "vm_migrate_from_0 n2")
	b.finish("vm_migrate_from_0", 0)
	b.expect("migration", b.settle(), "vm_stop_0 n1")
	if b.s.Member("n2").Incarnation == 0 {
		t.Fatal("n2 may go while vm runs there")
	}
}
