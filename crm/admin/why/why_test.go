package why

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/explain"
	"github.com/quorate/quorate/crm/policy/model"
)

// TestFailures names a failure of the resource that was asked about, with its reason or else the end of what the agent wrote.
func TestFailures(t *testing.T) {
	t.Parallel()
	n, web, db := &model.Node{Name: "alpha"}, &model.Resource{ID: "web"}, &model.Resource{ID: "db"}
	list := failures(&model.Cluster{FailedOps: []model.FailedOp{
		{Node: n, Resource: web, Op: &cib.HistoryOp{Operation: "start", RC: 6, Output: "1\n2\n3\n4\n5\nline 7: no such word\n"}},
		{Node: n, Resource: web, Op: &cib.HistoryOp{Operation: "monitor", RC: 1, ExitReason: "no answer", Output: "usage"}},
		{Node: n, Resource: db, Op: &cib.HistoryOp{Operation: "stop", RC: 1}},
		{Node: n, Op: &cib.HistoryOp{Operation: "stop", RC: 1}},
	}}, []explain.Instance{{Resource: "web"}})
	want := "The start of web on alpha failed: not configured\n  | 2\n  | 3\n  | 4\n  | 5\n  | line 7: no such word\nThe monitor of web on alpha failed: error (no answer)\n"
	if got := strings.Join(list, "\n") + "\n"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, strings.TrimSpace(want))
	}
}
