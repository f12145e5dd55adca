package shell

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/failover"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Detection, election, fencing and start are added up for each node, and what contradicts is named with its sum.
func TestTimingReport(t *testing.T) {
	t.Parallel()
	st := fenced("", nil, fenceDevice("power", "pcmk_host_list", "alpha beta", "pcmk_reboot_timeout", "20s", "pcmk_status_timeout", "5s"))
	var out strings.Builder
	v, err := failover.Of(st, "alpha", time.Unix(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	printTiming(&out, v)
	for _, want := range []string{"alpha: 38.1s", "beta: 28.1s", "power 25s", "nothing would start elsewhere"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	st = fenced("5s", map[string]string{"alpha": "10000"}, fenceDevice("power", "power_wait", "15", "power_timeout", "20", "pcmk_reboot_timeout", "30", "pcmk_delay_max", "9s"))
	st.Document.Config.Cluster.Timing = cib.TimingSettings{QuorumTimeout: "1s"}
	st.Document.Config.Properties = append(st.Document.Config.Properties, cib.AttributeSet{Pairs: []cib.NVPair{{Name: "priority-fencing-delay", Value: "5s"}}})
	got := strings.Join(failover.Contradictions(st), "\n")
	for _, want := range []string{"dead-after 1.5s + heartbeat 100ms = 1.6s", "power_wait 15s + power_timeout 20s = 35s, and it is ended after 30s", "delay of up to 9s", "5s is less than the 10s"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// A budget shows what is left of it, and whether what is on record would have kept it.
func TestTimingReport_Budget(t *testing.T) {
	t.Parallel()
	st := fenced("", nil, fenceDevice("power", "pcmk_host_list", "alpha beta"))
	st.Document.Config.Properties = append(st.Document.Config.Properties, cib.AttributeSet{Pairs: []cib.NVPair{{Name: "recovery-budget", Value: "5s"}}})
	report := func() string {
		t.Helper()
		var out strings.Builder
		v, err := failover.Of(st, "alpha", time.Unix(0, 0))
		if err != nil {
			t.Fatal(err)
		}
		printTiming(&out, v)
		return out.String()
	}
	if got := report(); !strings.Contains(got, "Budget: 5s, of which 2.934s are left") || strings.Contains(got, "CONTRADICTION") {
		t.Errorf("report = %s", got)
	}
	st.Fencing = []command.FencingRecord{{Target: "beta", Op: "reboot", By: "alpha", OK: true, Started: 1000, Ended: 5000}}
	if got := report(); !strings.Contains(got, "CONTRADICTION: recovery-budget 5s would not have been kept: 2.066s until the fence device is asked + 4s") {
		t.Errorf("report after a slow fencing = %s", got)
	}
}

// Whoever sets a time that has no effect is told so at once.
func TestCommit_TellsContradictions(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("-F", "configure", "primitive", "power", "stonith:fence_x", "params", "pcmk_delay_max=9s")
	if code, _, errs := c.crm("configure", "property", "priority-fencing-delay=5s"); code != 0 || !strings.Contains(errs, "which then decides nothing") {
		t.Errorf("exit %d, %s", code, errs)
	}
	if _, _, errs := c.crm("configure", "property", "maintenance-mode=false"); strings.Contains(errs, "decides nothing") {
		t.Errorf("what was known is told again: %s", errs)
	}
}

// The first of two is fenced after its turn, which follows from the device's timeout and not from what the device has shown.
func TestTimingReport_Turn(t *testing.T) {
	t.Parallel()
	st := fenced("", nil, fenceDevice("power", "pcmk_host_list", "alpha beta", "pcmk_reboot_timeout", "20s", "pcmk_status_timeout", "5s"))
	st.Members = st.Members[:2]
	for _, want := range []int64{47000, 47000} {
		v, err := failover.Of(st, "alpha", time.Unix(0, 0))
		if err != nil {
			t.Fatal(err)
		}
		if v.Nodes[0].Milliseconds != 38100+want || v.Nodes[1].Milliseconds != 28100 {
			t.Errorf("%+v: want %d ms more for the leader alone", v.Nodes, want)
		}
		st.Fencing = []command.FencingRecord{{Target: "beta", Op: "reboot", Device: "power", OK: true, Started: 1000, Ended: 4000}}
	}
}
