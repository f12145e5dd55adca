package web

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/generate"
	"github.com/quorate/quorate/crm/store/command"
)

// TestBrowser_FencingFailed has a node that is gone and cannot be fenced: the page says so first of all, and offers the way out with its
// plan, once somebody has looked at the machine.
func TestBrowser_FencingFailed(t *testing.T) {
	if os.Getenv("QUORATE_WEB_TEST") == "" && os.Getenv("QUORATE_WEB_LARGE") == "" {
		t.Skip("needs a browser: run .ci/web")
	}
	s, socket := newStage(t, generate.Size{Nodes: 3, Resources: 12, Mix: "primitives", State: "steady"})
	lost := s.state.Members[2].Name
	s.set(func(next *command.State) {
		next.Members = append([]command.Member(nil), next.Members...)
		next.Members[2].Online = false
		doc := *next.Document
		doc.Status.Nodes = append([]cib.NodeState(nil), doc.Status.Nodes...)
		for i := range doc.Status.Nodes {
			if n := &doc.Status.Nodes[i]; n.Name == lost {
				n.InCCM, n.CRMD, n.Join, n.Expected = "false", "offline", "down", "member"
			} else if h := &n.History[0]; i == 0 { // and a service failed, and runs again
				h.Operations = append([]cib.HistoryOp{{ID: h.ID + "_last_failure_0", Key: h.ID + "_monitor_10000", Operation: "monitor", Interval: 10000, CallID: 2, RC: 7, Status: 0,
					TransitionKey: "3:4:0:00000000-0000-0000-0000-000000000002", TransitionMagic: "0:7;3:4:0:00000000-0000-0000-0000-000000000002", LastRCChange: time.Now().Unix()}}, h.Operations...)
			}
		}
		next.Document = &doc
		next.Revision = 1
		next.Fencing = []command.FencingRecord{{Target: lost, By: next.Members[0].Name, Op: "reboot", Detail: "power: the switch does not answer", Ended: time.Now().UnixMilli(), Index: 50}}
	})
	ctx := browse(t, serve(t, socket))
	do(t, ctx, size(1280, 900, false))
	got := waitText(t, ctx, "#troubles", "clearstate "+lost)
	for _, want := range []string{"Critical", lost + " does not answer", "the switch does not answer", "starts nowhere else", "power switch"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %s", want, got)
		}
	}
	look(t, ctx, "fencing-failed")
	do(t, ctx, size(390, 844, false), click("Confirm that "+lost+" is off"))
	waitText(t, ctx, "#askdoes", "Start r")
	if !value[bool](t, ctx, "document.getElementById('yes').disabled") {
		t.Error("it can be done before somebody has confirmed it")
	}
	do(t, ctx, chromedp.Click("#confirmed", chromedp.ByQuery))
	if value[bool](t, ctx, "document.getElementById('yes').disabled") {
		t.Error("it cannot be done")
	}
	shot(t, ctx, "clearstate")
}
