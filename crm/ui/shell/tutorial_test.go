package shell

import (
	"strings"
	"testing"
)

// TestTutorial goes through the whole tour as it types itself. Goal: each step is reached with the command that it names.
func TestTutorial(t *testing.T) {
	t.Parallel()
	out := newOffline(t).must("tutorial")
	for _, want := range []string{"12/12 crm resource start site", "That was the tour", "Fence (reboot)", "Start      web", "Current DC: alpha", "only\nthen started its services:\n\nThe cluster:\n  * Fence (reboot) beta"} {
		if !strings.Contains(out, want) {
			t.Errorf("the tour has no %q", want)
		}
	}
	if strings.Contains(out, "This step is about") || strings.Contains(out, "ERROR") {
		t.Errorf("a command did not do:\n%s", out)
	}
}
