package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// What other programs call, on toolsDoc with one change. The answers in text are those of Pacemaker 2.1.5.
func TestTools_Callers(t *testing.T) {
	const (
		started = `operation_key="p1_start_0" operation="start" transition-key="1:1:0:a" transition-magic="0:0;1:1:0:a" on_node="n1" call-id="5" rc-code="0" op-status="0"`
		monitor = `operation_key="p1_monitor_10000" operation="monitor" transition-key="2:1:0:a" transition-magic="0:0;2:1:0:a" on_node="n1" call-id="6" rc-code="0" op-status="0" interval="10000"/>`
		scsi    = `<resources><primitive id="disk" class="stonith" type="fence_scsi"><meta_attributes id="d-m"><nvpair id="d-p" name="provides" value="unfencing"/></meta_attributes></primitive>`
	)
	pending := func(task string) []string {
		return []string{`id="p1_last_0" ` + started, `id="p1_monitor_10000" ` + monitor + `<lrm_rsc_op id="p1_last_0" operation_key="p1_` + task + `_0" operation="` + task +
			`" transition-key="1:2:0:a" transition-magic="-1:193;1:2:0:a" on_node="n1" call-id="-1" rc-code="193" op-status="-1"`}
	}
	for _, c := range []struct {
		change []string
		line   string
		code   int
		want   string
	}{
		{pending("stop"), "crm_resource -O -r p1 -N n1", 0, "p1_stop_0 (node=n1, call=-1, rc=193"},
		{pending("start"), "crm_resource -O -r p1", 0, "): pending\n"},
		{pending("migrate_to"), "crm_resource -O -r p1 --output-as=xml", 0, `status="pending"`},
		{[]string{`call-id="5" rc-code="0"`, `call-id="5"`}, "crm_resource -W -r p1", 0, "running on: n1"},
		{[]string{"<resources>", scsi, `"stonith-enabled" value="false"`, `"stonith-enabled" value="true"`}, "crm_verify -V -x FILE", 0, ""},
		{nil, "cibadmin -Q --output-as=xml", 0, "<output><![CDATA[<cib "},
		{nil, "cibadmin -Q -A //node -o constraints -n", 0, "<constraints/>"},
		{nil, "cibadmin -Q -o constraints -A //crm_config -n", 0, "<crm_config/>"},
		{nil, "cibadmin -Q -A //nope --output-as=xml", 105, `<status code="105"`},
		{nil, "cibadmin -E --output-as=xml", 107, "--force flag"},
		{nil, "cibadmin -B --output-as=xml", 0, `">` + "\n" + `  <status code="0"`},
		{nil, "cibadmin --empty --output-as=xml", 0, "<output><![CDATA[<cib "},
		{nil, "cibadmin -5 -X <a/> --output-as=xml", 0, `<md5-sum digest="`},
		{nil, "crm_diff -O <a/> -N <a/> --output-as=xml", 0, `<status code="0"`},
		{nil, `crm_diff -O <a/> -N <a><b/></a> --output-as=xml`, 1, "<patchset><![CDATA[<diff "},
		{nil, `crm_diff -O <a -N <a/> --output-as=xml`, 65, `<status code="65"`},
	} {
		file := filepath.Join(t.TempDir(), "cib.xml")
		if err := os.WriteFile(file, []byte(strings.NewReplacer(c.change...).Replace(toolsDoc)), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv("CIB_file", file)
		if code, out, errs := runTool(t, strings.Replace(c.line, "FILE", file, 1)); code != c.code || !strings.Contains(out, c.want) || errs != "" {
			t.Errorf("%s ends with %d, want %d and %q:\n%s%s", c.line, code, c.code, c.want, out, errs)
		}
	}
}
