package controller

import (
	"testing"

	"github.com/quorate/quorate/crm/transition"
)

// notifying is "n2 is told that r stops on n1, then it does, and then r starts where".
func notifying(where string) *transition.Graph {
	told := op(1, "r_notify_0 n2")
	told.Action.Attributes = []transition.Attr{{Name: "CRM_meta_notify_all_uname", Value: "n1 n2 n3"}, {Name: "CRM_meta_notify_operation", Value: "stop"},
		{Name: "CRM_meta_notify_stop_uname", Value: "n1"}, {Name: "CRM_meta_notify_type", Value: "pre"}}
	return graph(told, op(2, "r_stop_0 n1", 0), op(3, "r_start_0 "+where, 1))
}

// A decision changes its mind about what follows an operation of which others are being told. They are not told again before it has ended.
func TestLeader_TellsOnce(t *testing.T) {
	b := newBench(t, "n1", "n2", "n3")
	b.graph = notifying("n3")
	b.expect("first", b.settle(), "r_notify_0 n2")
	b.graph = notifying("n2")
	b.change()
	b.expect("another mind", b.settle())
	b.finish("r_notify_0", 0)
	b.expect("told", b.settle(), "r_stop_0 n1")
	b.finish("r_stop_0", 1)
	b.expect("the stop has failed", b.settle(), "r_notify_0 n2")
}

// What is not to come any more is told of again when it is.
func TestLeader_TellsAgain(t *testing.T) {
	b := newBench(t, "n1", "n2", "n3")
	b.graph = notifying("n3")
	b.expect("first", b.settle(), "r_notify_0 n2")
	b.graph = graph()
	b.change()
	b.expect("nothing to do", b.settle())
	b.finish("r_notify_0", 0)
	b.expect("told in vain", b.settle())
	b.graph = notifying("n3")
	b.change()
	b.expect("after all", b.settle(), "r_notify_0 n2")
}
