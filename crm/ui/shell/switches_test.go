package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The switches of crm count behind a command, too: for that command alone, and not where they are a value.
func TestSwitches_Behind(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.agents("test/Web")
	o.must("configure", "primitive", "w", "ocf:test:Web")
	o.must("resource", "param", "w", "set", "listen", "--force")
	code, _, _ := o.crm("resource param w set first 1 --force\nresource param w set second 2\n")
	if got := o.must("configure", "show", "w"); code != 1 || !strings.Contains(got, "listen=--force first=1") || strings.Contains(got, "second") {
		t.Errorf("exit %d:\n%s", code, got)
	}
	file := filepath.Join(t.TempDir(), "other.xml")
	if err := os.WriteFile(file, []byte(testCIB), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, _ := o.crm("", "import", file); code == 0 {
		t.Error("import removes a resource unasked")
	}
	o.must("import", "--yes", file)
}

func TestSwitches_OutputInFront(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	if got, want := o.must("--output", "json", "node", "list"), o.must("node", "list", "--output=json"); got != want || !strings.Contains(got, `"name": "n1"`) {
		t.Errorf("in front:\n%s\nbehind:\n%s", got, want)
	}
	before := o.must("configure", "show")
	if code, _, _ := o.crm("", "--output=json", "node", "standby", "n1"); code == 0 || o.must("configure", "show") != before {
		t.Errorf("a command without JSON: exit %d, or it was run", code)
	}
}
