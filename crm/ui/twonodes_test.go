package ui

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
)

// newSurvivor is a cluster whose node a has lost b, the other one of two voters. It has failed to fence it, and tries again.
func newSurvivor(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, "primitive power stonith:fence_test\nprimitive web ocf:test:Dummy")
	c.mu.Lock()
	defer c.mu.Unlock()
	c.local.Quorate, c.local.Leader, c.local.Voters = false, "", []string{"a", "b"}
	c.local.Peers = []api.Peer{{Node: "b", State: "lost"}}
	c.local.Fencings = []api.OwnFencing{
		{Target: "b", Action: "reboot", By: "a"},
		{Target: "b", Action: "reboot", By: "a", Ended: time.Unix(1800000000, 0), Detail: "power off: no route"},
	}
	return c
}

func TestTwoNodes_FencingIsShown(t *testing.T) {
	c := newSurvivor(t)
	inXML := []string{`<fence_event status="pending"`, `<fence_event status="failed" exit-reason="power off: no route"`}
	for line, wanted := range map[string][]string{
		"crm_mon -1":                         {"Failed Fencing Actions:", "power off: no route", "Pending Fencing Actions:"},
		"stonith_admin -H b --verbose":       {"2 events found"},
		"crm_mon --output-as=xml":            inXML,
		"stonith_admin -H * --output-as=xml": inXML,
		"crm status --output xml":            inXML,
	} {
		out, _ := c.run(line)
		for _, want := range wanted {
			if !strings.Contains(out, want) {
				t.Errorf("%s lacks %q:\n%s", line, want, out)
			}
		}
	}
}
