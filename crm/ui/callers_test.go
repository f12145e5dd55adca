package ui

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/ui/compat"
	"github.com/quorate/quorate/crm/ui/shell"
)

// call runs a command whose arguments are separated by "|", so that they may be empty, and returns its standard output.
func (c *cluster) call(line string) string {
	c.t.Helper()
	args := strings.Split(line, "|")
	var out, errs bytes.Buffer
	var code int
	if tool, is := compat.Lookup(args[0]); is {
		code = tool(compat.IO{In: strings.NewReader(""), Out: &out, Err: &errs}, args[1:])
	} else {
		code = shell.Run(c.t.Context(), shell.Config{In: strings.NewReader(""), Out: &out, Err: &errs}, args[1:])
	}
	if code != 0 {
		c.t.Fatalf("%q ends with %d: %s%s", args, code, &out, &errs)
	}
	return out.String()
}

// The calls by which the SAPHanaSR agents keep their state, and have the other site take over.
func TestCallers_SAPHanaSR(t *testing.T) {
	c := newCluster(t, protected+"\nprimitive hana ocf:test:Dummy\nclone hanas hana meta promotable=true")
	t.Setenv("OCF_RESOURCE_INSTANCE", "hana")
	for _, step := range [][2]string{
		{"crm_attribute|-G|-n|hana_x_site_srHook_B|-t|crm_config|-q|-d|", "\n"},
		{"crm_attribute|-v|SOK|-n|hana_x_site_srHook_B|-t|crm_config|-s|SAPHanaSR", ""},
		{"crm_attribute|-G|-n|hana_x_site_srHook_B|-t|crm_config|-q|-d|", "SOK\n"},
		{"crm_attribute|||-v|150|--promotion", ""},
		{"crm_attribute|||-G|-q|--promotion", "150\n"},
		{"crm_attribute|-N|b|-v|100|--promotion", ""},
		{"crm_resource|-W|-r|hanas", "on: a Promoted"},
		{"crm_attribute|||-v|-INFINITY|--promotion", ""},
		{"crm_resource|-W|-r|hanas", "on: b Promoted"},
		{"attrd_updater|-R", ""},
	} {
		contains(t, c.call(step[0]), step[1])
	}
}

// Ansible's role ha_cluster builds a shadow with commands of several lines, and pushes its difference from the cluster.
func TestCallers_AnsibleRole(t *testing.T) {
	c := newCluster(t, protected)
	shadows := t.TempDir()
	t.Setenv("CIB_shadow_dir", shadows)
	original := writeFile(t, "original.xml", c.call("cibadmin|--query"))
	c.call("crm|configure|cib|new|s|--force")
	c.call("crm|-c|s|configure|primitive|x|ocf:test:Dummy|\n|params|port=1|\nmeta|priority=2|\n|op|monitor|interval=5s")
	c.call("crm|-c|s|configure|clone|xs|x|\n")
	c.call("crm|-c|s|configure|location|l|xs|\n|rule|20:|\\#uname|eq|a")
	patch := c.tool("crm_diff --no-version --original " + original + " --new " + filepath.Join(shadows, "shadow.s"))
	c.call("cibadmin|--verbose|--patch|--xml-file|" + writeFile(t, "patch.xml", patch))
	contains(t, c.call("crm|configure|show"), "port=1", "priority=2", "clone xs x", "20: #uname eq a")
}

func TestCrmadmin_Quiet(t *testing.T) {
	c := newCluster(t, protected)
	for line, want := range map[string]string{"-S|a": "S_IDLE\n", "-S|b": "S_NOT_DC\n", "-D": "a\n", "-P": "running\n"} {
		if got := c.call("crmadmin|-q|" + line); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
