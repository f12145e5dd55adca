package daemon

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/audit"
)

// The newest records are told as lines, the oldest first, without those that the log writes for itself.
func TestNewestRecords(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "audit")
	must(t, os.Mkdir(dir, 0o700))
	log, err := audit.Open(audit.Config{Dir: dir, Node: "alpha", Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))})
	must(t, err)
	for i := range 2 * lastWords {
		_, err := log.Append("agent-run", map[string]any{"resource": "web", "rc": i}, false)
		must(t, err)
	}
	must(t, log.Close())
	list, err := newestRecords(dir)
	must(t, err)
	if len(list) != lastWords || !strings.HasSuffix(list[0], "Z agent-run rc=15 resource=web") || !strings.HasSuffix(list[lastWords-1], "Z agent-run rc=29 resource=web") {
		t.Errorf("newestRecords() = %q", list)
	}
}

// The record of an agent's run is much longer than a line. What failed, and why, must not be what is cut off.
func TestNewestRecords_OutcomeFirst(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "audit")
	log, err := audit.Open(audit.Config{Dir: dir, Node: "alpha", Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))})
	must(t, err)
	_, err = log.Append("agent-run", map[string]any{"env": strings.Repeat("x", lastWordBytes), "operation": "stop", "rc": 1,
		"reason": "busy", "resource": "nfsd"}, false)
	must(t, err)
	must(t, log.Close())
	list, err := newestRecords(dir)
	must(t, err)
	if want := " agent-run operation=stop rc=1 resource=nfsd reason=busy env=x"; len(list) != 1 || !strings.Contains(list[0], want) {
		t.Errorf("newestRecords() = %q, want a line with %q", list, want)
	}
}
