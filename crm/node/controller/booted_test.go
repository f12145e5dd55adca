package controller

import "testing"

// A promotion that an earlier process was handed may have happened, unless the machine has booted since.
func TestMember_PendingBeforeTheBoot(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.graph = graph(op(1, "db_promote_0 n2"))
	b.expect("promotion", b.settle(), "db_promote_0 n2")
	b.s.Member("n2").Boot = "first"
	for boot, want := range map[string]int{"first": 1, "second": 0} {
		m := NewMember(MemberConfig{Node: "n2", Incarnation: 4711, Boot: boot}, 0)
		m.state = b.s
		if got := len(m.withOutbox().Pending); got != want {
			t.Errorf("in the %s boot %d operations count as under way, want %d", boot, got, want)
		}
	}
}
