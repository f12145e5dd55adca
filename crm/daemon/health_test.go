package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckRunnerKeys(t *testing.T) {
	t.Parallel()
	for _, open := range []string{"", "secrets.key", "audit.key"} {
		p := Paths{Var: t.TempDir()}
		if err := os.Mkdir(p.runnerDir(), 0o700); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"secrets.key", "audit.key"} {
			if err := os.WriteFile(filepath.Join(p.runnerDir(), name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := checkRunnerKeys(p); err != nil {
			t.Errorf("with all closed: %v", err)
		}
		path := filepath.Join(p.runnerDir(), open)
		if err := os.Chmod(path, 0o740); err != nil {
			t.Fatal(err)
		}
		if err := checkRunnerKeys(p); err == nil || !strings.HasPrefix(err.Error(), path+":") {
			t.Errorf("with %s open to its group: %v", path, err)
		}
	}
}
