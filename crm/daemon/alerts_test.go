package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/alert"
)

// An agent is told what happens, in order, while another one hangs.
func TestLive_Alerts(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	m := newMachine(t)
	dir, told := filepath.Join(m.paths.Root, "agents"), filepath.Join(m.paths.Root, "told")
	must(t, os.MkdirAll(filepath.Join(dir, "test"), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "test", "quiet"), []byte("#!/bin/sh\n[ \"$1\" = monitor ] && exit 7\nexit 0\n"), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "note"), []byte(`#!/bin/sh
printf '%s %s %s %s\n' "$CRM_alert_node_sequence" "$CRM_alert_kind" "$CRM_alert_rsc" "$CRM_alert_task" >> "$CRM_alert_recipient"
`), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "hang"), []byte("#!/bin/sh\nexec sleep 1000\n"), 0o755))
	m.configure(fmt.Sprintf("agent-dirs = [%q]\n", dir))
	d := m.runs()
	must(t, m.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links(), Config: fmt.Appendf(nil, `<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="web" class="ocf" provider="test" type="quiet"/></resources><constraints/>
<alerts><alert id="hang" path="%[1]s/hang"/><alert id="note" path="%[1]s/note"><recipient id="r" value="%[2]s"/></alert></alerts>
</configuration><status/></cib>`, dir, told)}))
	want := "resource web start\n"
	for {
		text, err := os.ReadFile(told)
		if err == nil && strings.Contains(string(text), want) {
			break
		}
		select {
		case <-ctx.Done():
			t.Fatalf("the agent was told %q, want %q\n%s", text, want, d.out)
		case <-time.After(10 * time.Millisecond):
		}
	}
	reply, err := m.client().TestAlert(ctx, "note")
	if err != nil || len(reply.Runs) != 1 || reply.Runs[0].RC != 0 {
		t.Errorf("TestAlert() = %+v, %v, want one run that went well", reply, err)
	}
}

func TestAlerts_Bounds(t *testing.T) {
	var started []string
	now := time.Unix(1_000_000, 0)
	a := newAlerts("alpha", 1, now, func(r agents.Request) error {
		if err := r.Validate(); err != nil {
			t.Fatal(err)
		}
		started = append(started, r.Params["CRM_alert_node_sequence"])
		return nil
	}, func(string) error { return nil })
	c := &cib.Configuration{Alerts: []cib.Alert{{ID: "an id with spaces", Path: "/agent"}}}
	for range maxAlertQueue + 1 + 5 {
		a.tell(c, []alert.Event{{Kind: alert.Node, Node: "beta", Time: now}})
	}
	if len(started) != 1 || started[0] != "1000001" {
		t.Errorf("started %v, want the first alone", started)
	}
	if w := strings.Join(a.warnings(now, c.Alerts), " "); !strings.Contains(w, "5 calls of alert agents were dropped") {
		t.Errorf("warnings = %q", w)
	}
	for id := range a.going {
		a.finished(agents.Result{ID: id, Status: agents.StatusTimeout, RC: agents.RCGeneric})
		break
	}
	if w := strings.Join(a.warnings(time.Now(), c.Alerts), " "); len(started) != 2 || started[1] != "1000002" || !strings.Contains(w, "has failed 1 times on alpha") {
		t.Errorf("%d started after one ended, warnings %q", len(started), w)
	}
	if w := strings.Join(a.warnings(time.Now(), nil), " "); strings.Contains(w, "has failed") {
		t.Errorf("warnings of an alert that was deleted: %q", w)
	}
	c.Alerts = append(c.Alerts, cib.Alert{ID: "pager", Path: "/pager"})
	event := []alert.Event{{Kind: alert.Node, Node: "beta", Time: now}}
	if a.tell(c, event); len(started) != 3 {
		t.Errorf("started %v: the agent that hangs keeps another one waiting", started)
	}
	c.Alerts = c.Alerts[1:]
	if a.tell(c, event); a.late() != 1 {
		t.Errorf("%d calls wait, want none of the alert that was deleted", a.late())
	}
	if a.flush(); len(started) != 4 {
		t.Errorf("started %v, want also the one that waited at the end", started)
	}
	if w := a.warnings(time.Now().Add(2*alertMemory), c.Alerts); len(w) > 0 {
		t.Errorf("warnings long after the last call was dropped: %q", w)
	}
	if a.finished(agents.Result{ID: "web-start"}) {
		t.Error("the result of another run was taken")
	}
}
