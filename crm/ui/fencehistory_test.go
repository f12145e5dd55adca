package ui

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/store/command"
)

// The lines are those that Pacemaker 2.1.5 and 3.0.0 print with the same options.
func TestFenceHistory_InPacemakersWords(t *testing.T) {
	c := newCluster(t, "primitive power stonith:fence_test")
	c.edit(func(st *command.State) {
		st.Fencing = []command.FencingRecord{
			{Target: "b", Op: "reboot", By: "c", Detail: "no route", Ended: 1000},
			{Target: "b", Op: "reboot", By: "a", Device: "power", OK: true, Ended: 2000},
			{Target: "c", Op: "on", By: "a", Ended: 3000},
			{Target: "c", Op: "off", By: "a", Detail: command.ConfirmedDetail, Actor: "root", OK: true, Ended: 4000},
		}
	})
	const later = " (a later attempt from a succeeded)\n"
	clock := regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(Z| [+-]\d\d:\d\d)`)
	for line, want := range map[string]string{
		"stonith_admin -H b":    "reboot of b successful: delegate=a, client=quorated, origin=a, last-successful='T'\n1 event found\n",
		"stonith_admin -H a":    "0 events found\n",
		"stonith_admin -H * -q": "4\n",
		"stonith_admin -H * -V": "turning off of c successful: delegate=a human, client=root, origin=a, completed='T'\n" +
			"unfencing of c failed: delegate=a, client=quorated, origin=a, completed='T'\n" +
			"reboot of b successful: delegate=a, client=quorated, origin=a, completed='T'\n" +
			"reboot of b failed (no route): delegate=c, client=quorated, origin=c, completed='T'" + later + "4 events found\n",
		"crm_mon -1 --node b": "Failed Fencing Actions:\n  * reboot of b by c for quorated@c last failed (no route) at T" + later,
		"crm_mon -1 --node b -R": "Failed Fencing Actions:\n" +
			"  * reboot of b failed (no route): delegate=c, client=quorated, origin=c, last-failed='T'" + later,
		"crm_mon -1 --node b --fence-history=2": "Failed Fencing Actions:\n  * reboot of b by c for quorated@c failed (no route) at T" + later +
			"\nFencing History:\n  * reboot of b by a for quorated@a successful at T\n",
	} {
		got := clock.ReplaceAllString(c.must(line), "T")
		if at := strings.Index(got, "Failed Fencing"); at >= 0 {
			got = got[at:]
		}
		if got != want {
			t.Errorf("%s:\n%s\nwant\n%s", line, got, want)
		}
	}
}
