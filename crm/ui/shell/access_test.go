package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A certificate goes into a new file that is for its owner alone, and out of the list when it is revoked.
func TestAccess(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	file := filepath.Join(t.TempDir(), "joe.pem")
	if out := c.must("access", "issue", "joe", file, "--days", "30"); !strings.Contains(out, "crm --host") {
		t.Errorf("access issue says\n%s", out)
	}
	info, err := os.Stat(file)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("%v, %v", info, err)
	}
	if text, err := os.ReadFile(file); err != nil || string(text) != "PEM of joe\n" {
		t.Errorf("the file has %q, %v", text, err)
	}
	if code, _, errs := c.crm("access", "issue", "joe", file); code == 0 || !strings.Contains(errs, "there already") {
		t.Errorf("a file was overwritten: %d %s", code, errs)
	}
	if out := c.must("access", "list"); !strings.Contains(out, "4fjoe") {
		t.Errorf("access list:\n%s", out)
	}
	c.must("access", "revoke", "joe")
	if out := c.must("access", "list"); strings.Contains(out, "joe") {
		t.Errorf("access list after the revocation:\n%s", out)
	}
	if code, _, errs := c.crm("access", "revoke", "joe"); code == 0 || !strings.Contains(errs, "no valid certificate") {
		t.Errorf("a second revocation: %d %s", code, errs)
	}
	if _, out, _ := c.crm("cluster", "trace"); !strings.Contains(out, "from n2, 90 bytes: number 7") {
		t.Errorf("cluster trace:\n%s", out)
	}
}
