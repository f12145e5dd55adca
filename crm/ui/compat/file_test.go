package compat

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// onFile has the tools work on a copy of toolsDoc, and returns its name.
func onFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "cib.xml")
	writeText(t, file, toolsDoc)
	t.Setenv("CIB_file", file)
	return file
}

// pcs keeps its working copy open, and reads the result from there.
func TestFile_ChangedInPlace(t *testing.T) {
	file := onFile(t)
	for _, line := range []string{`cibadmin -C -o resources -X '<primitive id="fresh" class="lsb" type="x"/>'`, "crm_attribute -n fresher -v 1"} {
		held, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		code, _, errs := runTool(t, line)
		data, err := io.ReadAll(held)
		if _ = held.Close(); code != 0 || err != nil || string(data) != readText(t, file) || !strings.Contains(string(data), "fresh") {
			t.Errorf("%s: exit %d, %s, %v; the open file has\n%s", line, code, errs, err, data)
		}
	}
	if left, _ := os.ReadDir(filepath.Dir(file)); len(left) != 1 {
		t.Errorf("the folder has %v", left)
	}
}

// An agent can be tried on a file, without a cluster that says on which node it runs.
func TestFile_TheLocalNodeIsThisHost(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	writeText(t, onFile(t), strings.ReplaceAll(toolsDoc, `uname="n1"`, `uname="`+host+`"`))
	t.Setenv("OCF_RESOURCE_INSTANCE", "st")
	if code, out, errs := runTool(t, "crm_master -l reboot -G -q"); code != exitOK || out != "10\n" {
		t.Errorf("exit %d, %q, %s", code, out, errs)
	}
}

// A configuration that is kept in a file has no status, and nothing follows from that for its nodes.
func TestVerify_WithoutStatus(t *testing.T) {
	const saved = `<cib><configuration><crm_config/><nodes><node id="1" uname="ant"/></nodes>
<resources><primitive id="power" class="stonith" type="fence_x"/></resources><constraints/></configuration>`
	for end, want := range map[string]int{"</cib>": exitOK, "<status/></cib>": exitConfig} {
		if code, _, errs := runTool(t, "crm_verify -V -X '"+saved+end+"'"); code != want {
			t.Errorf("ending with %s: exit %d, want %d: %s", end, code, want, errs)
		}
	}
}

// Agents are files of this machine: neither a file in the place of the cluster nor a stopped daemon keeps them from being asked.
func TestAgents_WithoutDaemon(t *testing.T) {
	root := t.TempDir()
	agent := filepath.Join(root, "resource.d", "own", "Flag")
	if err := os.MkdirAll(filepath.Dir(agent), 0o755); err != nil {
		t.Fatal(err)
	}
	script := "#!/bin/sh\n[ $1 = meta-data ] && echo '<resource-agent name=\"Flag\"/>' || [ \"$OCF_RESKEY_file\" ] || exit 6\n"
	if err := os.WriteFile(agent, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("OCF_ROOT", root)
	t.Setenv("QUORATE_ROOT", root)
	for _, file := range []string{onFile(t), ""} {
		t.Setenv("CIB_file", file)
		for _, tt := range []struct {
			line, out string
			code      int
		}{
			{"crm_resource --show-metadata ocf:own:Flag", `name="Flag"`, 0},
			{"crm_resource --show-metadata ocf:own:Other", "", 105},
			{"crm_resource --list-agents ocf:own", "Flag\n", 0},
			{"crm_resource --list-ocf-providers", "own\n", 0},
			{"crm_resource --validate --class ocf --provider own --agent Flag --option file=/x", "returned 0", 0},
			{"crm_resource --validate --class ocf --provider own --agent Flag", "returned 6", 6},
			{"stonith_admin --metadata --agent sync", "", 105}, // a program that is no fence agent is not run
			{"pacemaker-schedulerd metadata", `<parameter name="stonith-enabled">`, 0},
			{"pacemaker-fenced metadata", `<parameter name="pcmk_host_map">`, 0},
			{"pacemaker-based", "", 64},
			{"crm_attribute --list-options=cluster --output-as=xml", `<option value="freeze"/>`, 0},
			{"crm_resource --list-options=primitive", "* target-role: ", 0},
		} {
			if code, out, errs := runTool(t, tt.line); code != tt.code || !strings.Contains(out, tt.out) {
				t.Errorf("CIB_file=%s %s: exit %d, %q, %q; want %d, %q", file, tt.line, code, out, errs, tt.code, tt.out)
			}
		}
	}
}
