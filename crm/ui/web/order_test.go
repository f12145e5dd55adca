package web

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// TestArrange has what happened within two seconds on nodes whose clocks differ: operations are known by the second alone.
func TestArrange(t *testing.T) {
	t.Parallel()
	at := func(ms int64) time.Time { return time.UnixMilli(5_000_000 + ms) }
	run := func(node string, call int64, decision string, ms int64) place {
		return placeOf(node, &cib.HistoryOp{CallID: call, TransitionKey: "3:" + decision + ":0:00000000-0000-0000-0000-000000000002", ExecTime: ms})
	}
	want := []moment{
		{Text: "change", Time: at(100), place: place{index: 10}},
		{Text: "start it", Time: at(150), Decision: "2.7", place: place{index: 10, behind: true}},
		{Text: "start failed", Time: at(0), place: run("a", 4, "7", 400)},
		{Text: "stop it", Time: at(500), Decision: "2.8", place: place{index: 12, behind: true}},
		{Text: "fenced, by a clock that is behind", Time: at(400), place: place{index: 15}},
		{Text: "stopped", Time: at(0), place: run("a", 5, "8", 20)},
		{Text: "monitor failed", Time: at(1000), place: run("a", 6, "1", 5)},
		{Text: "recover it", Time: at(1700), Decision: "2.9", place: place{index: 16, behind: true}},
		{Text: "much later", Time: at(60_000), place: place{index: 17}},
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	got[1], got[4], got[6] = got[6], got[1], got[4]
	arrange(got)
	slices.Reverse(got)
	for i := range want {
		if got[i].Text != want[i].Text {
			t.Errorf("%d: %q, want %q", i, got[i].Text, want[i].Text)
		}
	}
}
