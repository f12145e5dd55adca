package ui

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The sample alert agents report only what needs a person. Programs that leave a mark stand in for sendmail and curl.
func TestSampleAlerts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"sendmail", "curl", "jq"} {
		if err := os.Symlink("/bin/echo", filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	for event, want := range map[string]bool{
		"kind=node desc=lost": true, "kind=node desc=member": false, "kind=node desc=test:": true, "kind=attribute": true,
		"kind=fencing rc=0": false, "kind=fencing rc=1": true,
		"kind=resource task=start interval=0 status=0 rc=0 target_rc=0":      false,
		"kind=resource task=start interval=0 status=0 rc=7 target_rc=0":      true,
		"kind=resource task=stop interval=0 status=2 rc=0 target_rc=0":       true,
		"kind=resource task=monitor interval=5000 status=0 rc=8 target_rc=8": false,
		"kind=resource task=monitor interval=5000 status=0 rc=7 target_rc=0": true,
		"kind=resource task=monitor interval=5000 status=1 rc=1 target_rc=0": false,
		"kind=resource task=monitor interval=0 status=0 rc=0 target_rc=7":    false,
		"kind=resource task=monitor interval=0 status=0 rc=6 target_rc=7":    true,
	} {
		for _, agent := range []string{"mail", "webhook"} {
			for _, all := range []string{"", "true"} {
				cmd := exec.Command("sh", "../../examples/alerts/"+agent)
				cmd.Env = []string{"PATH=" + dir + ":/usr/bin:/bin", "sendmail=sendmail", "all=" + all, "CRM_alert_recipient=somebody"}
				for pair := range strings.FieldsSeq(event) {
					cmd.Env = append(cmd.Env, "CRM_alert_"+pair)
				}
				out, err := cmd.Output()
				if got := strings.Contains(string(out), "somebody"); err != nil || got != (want || all != "") {
					t.Errorf("%s with all=%s reports %q: %v, %v", agent, all, event, got, err)
				}
			}
		}
	}
}
