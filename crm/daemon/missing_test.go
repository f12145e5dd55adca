package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// An agent that is removed after its probe gives a warning, which ends when the agent is back.
func TestLive_MissingAgent(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	agent := filepath.Join(m.paths.Root, "agents", "test", "spare")
	must(t, os.MkdirAll(filepath.Dir(agent), 0o755))
	must(t, os.WriteFile(agent, []byte("#!/bin/sh\ntouch $0.$1\nexit 7\n"), 0o755))
	m.configure(fmt.Sprintf("agent-dirs = [%q]\n", filepath.Dir(filepath.Dir(agent))))
	d := m.runs()
	must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="r" class="ocf" provider="test" type="spare"><meta_attributes id="m"><nvpair id="t" name="target-role" value="Stopped"/></meta_attributes></primitive></resources>
<constraints/></configuration><status/></cib>`)}))
	warns := func(want bool) func(*api.Local) bool {
		return func(*api.Local) bool {
			v, err := m.client().Verdict(t.Context(), true)
			return err == nil && want == strings.Contains(fmt.Sprint(v.Notices), "alpha cannot start r any more") && want == (v.Health != api.Healthy)
		}
	}
	m.wait(d, func(*api.Local) bool { _, err := os.Stat(agent + ".monitor"); return err == nil })
	m.wait(d, warns(false))
	must(t, os.Rename(agent, agent+".away"))
	m.wait(d, warns(true))
	must(t, os.Rename(agent+".away", agent))
	m.wait(d, warns(false))
}
