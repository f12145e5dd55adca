package ui

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// newSurvivor is a cluster whose node a has lost b, the other one of two voters. It has failed to fence it, and tries again.
func newSurvivor(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, "primitive power stonith:fence_test\nprimitive web ocf:test:Dummy")
	c.mu.Lock()
	defer c.mu.Unlock()
	c.local.Quorate, c.local.Leader, c.local.Voters = false, "", []string{"a", "b"}
	c.local.Waits = "waiting for fencing of b"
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
		"crm_mon -1":                         {"Failed Fencing Actions:", "power off: no route", "Pending Fencing Actions:\n  * reboot of b for quorated@a last pending\n"},
		"stonith_admin -H b --verbose":       {"reboot of b pending: client=quorated, origin=a\nreboot of b failed (power off: no route): ", "2 events found"},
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

func TestTwoNodes_RefusalSaysWhatToDo(t *testing.T) {
	c := newSurvivor(t)
	refused := func(want string) {
		t.Helper()
		for _, line := range []string{"crm_resource -r web --meta -p target-role -v Stopped", "crm_attribute -n maintenance-mode -v true", "stonith_admin --confirm b", "crm resource stop web"} {
			out, ok := c.run(line)
			if ok || !strings.Contains(out, "no leader with quorum is known: b has to be fenced first, which "+want) || strings.Count(out, `"crm cluster recover b"`) != 1 {
				t.Errorf("%s: %v, %s", line, ok, out)
			}
		}
	}
	refused("has failed")
	c.mu.Lock()
	c.local.Fencings = c.local.Fencings[:1]
	c.mu.Unlock()
	refused("is under way")

	if out, ok := c.run("corosync-quorumtool -p"); ok || !strings.HasPrefix(out, "corosync-quorumtool: waiting for fencing of b\nQuorum information\n") {
		t.Errorf("corosync-quorumtool: %v, %s", ok, out)
	}
}

// pcs warns that a stop loses quorum if the other nodes have fewer votes than corosync-quorumtool says are needed.
func TestTwoNodes_InCorosyncsWords(t *testing.T) {
	c := newCluster(t, "primitive power stonith:fence_test")
	shows := func(line, want string) {
		t.Helper()
		if out, _ := c.run(line); !strings.Contains(out, want) {
			t.Errorf("%s lacks %q:\n%s", line, want, out)
		}
	}
	shows("corosync-quorumtool -s", "Quorum:           2  \nFlags:            Quorate \n")
	shows("corosync-cmapctl", "corosync_votequorum\nruntime.votequorum.two_node (u8) = 0\n")

	c.edit(func(st *command.State) {
		st.Members = st.Members[:2]
		c.local.Voters = []string{"a", "b"}
	})
	shows("corosync-quorumtool -s", "Quorum:           1  \nFlags:            2Node Quorate WaitForAll \n")
	shows("corosync-cmapctl", "\nquorum.two_node (u8) = 1\nruntime.votequorum.two_node (u8) = 1\n")

	c = newSurvivor(t)
	shows("corosync-quorumtool -s", "Quorum:           1 Activity blocked\nFlags:            2Node WaitForAll \n")
}
