package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVulnerabilities(t *testing.T) {
	t.Parallel()
	root, _, crm := backupMachine(t, newCluster(t).online())
	if out := crm(1, "security", "vulnerabilities"); !strings.Contains(out, "not checked") || !strings.Contains(out, "no-vulndb") {
		t.Errorf("without a database:\n%s", out)
	}
	for fixed, code := range map[string]int{"1.2.0": 0, "1.10.0": 1} {
		entry := `{"id":"GO-1","modified":"2026-03-01T00:00:00Z","affected":[{"package":{"name":"example.com/m"},"ranges":[{"events":[{"introduced":"0"},{"fixed":"` + fixed + `"}]}]}]}`
		if err := os.WriteFile(filepath.Join(root, "GO-1.json"), []byte(entry), 0o644); err != nil {
			t.Fatal(err)
		}
		if out := crm(code, "security", "vulnerabilities", "--db", root); !strings.Contains(out, "2026-03-01") || strings.Contains(out, "fixed in v1.10.0; on n1") != (code == 1) {
			t.Errorf("fixed in %s:\n%s", fixed, out)
		}
	}
}
