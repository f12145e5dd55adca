package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit/anomaly"
)

// A service that fails again and again calls an alert agent that selects nothing.
func TestLive_Anomaly(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	dir := filepath.Join(m.paths.Root, "agents", "test")
	must(t, os.MkdirAll(dir, 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "weak"), []byte("#!/bin/sh\n[ $1 != monitor ] || { sleep 0.2; exit 7; }\n"), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "tell"), []byte("#!/bin/sh\necho $CRM_alert_attribute_name $CRM_alert_attribute_value >>$0.out\n"), 0o755))
	m.configure(fmt.Sprintf("agent-dirs = [%q]\n", filepath.Dir(dir)))
	d := m.runs()
	must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="w" class="ocf" provider="test" type="weak"><operations><op id="w-m" name="monitor" interval="1s"/></operations></primitive></resources>
<constraints/><alerts><alert id="a" path="` + dir + `/tell"/></alerts></configuration><status/></cib>`)}))
	told := regexp.MustCompile(`anomaly-flapping-resource \S+ 5 failures of resource w `)
	m.wait(d, func(*api.Local) bool { text, _ := os.ReadFile(filepath.Join(dir, "tell.out")); return told.Match(text) })
}

func TestAnomalies_RefusedMetadataDoNotCount(t *testing.T) {
	t.Parallel()
	for verb, want := range map[acl.Verb]bool{acl.AgentRead: false, acl.ConfigWrite: true} {
		a := &anomalies{}
		denied := &acl.DeniedError{Identity: acl.Identity{UID: 1000, User: "joe"}, Verb: verb}
		for range 9 {
			a.refused(denied)
		}
		if _, fires := a.count(anomaly.Refusals, denied.Identity.Name(), 1); fires != want {
			t.Errorf("after nine refusals of %s one more raises the alarm: %v, want %v", verb, fires, want)
		}
	}
}

func TestAnomalies_FailedFencingsDoNotCount(t *testing.T) {
	t.Parallel()
	for state, counts := range map[string]bool{"ok": true, "late": true, "failed": false} {
		if _, subject := ruleOf(nil, &api.Event{Kind: api.EventFencing, Task: "reboot", State: state}); counts != (subject != "") {
			t.Errorf("a fencing that is %s counts for %q", state, subject)
		}
	}
}
