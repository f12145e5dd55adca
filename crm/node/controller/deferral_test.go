package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// Whatever is wanted and does not begin has its reason, and the end of the reason is the end of the deferral.
func TestLeader_Deferred(t *testing.T) {
	b := newBench(t, "n1", "n2")
	b.order("ip", "web")
	fence := transition.Synapse{Action: action(9, "n2", transition.Operation{Task: "stonith", Key: "stonith-n2-off", Kind: transition.ClusterOp,
		Attributes: []transition.Attr{{Name: "CRM_meta_stonith_action", Value: "off"}}})}
	expect := func(reason, resource, node string) {
		t.Helper()
		list, _ := b.l.Deferred()
		if reason == "" && len(list) == 0 {
			return
		}
		if len(list) != 1 || list[0].Reason != reason || list[0].Resource != resource || list[0].Node != node || list[0].Text == "" || list[0].Ends == "" {
			t.Fatalf("deferred: %+v, want %s of %s on %s", list, reason, resource, node)
		}
	}
	b.graph = graph(op(1, "ip_stop_0 n1"))
	b.settle()
	expect("", "", "")
	b.graph = graph(op(1, "web_start_0 n1"))
	b.change()
	b.settle()
	expect(WaitsForOperation, "web", "n1")
	b.graph = graph(op(1, "web_start_0 n9"))
	b.finish("ip_stop_0", 0)
	b.settle()
	expect(WaitsForNode, "web", "n9")
	b.graph = graph(fence)
	b.change()
	b.settle()
	expect(WaitsForFencer, "", "n2")
	b.l.cfg.Fencer = func(*command.State, string, string, []string) string { return "n1" }
	b.change()
	b.settle()
	expect("", "", "")
	b.finish("stonith-n2-off", 1)
	b.settle()
	expect(WaitsForRetry, "", "n2")
	if list, _ := b.l.Deferred(); !list[0].Until.After(b.wall) {
		t.Errorf("the next attempt is at %v, it is %v", list[0].Until, b.wall)
	}
	b.now += 2 * time.Second
	b.settle()
	expect("", "", "")
}

// The end of a pause belongs to what waits for it, and the leader looks again then, even when the list is full.
func TestWalker_DeferUntil(t *testing.T) {
	t.Parallel()
	full := make([]Deferral, maxDeferrals)
	a := action(1, "n1", transition.Operation{Task: "start", Key: "web_start_0"})
	for _, list := range [][]Deferral{nil, full} {
		w := walker{Leader: NewLeader(LeaderConfig{}, 1, 0), wall: time.Unix(1000, 0), deferred: list}
		w.deferAt(&gate{}, &a, waitUntil(5*time.Second, "a pause"))
		w.deferAt(&gate{}, &a, waitUntil(7*time.Second, "a pause"))
		if at := w.WaitsUntil(); at != 5*time.Second {
			t.Errorf("after %d others: looks again after %v, want 5s", len(list), at)
		}
		for i, d := range w.deferred {
			want := time.Time{}
			if list == nil {
				want = time.Unix(1005+2*int64(i), 0).UTC()
			}
			if d.Until != want {
				t.Errorf("after %d others: deferral %d until %v, want %v", len(list), i, d.Until, want)
			}
		}
	}
}
