package daemon

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// scriptAgent is every agent of these tests. To stop it takes a moment, in which scripts look whether it runs.
const scriptAgent = `#!/bin/sh
state="${0%%/*}/$OCF_RESOURCE_INSTANCE.state"
case "$1" in
meta-data) echo '<?xml version="1.0"?><resource-agent name="%s"><parameters/><actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/><action name="meta-data" timeout="5s"/></actions></resource-agent>';;
start) : >"$state";;
stop) [ -e "$state" ] && sleep 0.5; rm -f "$state";;
monitor) [ -e "$state" ] || exit 7;;
*) exit 3;;
esac
`

// scriptDocument is the file on which the scripts work that need no daemon.
const scriptDocument = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="cib-bootstrap-options-fencing-enabled" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources/><constraints/></configuration><status/></cib>`

// scripts are what people type and programs read, with patterns that their output must have in this order.
var scripts = []struct {
	name   string
	live   bool // it talks to a daemon, and not to a file
	script string
	want   []string
}{
	{"an option by its older name", false, `
crm configure property stonith-enabled=true; echo "rc=$?"
echo "counts: $(crm configure get_property stonith-enabled) now"
crm_attribute -n stonith-enabled -G`,
		[]string{`^rc=0\n`, `\bcounts: true `, `value=true\n$`}},
	{"a loop waits for a stop", true, `
crm -w configure primitive slow ocf:pacemaker:Dummy || exit
crm resource status slow | grep -q "is running" || exit
crm resource stop slow
while crm resource status slow | grep -q "is running"; do sleep 0.2; done
echo "in truth: $(crm resource locate slow 2>&1)"`,
		[]string{`in truth: resource slow is NOT running`}},
	{"attributes with a hash", false, `
crm_attribute --node n1 --name '#health-azure' --update 0; echo "rc=$? first"
crm node attribute n1 set '#health-x' 0; echo "rc=$? second"`,
		[]string{`^rc=0 `, `\nrc=0 `}},
	{"agents without a provider", false, `
for a in ping controld HealthCPU; do crm configure primitive p-$a $a; echo "$a rc=$? then"; done
crm configure show type:primitive`,
		[]string{`ping rc=0 `, `controld rc=0 `, `HealthCPU rc=0 `, `ocf:pacemaker:ping`}},
	{"an empty definition", false, `
crm configure primitive a ocf:pacemaker:Dummy; : >site.toml
crm apply --yes site.toml; echo "rc=$? then"; crm configure show | tr '\n' ' '`,
		[]string{`defines nothing`, `rc=1 `, `primitive a `}},
	{"a quoted id", false, `
crm configure property '$id="cib-bootstrap-options"' no-quorum-policy=stop; echo "rc=$? then"
crm configure show type:property`,
		[]string{`^rc=0 `, `property cib-bootstrap-options: (?s:.*)no-quorum-policy=stop`}},
	{"show with several types", false, `
crm configure primitive a ocf:pacemaker:Dummy; crm configure group g a
crm configure show type:primitive type:group; echo "rc=$? then"`,
		[]string{`primitive a `, `group g a`, `rc=0 `}},
	{"the name of the cluster", true, `
crm cluster rename boutique; crm cluster name; crm status | grep 'Cluster: '; crm configure get_property cluster-name`,
		[]string{`^boutique\n`, `Cluster: boutique\n`, `^boutique\n`}},
	{"hints for the words of pcs", false, `
crm node unstandby n1; crm node unmaintenance n1; crm resource delete x; crm cluster setup hacluster n1 n2
crm resource enable x; crm resource create v ocf:heartbeat:IPaddr2 ip=192.0.2.1
crm property set stonith-enabled=true; crm constraint location x prefers n1`,
		[]string{`crm node online NODE`, `crm node ready NODE`, `crm configure delete`, `crm cluster init`, `crm resource start`, `crm configure primitive`, `crm configure property`, `crm configure location`}},
	{"a batch continues after an error", false, `
printf 'delete old\nprimitive c1 ocf:pacemaker:Dummy\ncommit\n' | crm configure; echo "rc=$? then"
crm configure show c1`,
		[]string{`object old does not exist`, `rc=1 `, `primitive c1 `}},
	{"dc-version and epoch", true, `
crm_attribute --type crm_config --query --name dc-version; echo "rc=$? then"
cibadmin --query --xpath /cib -l -n; crm configure primitive zz ocf:pacemaker:Dummy; cibadmin --query --xpath /cib -l -n`,
		[]string{`value=\S+\nrc=0 `, ` epoch="[1-9]`, ` epoch="[1-9]`}},
}

// TestScripts runs the scripts with the real programs.
func TestScripts(t *testing.T) {
	if testing.Short() {
		t.Skip("skipped in short mode: builds a program and starts a daemon")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	bin, ocf := t.TempDir(), t.TempDir()
	if out, err := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", bin, "../../cmd/crm").CombinedOutput(); err != nil {
		t.Fatalf("build crm: %v: %s", err, out)
	}
	for _, name := range []string{"crm_attribute", "cibadmin"} {
		must(t, os.Symlink("crm", filepath.Join(bin, name)))
	}
	agents := filepath.Join(ocf, "resource.d")
	must(t, os.MkdirAll(filepath.Join(agents, "pacemaker"), 0o755))
	for _, name := range []string{"Dummy", "ping", "controld", "HealthCPU"} {
		must(t, os.WriteFile(filepath.Join(agents, "pacemaker", name), fmt.Appendf(nil, scriptAgent, name), 0o755))
	}
	m := newMachine(t)
	m.configure(fmt.Sprintf("agent-dirs = [%q]\n", agents))
	m.runs()
	must(t, m.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration><status/></cib>`)}))
	for _, c := range scripts {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.CommandContext(ctx, "sh", "-c", c.script)
			cmd.Dir = t.TempDir()
			file := filepath.Join(cmd.Dir, "cib.xml")
			must(t, os.WriteFile(file, []byte(scriptDocument), 0o600))
			target := "CIB_file=" + file
			if c.live {
				target = "QUORATE_ROOT=" + m.paths.Root
			}
			cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "OCF_ROOT="+ocf, "HOME="+cmd.Dir, target)
			printed, _ := cmd.CombinedOutput() // what it prints is judged
			out := string(printed)
			rest := out
			for _, want := range c.want {
				at := regexp.MustCompile(want).FindStringIndex(rest)
				if at == nil {
					t.Fatalf("%s: no %q in the rest of\n%s", c.script, want, out)
				}
				rest = rest[at[1]:]
			}
		})
	}
}
