package livedrill

import (
	"crypto/ed25519"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/audit"
)

// logOf writes an audit log of runs, "SECOND OPERATION RESOURCE", that took 100 ms each, and returns its records.
func logOf(t *testing.T, begins time.Time, runs ...string) (lines []string) {
	t.Helper()
	now := begins
	dir := filepath.Join(t.TempDir(), "audit")
	log, err := audit.Open(audit.Config{Dir: dir, Node: "host", Boot: "b", Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	for _, run := range runs {
		var at int
		var operation, resource string
		if _, err := fmt.Sscan(run, &at, &operation, &resource); err != nil {
			t.Fatal(err)
		}
		now = begins.Add(time.Duration(at) * time.Second)
		if _, err := log.Append("agent-run", map[string]any{"resource": resource, "operation": operation, "rc": 0, "status": 0, "duration_us": 100_000}, false); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	text, err := audit.Lines(dir, 1, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// How long services were down follows from what was run on the nodes that stayed.
func TestDowntime(t *testing.T) {
	t.Parallel()
	begins := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	turns, err := turnsOf([]audit.Answer{
		{Node: "n1", Lines: logOf(t, begins, "3 start web", "4 stop moved", "5 promote db:0", "6 stop gone")},
		{Node: "n2", Lines: logOf(t, begins, "1 stop web", "2 start web")}, // it was cut off
		{Node: "n3", Lines: logOf(t, begins, "6 start moved", "7 demote db:1")},
	}, []string{"n2"})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		id     string
		before []string
		want   int64
	}{
		{"web", []string{"n2"}, 3000},                 // from the loss to the end of the start
		{"moved", []string{"n1"}, 2100},               // from the beginning of the stop
		{"gone", []string{"n1"}, -1},                  //
		{"other", []string{"n3"}, 0},                  //
		{"both", []string{"n1", "n2"}, 0},             // an instance was left
		{"db", []string{"n1", "n2 (Promoted)"}, 5000}, // the promoted one counts
		{"nowhere", []string{"n2"}, -1},               //
	} {
		if got := downtime(turns, test.id, test.before, []string{"n2"}, begins); got != test.want {
			t.Errorf("%s was down for %d ms, want %d", test.id, got, test.want)
		}
	}
}
