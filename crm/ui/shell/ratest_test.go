package shell

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents/contract"
)

// TestRaTest tries an agent that keeps the contract and one that leaves a process behind. It is not parallel: processes of
// other tests would be taken for what is left.
func TestRaTest(t *testing.T) {
	o := newOffline(t)
	dir := filepath.Join(o.env["OCF_ROOT"], "resource.d", "test")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	o.env["QUORATE_ROOT"] = t.TempDir()
	if err := os.Mkdir(filepath.Join(o.env["QUORATE_ROOT"], "var"), 0o755); err != nil {
		t.Fatal(err)
	}
	state := filepath.Join(t.TempDir(), "state")
	for name, stop := range map[string]string{"Good": "", "Litters": "sleep 2 &", "Slow": "", "Daemon": "if [ -e $0.pid ]; then kill $(cat $0.pid); while kill -0 $(cat $0.pid) 2>/dev/null; do sleep 0.1; done; rm $0.pid; fi"} {
		text := fmt.Sprintf(`#!/bin/sh
case $1 in
meta-data) cat <<END
<?xml version="1.0"?><resource-agent name="%s"><version>1.0</version><longdesc lang="en">x</longdesc><shortdesc lang="en">y</shortdesc>
<parameters><parameter name="file" required="1"><longdesc lang="en">z</longdesc><shortdesc lang="en">z</shortdesc><content type="string"/></parameter></parameters>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="30s"/><action name="monitor" timeout="20s" interval="10s"/><action name="meta-data" timeout="5s"/></actions></resource-agent>
END
;;
validate-all) [ -n "$OCF_RESKEY_file" ] || exit 6;;
start) grep -q "uname=\"$OCF_RESKEY_CRM_meta_on_node\"" "$CIB_file" || exit 1 # what its tools work on
	echo "$OCF_RESOURCE_INSTANCE" >"$OCF_RESKEY_file"; [ "$OCF_RESOURCE_TYPE" != Slow ] || { kill -INT $PPID; sleep 30; }
	[ "$OCF_RESOURCE_TYPE" != Daemon ] || [ -e "$0.pid" ] || { sleep 100 & echo $! >"$0.pid"; };;
stop) rm -f "$OCF_RESKEY_file"; %s ;;
monitor) [ -e "$OCF_RESKEY_file" ] || exit 7;;
*) exit 3;;
esac
`, name, stop)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if out := o.must("ra", "test", "ocf:test:Good", "file="+state); strings.Contains(out, "failed") || !strings.Contains(out, "validate-all without file") {
		t.Errorf("a good agent:\n%s", out)
	}
	code, out, _ := o.crm("", "ra", "test", "ocf:test:Litters", "file="+state, "--output", "json")
	var r contract.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if last := r.Steps[len(r.Steps)-1]; code != 1 || r.Passed || last.Result != "failed" || !strings.Contains(last.Detail, "(sleep)") {
		t.Errorf("one that leaves a process: exit %d, %+v", code, r)
	}
	// Both results are stored, each for the file as it was.
	if err := os.WriteFile(filepath.Join(dir, "Litters"), nil, 0o755); err != nil {
		t.Fatal(err)
	}
	var stored []testedView
	if err := json.Unmarshal([]byte(o.must("ra", "tested", "--output", "json")), &stored); err != nil || len(stored) != 2 {
		t.Errorf("stored: %+v, %v", stored, err)
	}
	for _, v := range stored {
		if good := v.Agent == "ocf:test:Good"; v.Passed != good || v.Installed != good {
			t.Errorf("stored: %+v", v)
		}
	}
	// A daemon that was stopped is gone, not a zombie on which its agent waits for ever.
	if out := o.must("ra", "test", "ocf:test:Daemon", "file="+state); strings.Contains(out, "failed") {
		t.Errorf("an agent that waits for the end of its daemon:\n%s", out)
	}
	if code, out, _ := o.crm("", "ra", "test", "ocf:test:Slow", "file="+state); code != 1 || !strings.Contains(out, "interrupted") {
		t.Errorf("interrupted in the start: exit %d\n%s", code, out)
	}
	if _, err := os.Stat(state); !os.IsNotExist(err) {
		t.Errorf("what the trial had started runs on: %v", err)
	}
	if err := os.WriteFile(state, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, _ := o.crm("", "ra", "test", "ocf:test:Good", "file="+state); code != 1 || strings.Contains(out, "start again") {
		t.Errorf("one that runs already: exit %d\n%s", code, out)
	}
	if _, err := os.Stat(state); err != nil {
		t.Errorf("what ran before was stopped: %v", err)
	}
}
