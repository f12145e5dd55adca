package web

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestBrowser_Tickets(t *testing.T) {
	base := cluster(t)
	ticket := func(args ...string) {
		cmd := exec.Command("../../../bin/crm_ticket", append([]string{"--ticket", "site", "--force"}, args...)...)
		cmd.Env = append(os.Environ(), "QUORATE_ROOT="+filepath.Join(base, "alpha"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("crm_ticket %v: %v: %s", args, err, out)
		}
	}
	ticket("--grant", "-S", "expires", "-v", "4118126400")
	defer ticket("--cleanup")
	ctx := browse(t, serve(t, socket(base, "alpha")))
	waitText(t, ctx, "#tickets", "Expires 2100-07-0")
	ticket("--revoke")
	waitText(t, ctx, "#tickets", "Not granted")
}
