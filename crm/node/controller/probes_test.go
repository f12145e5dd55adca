package controller

import (
	"testing"

	"github.com/quorate/quorate/crm/transition"
)

// The process of a node has started anew, and its resources are found one after the other: b runs, a is not found yet. b is not stopped for
// that before the probe of a has ended, and c, which is not related, neither as long as there is news.
func TestLeader_StopsNothingForAProbeUnderWay(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.order("a", "b")
	b.graph = graph(op(1, "a_monitor_0 n1"), op(2, "b_monitor_0 n1"))
	b.change()
	b.expect("probes", b.settle(), "a_monitor_0 n1", "b_monitor_0 n1")
	b.graph = graph(op(1, "a_monitor_0 n1"), op(2, "b_stop_0 n1"), op(3, "c_stop_0 n1"))
	b.finish("b_monitor_0", 1)
	b.expect("b is found", b.settle())
	b.now = b.l.WaitsUntil()
	b.expect("the probe of a hangs", b.settle(), "c_stop_0 n1")
	b.finish("c_stop_0", 0)
	b.expect("c has stopped", b.settle())
	b.graph = graph()
	b.finish("a_monitor_0", 1)
	b.expect("a is found, too", b.settle())
}

// A probe that is still to begin counts, too, and one that waits for the stop itself does not.
func TestLeader_StopsNothingForAProbeToCome(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.order("a", "b")
	b.graph = graph(op(1, "b_stop_0 n1"), op(2, "a_monitor_0 n1"))
	b.change()
	b.expect("a is to be looked for", b.settle(), "a_monitor_0 n1")
	b.graph = graph(op(1, "b_stop_0 n1"), op(2, "a_monitor_0 n1", 0))
	b.finish("a_monitor_0", 1)
	b.expect("a can be looked for when b has stopped", b.settle(), "b_stop_0 n1")
}

// What a probe has found just before or after the next decision was made counts before the stop that both decisions wanted.
func TestLeader_StopsNothingForAProbeThatHasJustEnded(t *testing.T) {
	t.Parallel()
	for _, before := range []bool{true, false} {
		b := newBench(t, "n1", "n2")
		b.order("a", "b")
		b.graph = graph(op(1, "a_monitor_0 n1"), op(2, "b_monitor_0 n1"))
		b.change()
		b.expect("probes", b.settle(), "a_monitor_0 n1", "b_monitor_0 n1")
		b.graph = graph(op(1, "a_monitor_0 n1"), op(2, "b_stop_0 n1"))
		b.finish("b_monitor_0", 1)
		b.expect("b is found", b.settle())
		b.change()
		b.ask()
		if before {
			b.finish("a_monitor_0", 1)
		}
		b.answer()
		if !before {
			b.finish("a_monitor_0", 1)
		}
		b.graph = graph()
		b.expect("a is found, too", b.settle())
	}
}

// Nor does a transition that goes on after newer decisions, since they want the same.
func TestLeader_StopsNothingForAProbeWhenOvertaken(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.order("a", "b")
	b.graph = graph(op(1, "a_monitor_0 n1"), op(2, "b_monitor_0 n1"))
	b.change()
	b.expect("probes", b.settle(), "a_monitor_0 n1", "b_monitor_0 n1")
	b.graph = graph(op(1, "a_monitor_0 n1"), op(2, "b_stop_0 n1"))
	b.finish("b_monitor_0", 1)
	b.expect("b is found", b.settle())
	b.change()
	b.expect("decided again", b.settle())
	b.change()
	b.expect("and again", b.settle())
	b.graph = graph()
	b.finish("a_monitor_0", 1)
	b.expect("a is found, too", b.settle())
}

// What has failed is recovered at once, whatever is being looked for.
func TestLeader_StopsTheFailedWhileItSearches(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	monitor := op(1, "c_monitor_10000 n1")
	monitor.Action.Attributes = append(monitor.Action.Attributes, transition.Attr{Name: "CRM_meta_interval", Value: "10000"})
	b.graph = graph(monitor, op(2, "a_monitor_0 n2"))
	b.change()
	b.expect("monitor", b.settle(), "c_monitor_10000 n1", "a_monitor_0 n2")
	b.graph = graph(op(1, "c_stop_0 n1"), op(2, "d_stop_0 n1"), op(3, "a_monitor_0 n2"))
	b.finish("c_monitor_10000", 7)
	b.expect("c has failed", b.settle(), "c_stop_0 n1")
}

// vm was sent from n1 to n2, and n2 has been forgotten since: a monitor on n1 would find nothing.
func TestLeader_MonitorsNothingThatWasSentAway(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	send := op(1, "vm_migrate_to_0 n1")
	send.Action.Task = "migrate_to"
	send.Action.Attributes = append(send.Action.Attributes, transition.Attr{Name: "CRM_meta_migrate_target", Value: "n2"})
	b.graph = graph(send)
	b.change()
	b.expect("migration", b.settle(), "vm_migrate_to_0 n1")
	monitor := op(1, "vm_monitor_10000 n1")
	monitor.Action.Attributes = append(monitor.Action.Attributes, transition.Attr{Name: "CRM_meta_interval", Value: "10000"})
	b.graph = graph(monitor, op(2, "vm_monitor_0 n2"))
	b.finish("vm_migrate_to_0", 0)
	b.change()
	b.expect("n2 is forgotten", b.settle(), "vm_monitor_0 n2")
}
