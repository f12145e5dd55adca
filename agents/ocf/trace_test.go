package ocf

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/agents"
)

// A trace has the secrets of its run, so others cannot get at it, or there is none.
func TestGuardTrace(t *testing.T) {
	t.Parallel()
	dir, secrets := t.TempDir(), map[string]agents.Secret{"password": {}}
	params := map[string]string{"trace_ra": "1", "trace_dir": dir}
	req := guardTrace(request("p", "Good", agents.OpStart, params), secrets)
	if info, err := os.Stat(filepath.Join(dir, "Good")); err != nil || info.Mode().Perm() != 0o700 || req.Params["trace_ra"] != "1" {
		t.Errorf("the folder is %v, %v; the parameters are %v", info, err, req.Params)
	}
	if err := os.Symlink(t.TempDir(), filepath.Join(dir, "Linked")); err != nil {
		t.Fatal(err)
	}
	if req := guardTrace(request("p", "Linked", agents.OpStart, params), secrets); req.Params["trace_ra"] != "" {
		t.Error("a run is traced to a folder that could not be closed")
	}
}
