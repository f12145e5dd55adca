package controller

import (
	"strconv"
	"testing"

	"github.com/quorate/quorate/crm/store/command"
)

// An unfencing that an administrator asks for is done once, stops nothing, and leaves the rest of the decision as it is.
func TestLeader_UnfencesWhenAsked(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2", "n3")
	b.l.cfg.Fencer = func(*command.State, string, string, []string) string { return "n1" }
	b.settle()
	ask := func(index uint64) {
		b.apply(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n3", Name: command.UnfenceAttribute, Value: strconv.FormatUint(index, 10)}}})
	}
	b.graph = graph(op(7, "a_start_0 n2"))
	before := b.s.Index
	ask(before)
	b.expect("asked", b.settle(), "a_start_0 n2", "stonith-n3-on n1")
	if p := b.s.Pending[1]; p.Target != "n3" || p.FenceOp != "on" {
		t.Errorf("pending: %+v", p)
	}
	b.graph = graph()
	b.finish("a_start_0", 0)
	b.expect("while it is under way", b.settle())
	b.apply(&command.Entry{Kind: command.KindResults, Results: []command.Result{{ID: b.s.Pending[0].ID, Node: "n1", Incarnation: 1, CallID: 1}}})
	b.expect("done", b.settle())
	ask(before)
	b.expect("an old wish", b.settle())
	ask(b.s.Index)
	b.expect("asked again", b.settle(), "stonith-n3-on n1")
}
