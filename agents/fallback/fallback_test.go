package fallback

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/contract"
)

// tools stand in for the programs that the agents call. Node attributes are files in the folder attributes, and no packet is sent.
var tools = map[string]string{
	"attrd_updater": `file=$HA_VARRUN/attributes/$2
[ ! -e "$HA_VARRUN/broken" ] || exit 102
case $3 in
-Q) value=$(cat "$file") && echo "name=\"$2\" host=\"n1\" value=\"$value\"" ;;
-D) rm -f "$file" ;;
-U | -B) printf %s "$4" >"$file" ;;
*) exit 64 ;;
esac`,
	"crm_attribute": `case "$1 $2" in "--promotion -v") attrd_updater -n score -U "$3" ;; "--promotion -D") attrd_updater -n score -D ;; *) exit 64 ;; esac`,
	"ping":          `for host; do :; done; case $host in up*) ;; *) exit 1 ;; esac`,
	"fping":         `for host; do :; done; case $host in fast*) ;; *) exit 1 ;; esac`,
	"ip":            `[ "$5" != 192.0.2.1 ] || echo "2: eth1    inet 192.0.2.1/24"`,
	"crm_mon":       `sh -c 'while [ -d "$HA_VARRUN" ]; do sleep 0.1; done' crm_mon "$@" >/dev/null 2>&1 & echo $! >"$2"; until grep -q while /proc/$!/cmdline; do :; done; shift 2; attrd_updater -n options -U "$(printf '%s|' "$@")"`,
	"smartctl": `case $5:$2 in
/dev/ata*) echo "SMART overall-health self-assessment test result: PASSED"; echo "194 Temperature_Celsius 0x0022 100 100 000 Old_age Always - ${5#/dev/ata} (Min/Max 20/45)" ;;
/dev/nvme*) echo "SMART overall-health self-assessment test result: PASSED"; echo "Temperature:   ${5#/dev/nvme} Celsius" ;;
/dev/scsi*) echo "SMART Health Status: OK"; echo "Current Drive Temperature:     ${5#/dev/scsi} C" ;;
/dev/raid:megaraid,0) echo "SMART Health Status: OK" ;;
/dev/raid:megaraid,1) echo "SMART overall-health self-assessment test result: FAILED!"; exit 8 ;;
*) echo "No such device"; exit 2 ;;
esac`,
}

// interfaces is a folder like /sys/class/net: a bridge over eth2 and a balancing bond, a bond with a backup, and a VLAN on that.
const interfaces = `eth0/speed=1000 eth1/speed=1000 eth2/speed=10000 unknown/speed=-1 down/speed=1000
eth0/carrier=1 eth1/carrier=1 eth2/carrier=1 unknown/carrier=1 down/carrier=0 bond0/carrier=1 bond1/carrier=1 vlan/carrier=1 br0/carrier=1
bond0/bonding/mode=802.3ad bond0/lower_eth0= bond0/lower_eth1= bond0/lower_down=
bond1/bonding/mode=active-backup bond1/bonding/active_slave=eth1 bond1/lower_eth1= bond1/lower_eth2= vlan/lower_bond1=
br0/bridge/root_id=a br0/lower_eth2= br0/lower_bond0= eth2/brport/state=3 eth2/brport/designated_bridge=b bond0/brport/state=3 bond0/brport/designated_bridge=a`

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755)); err != nil {
		t.Fatal(err)
	}
}

// install assembles the agents into a folder with the tools. It is called before a test turns parallel, since a file cannot
// be run while a child of another test has it open for writing.
func install(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("sh", "assemble.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("assemble.sh: %v: %s", err, out)
	}
	for name, text := range tools {
		write(t, filepath.Join(dir, "bin", name), "#!/bin/sh\n"+text+"\n")
	}
	for _, word := range strings.Fields(interfaces) {
		name, value, _ := strings.Cut(word, "=")
		write(t, filepath.Join(dir, "net", name), value+"\n")
	}
	return dir
}

// node runs one agent with a state of its own.
type node struct {
	t                 *testing.T
	dir, state, agent string
}

func newNode(t *testing.T, dir, agent string) *node {
	t.Helper()
	n := &node{t, dir, t.TempDir(), agent}
	if err := os.Mkdir(filepath.Join(n.state, "attributes"), 0o755); err != nil {
		t.Fatal(err)
	}
	return n
}

// run returns the exit code and the output. $RUN in a parameter is the folder of the state.
func (n *node) run(op string, params map[string]string) (int, string) {
	cmd := exec.Command(filepath.Join(n.dir, "pacemaker", n.agent), op)
	cmd.Env = []string{"PATH=" + filepath.Join(n.dir, "bin") + ":/usr/bin:/bin", "HA_VARRUN=" + n.state, "QUORATE_SYS_CLASS_NET=" + filepath.Join(n.dir, "net"),
		"OCF_RESOURCE_INSTANCE=r:1", "OCF_RESKEY_CRM_meta_on_node=n1"}
	for name, value := range params {
		cmd.Env = append(cmd.Env, "OCF_RESKEY_"+name+"="+strings.ReplaceAll(value, "$RUN", n.state))
	}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		n.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// parameters reads "a=1; b=2".
func parameters(text string) map[string]string {
	params := map[string]string{}
	for pair := range strings.SplitSeq(text, "; ") {
		if name, value, found := strings.Cut(pair, "="); found {
			params[name] = value
		}
	}
	return params
}

const clusterMon = "pidfile=$RUN/pid; htmlfile=$RUN/page"

func TestAgents_KeepTheContract(t *testing.T) {
	dir := install(t)
	needed := map[string]string{"ping": "host_list=up", "ifspeed": "iface=eth0", "HealthSMART": "smartctl=smartctl; drives=/dev/ata30", "ClusterMon": clusterMon}
	files, err := os.ReadDir(filepath.Join(dir, "pacemaker"))
	if err != nil || len(files) != 10 {
		t.Fatalf("%d agents, %v, want 10", len(files), err)
	}
	for _, file := range files {
		t.Run(file.Name(), func(t *testing.T) {
			t.Parallel()
			n := newNode(t, dir, file.Name())
			_, text := n.run("meta-data", nil)
			meta, err := agents.ParseMetadata([]byte(text))
			if err != nil || meta.Name != n.agent {
				t.Fatalf("metadata: %v\n%s", err, text)
			}
			steps := contract.Test(contract.Subject{Metadata: meta, Params: parameters(needed[n.agent]), Ended: func() bool { return false }, Left: func() []string { return nil },
				Run: func(op agents.Operation, params, _ map[string]string, _ time.Duration) contract.Answer {
					code, out := n.run(string(op), params)
					return contract.Answer{RC: agents.ExitCode(code), Output: out}
				}})
			if i := slices.IndexFunc(steps, func(s contract.Step) bool { return s.Result == contract.Failed }); i >= 0 || len(steps) < 8 {
				t.Errorf("steps: %+v", steps)
			}
		})
	}
}

// Each row runs operations. The last must end with the code, and leave the state file and the attributes. The names of files
// and attributes, and the colours, are those that Pacemaker's agents were seen to use.
func TestAgents_Effects(t *testing.T) {
	dir := install(t)
	const smart = "smartctl=smartctl; drives="
	for _, tc := range []struct {
		agent, params, ops string
		code               int
		file, attributes   string
	}{
		{"Dummy", "", "start", 0, "Dummy-r.state", ""},
		{"Dummy", "CRM_meta_globally_unique=true", "migrate_from", 0, "Dummy-r:1.state", ""},
		{"Dummy", "", "start migrate_to monitor", 7, "", ""},
		{"Dummy", "fail_start_on=n1", "start", 1, "Dummy-r.state", ""},
		{"Dummy", "state=$RUN/none/state", "start", 1, "", ""},
		{"Stateful", "", "start", 0, "Stateful-r.state", "score=5"},
		{"Stateful", "", "start promote monitor", 8, "Stateful-r.state", "score=10"},
		{"Stateful", "", "start promote stop", 0, "", ""},
		{"Stateful", "", "promote", 7, "", ""},
		{"attribute", "", "start monitor", 0, "opa-r.state", "opa-r:1=1"},
		{"attribute", "name=a; active_value=x y; inactive_value=off", "start stop monitor", 7, "", "a=off"},
		{"attribute", "name=a", "start break monitor", 1, "opa-r.state", "a=1"},
		{"attribute", "active_value=0", "start", 6, "", ""},
		{"ping", "host_list=up1 down up2; multiplier=100; use_fping=0", "start monitor", 0, "ping-pingd", "pingd=200"},
		{"ping", "host_list=up fast; name=net", "start", 0, "ping-net", "net=1"},
		{"ping", "host_list=down; failure_score=1", "start", 1, "ping-pingd", "pingd=0"},
		{"ping", "host_list=fast", "start stop", 0, "", ""},
		{"ping", "host_list=fast", "start break monitor", 1, "ping-pingd", "pingd=1"},
		{"ping", "host_list=fast", "start break stop", 0, "", "pingd=1"},
		{"ping", "host_list= ", "start", 6, "", ""},
		{"ping", "host_list=up; multiplier=1e3", "start", 6, "", ""},
		{"ping", "multiplier=1e3", "monitor", 7, "", ""},
		{"HealthCPU", "yellow_limit=0; red_limit=0", "start", 0, "HealthCPU-r.state", "#health-cpu=green"},
		{"HealthCPU", "yellow_limit=101; red_limit=0", "start", 0, "HealthCPU-r.state", "#health-cpu=yellow"},
		{"HealthCPU", "red_limit=101", "start stop", 0, "", "#health-cpu=red"},
		{"HealthIOWait", "yellow_limit=100; red_limit=100", "start", 0, "HealthIoWait-r.state", "#health-iowait=green"},
		{"HealthIOWait", "yellow_limit=-1; red_limit=100", "start", 0, "HealthIoWait-r.state", "#health-iowait=yellow"},
		{"HealthIOWait", "red_limit=-1", "start", 0, "HealthIoWait-r.state", "#health-iowait=red"},
		{"HealthSMART", smart + "/dev/ata55 /dev/nvme5 /dev/scsi30", "start", 0, "HealthSMART-r.state", "#health-smart=green"},
		{"HealthSMART", smart + "/dev/ata60 /dev/ata30", "start", 0, "HealthSMART-r.state", "#health-smart=yellow"},
		{"HealthSMART", smart + "/dev/scsi4", "start", 0, "HealthSMART-r.state", "#health-smart=yellow"},
		{"HealthSMART", smart + "/dev/nvme61 /dev/ata56", "start", 0, "HealthSMART-r.state", "#health-smart=red"},
		{"HealthSMART", smart + "/dev/raid; devices=megaraid,0 megaraid,1", "start", 0, "HealthSMART-r.state", "#health-smart=red"},
		{"HealthSMART", smart + "/dev/ata30 /dev/gone", "start", 1, "HealthSMART-r.state", ""},
		{"HealthSMART", "smartctl=$RUN/none", "start", 5, "", ""},
		{"ifspeed", "ip=192.0.2.1; weight_base=10", "start", 0, "ifspeed-r", "ifspeed=10"},
		{"ifspeed", "ip=192.0.2.9", "start", 0, "ifspeed-r", "ifspeed=0"},
		{"ifspeed", "iface=unknown", "start", 0, "ifspeed-r", "ifspeed=0"},
		{"ifspeed", "iface=vlan", "start", 0, "ifspeed-r", "ifspeed=1000"},
		{"ifspeed", "iface=br0", "start", 0, "ifspeed-r", "ifspeed=1600"},
		{"ifspeed", "iface=br0; bridge_ports=eth2 bond0", "start", 0, "ifspeed-r", "ifspeed=11600"},
		{"SysInfo", "disk_unit=p; disks=/usr/bin; min_disk_free=0.5kB", "start", 0, "SysInfo-r", "root_free=0; usr_bin_free=0; #health_disk=green"},
		{"SysInfo", "min_disk_free=1000P", "start", 0, "SysInfo-r", "#health_disk=red"},
		{"SysInfo", "min_disk_free=much", "start", 6, "", ""},
		{"ClusterMon", "pidfile=$RUN/pid; htmlfile=$RUN/page; update=2000; extra_options=-E 'a b'", "start monitor", 0, "pid", "options=-d|-i|2|-E|a b|--output-as=html|--output-to=$RUN/page|"},
	} {
		t.Run(tc.agent+" "+tc.params+" "+tc.ops, func(t *testing.T) {
			t.Parallel()
			n := newNode(t, dir, tc.agent)
			code, out, broken := 0, "", filepath.Join(n.state, "broken")
			for _, op := range strings.Fields(tc.ops) {
				if op == "break" { // attrd_updater fails from now on
					write(t, broken, "")
					continue
				}
				code, out = n.run(op, parameters(tc.params))
			}
			if code != tc.code {
				t.Errorf("exit code %d, want %d: %s", code, tc.code, out)
			}
			files := contents(t, n.state)
			delete(files, "broken")
			if got := strings.Join(slices.Sorted(maps.Keys(files)), " "); got != tc.file {
				t.Errorf("state files %q, want %q", got, tc.file)
			}
			got, want := contents(t, filepath.Join(n.state, "attributes")), parameters(strings.ReplaceAll(tc.attributes, "$RUN", n.state))
			if tc.agent == "SysInfo" && tc.code == 0 { // the rest depends on the machine
				if got["ram_total"] == "" || got["cpu_cores"] == "" || !strings.HasPrefix(got["os"], "Linux-") {
					t.Errorf("attributes %v lack facts of the machine", got)
				}
				maps.DeleteFunc(got, func(name, _ string) bool { return want[name] == "" })
			}
			if !maps.Equal(got, want) {
				t.Errorf("attributes %v, want %v", got, want)
			}
		})
	}
}

// contents reads the files of a folder.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, e := range entries {
		if text, err := os.ReadFile(filepath.Join(dir, e.Name())); err == nil { // not a folder
			files[e.Name()] = string(text)
		}
	}
	return files
}
