package shell

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/ui/compat"
)

// TestCibadmin_KeepsMembers changes the configuration of a cluster as XML, as fence handlers and modules do: the nodes keep their
// addresses, which XML carries as comments, and comments of people stay.
func TestCibadmin_KeepsMembers(t *testing.T) {
	c := newCluster(t).online()
	tool := c.tools(t)
	links := c.now().Document.Config.Nodes[0].Links
	if len(links) == 0 {
		t.Fatal("the node has no link to begin with")
	}
	check := func(what string) {
		t.Helper()
		if got := c.now().Document.Config.Nodes[0].Links; len(got) != len(links) || got[0] != links[0] {
			t.Errorf("after %s the links are %v, want %v", what, got, links)
		}
	}
	c.typed(t.TempDir(), "configure", "# ask Ann first", "primitive web ocf:test:Dummy", "commit")
	tool("cibadmin", "-C", "-o", "constraints", "-X", `<rsc_location id="fence" rsc="web" node="n1" score="-INFINITY"/>`)
	check("--create")
	if got := c.must("configure", "show", "web", "fence"); !strings.Contains(got, "ask Ann first") || !strings.Contains(got, "location fence") {
		t.Errorf("after --create:\n%s", got)
	}
	all := tool("cibadmin", "-Q")
	for strings.Contains(all, "<!--") { // as most programs write it back
		from := strings.Index(all, "<!--")
		all = all[:from] + all[from+strings.Index(all[from:], "-->")+3:]
	}
	file := filepath.Join(t.TempDir(), "all.xml")
	if err := os.WriteFile(file, []byte(strings.Replace(all, "-INFINITY", "5", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	tool("cibadmin", "--replace", "-x", file)
	check("--replace")
	if got := c.must("configure", "show"); !strings.Contains(got, "5: n1") || strings.Contains(got, "dc-version") {
		t.Errorf("after --replace:\n%s", got)
	}
}

// tools returns what runs one of Pacemaker's tools on the cluster, and gives its output.
func (c *cluster) tools(t *testing.T) func(name string, args ...string) string {
	t.Setenv("QUORATE_SOCKET", c.socket)
	t.Setenv("CIB_file", "")
	t.Setenv("CIB_shadow", "")
	return func(name string, args ...string) string {
		t.Helper()
		run, _ := compat.Lookup(name)
		var out, errs bytes.Buffer
		if code := run(compat.IO{In: strings.NewReader(""), Out: &out, Err: &errs}, args); code != 0 {
			t.Fatalf("%s %v: exit %d: %s", name, args, code, errs.String())
		}
		return out.String()
	}
}

// The tools show a live cluster as crm does: under its present name, with members that are not called old, and without quorum too.
func TestTools_LiveFacts(t *testing.T) {
	c := newCluster(t).online()
	tool := c.tools(t)
	c.must("cluster", "rename", "boutique")
	if got := tool("corosync-cmapctl", "-g", "totem.cluster_name"); !strings.Contains(got, "= boutique") {
		t.Errorf("after the renaming: %s", got)
	}
	for _, got := range []string{tool("crm_mon", "-1R"), c.must("status", "detail")} {
		if !strings.Contains(got, "feature set 3.") {
			t.Errorf("details:\n%s", got)
		}
	}
	c.mu.Lock()
	c.local.Quorate, c.local.Leader = false, ""
	c.mu.Unlock()
	if got := tool("cibadmin", "-Q"); !strings.Contains(got, `have-quorum="0"`) || !strings.Contains(got, `in_ccm="true"`) {
		t.Errorf("without quorum:\n%s", got)
	}
}

// Puppet counts admin_epoch up after a commit, and waits a minute in each run while it is 0. A change of the status, which has no effect, says so.
func TestCibadmin_BesideTheConfiguration(t *testing.T) {
	c := newCluster(t).online()
	tool := c.tools(t)
	for range 2 {
		tool("cibadmin", "--modify", "--xml-text", `<cib admin_epoch="admin_epoch++"/>`)
		c.must("node", "standby", "n1")
	}
	if got := c.now().Document.Head.AdminEpoch; got != 2 {
		t.Errorf("admin_epoch = %d, want 2", got)
	}
	run, _ := compat.Lookup("cibadmin")
	var said bytes.Buffer
	code := run(compat.IO{Out: &said, Err: &said}, []string{"--delete", "--xpath", "//node_state"})
	if code != 3 || !strings.Contains(said.String(), "status was not changed") {
		t.Errorf("deleting the state of a node ends with %d and says %q", code, said.String())
	}
}

// A document that was saved before the last change does not undo that change, unless that is asked for.
func TestCibadmin_RefusesAnOlderDocument(t *testing.T) {
	c := newCluster(t).online()
	tool := c.tools(t)
	file := filepath.Join(t.TempDir(), "old.xml")
	if err := os.WriteFile(file, []byte(tool("cibadmin", "-Q")), 0o600); err != nil {
		t.Fatal(err)
	}
	run, _ := compat.Lookup("cibadmin")
	for option, want := range map[string]int{"--sync-call": 103, "--force": 0, "--scope=configuration": 0} {
		tool("crm_attribute", "-n", "later", "-v", "1")
		var said bytes.Buffer
		code := run(compat.IO{Out: &said, Err: &said}, []string{"--replace", "-x", file, option})
		if kept := strings.Contains(c.must("configure", "show"), "later=1"); code != want || kept != (want != 0) {
			t.Errorf("%s ends with %d, and the later change is kept: %v; %s", option, code, kept, &said)
		}
	}
}

// The calls are those of SysInfo of Pacemaker 3.0, and of "pcs status nodes both".
func TestTools_OddCallers(t *testing.T) {
	c := newCluster(t).online()
	tool := c.tools(t)
	for name, delay := range map[string][]string{"a": {"-d", "-d", "0"}, "b": {"-d", "-d", "1s"}, "c": {"-d", "PT2S"}, "d": nil} {
		tool("attrd_updater", append(delay, "-S", "status", "-N", "n1", "-n", name, "-B", "green")...)
		if got := tool("attrd_updater", "-Q", "-N", "n1", "-n", name); !strings.Contains(got, `value="green"`) {
			t.Errorf("after %q: %s", delay, got)
		}
	}
	tool("crm_standby", "-N", "N1", "-l", "reboot", "-v", "on")
	if got := tool("corosync-cmapctl"); !strings.Contains(got, "runtime.members.1.status (str) = joined") {
		t.Errorf("corosync-cmapctl:\n%s", got)
	}
}
