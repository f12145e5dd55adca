package ui

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// tool runs one of Pacemaker's tools on the cluster, and returns its output.
func (c *cluster) tool(line string) string {
	c.t.Helper()
	out, ok := c.run(line)
	if !ok && !strings.HasPrefix(line, "crm_diff") {
		c.t.Fatalf("%s: %s", line, out)
	}
	return out
}

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	name = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// DRBD's fence handler looks for the quorum in the text before the first ">".
func TestCibadmin_BeginsWithTheQuorum(t *testing.T) {
	if head, _, _ := strings.Cut(newCluster(t, ordered).tool("cibadmin -Q"), ">"); !strings.Contains(head, "have-quorum=") {
		t.Errorf("cibadmin -Q begins with %s", head)
	}
}

// pcs changes what a query shows and gives it back, as a patch or as a whole. What was only shown is not stored.
func TestCibadmin_TakesBackWhatItShows(t *testing.T) {
	const set = `<cluster_property_set id="cib-bootstrap-options">`
	for _, how := range []string{"patch", "replace"} {
		t.Run(how, func(t *testing.T) {
			c := newCluster(t, "")
			shown := c.tool("cibadmin -Q")
			edited := writeFile(t, "new.xml", strings.Replace(shown, set, set+`<nvpair id="own" name="no-quorum-policy" value="freeze"/>`, 1))
			if how == "patch" {
				patch := c.tool("crm_diff --no-version -o " + writeFile(t, "old.xml", shown) + " -n " + edited)
				c.tool("cibadmin --patch -x " + writeFile(t, "patch.xml", patch))
			} else {
				c.tool("cibadmin --replace --scope configuration -x " + edited)
			}
			sets := c.now().Document.Config.Properties
			if len(sets) != 1 || len(sets[0].Pairs) != 1 || sets[0].Pairs[0].Value != "freeze" {
				t.Errorf("the properties are %+v", sets)
			}
		})
	}
}

func TestCibadmin_BumpOutdatesASavedDocument(t *testing.T) {
	c := newCluster(t, ordered)
	saved, before := writeFile(t, "saved.xml", c.tool("cibadmin -Q")), c.must("crm configure show")
	c.tool("cibadmin --bump")
	if said, ok := c.run("cibadmin --replace -x " + saved); ok || !strings.Contains(said, "older than") {
		t.Errorf("the saved document gets the answer %q", said)
	}
	if after := c.must("crm configure show"); after != before {
		t.Errorf("the configuration has changed:\n%s", after)
	}
}

func TestCrmResource_FailsAPrimitive(t *testing.T) {
	c := newCluster(t, ordered)
	node := strings.TrimSpace(c.tool("crm_resource -r web -W -Q"))
	c.tool("crm_resource --fail -r web -N " + node)
	if count := c.tool("crm_failcount -G -q -r web -N " + node); count != "1\n" {
		t.Errorf("the fail count is %q", count)
	}
}

func TestCrmAttribute_PatternOnACluster(t *testing.T) {
	c := newCluster(t, ordered)
	for _, name := range []string{"link-1", "link-2", "other"} {
		c.tool("crm_attribute -N a -l reboot -v 1 -n " + name)
	}
	c.tool("crm_attribute -N a -l reboot -P ^link -v 2")
	c.tool("attrd_updater -N a -P 2$ -D")
	want := "scope=status  name=link-1 value=2\nscope=status  name=other value=1\n"
	if got := c.tool("crm_attribute -N a -l reboot -P ^link|other -G"); got != want {
		t.Errorf("the attributes are\n%swant\n%s", got, want)
	}
}

// What people bring along from crmsh and from web pages.
func TestShell_TakesWhatIsPasted(t *testing.T) {
	c := newCluster(t, ordered)
	if out, ok := c.script("configure\nprimitive\u00a0mail\u00a0ocf:test:Dummy description=boîte\nproperty stonith-max-attempts=INFINITY\ncommit\n"); !ok {
		t.Fatal(out)
	}
	if out := c.must("crm configure show mail"); !strings.HasPrefix(out, "primitive mail ") || !strings.Contains(out, "boîte") {
		t.Errorf("show: %s", out)
	}
	c.tool("cibadmin -C -o resources -x " + writeFile(t, "commented.xml", `<group id="post"><!--#--><!--# of the group--><meta_attributes id="m"/>
<!--# before--><primitive id="cards" class="ocf" provider="test" type="Dummy"><!--# within--></primitive></group>`))
	if out := c.must("crm configure show cards post"); !strings.Contains(out, "# before\n# within\nprimitive cards") || !strings.Contains(out, "#\n# of the group\ngroup post") {
		t.Errorf("show: %s", out)
	}
}
