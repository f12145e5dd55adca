package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSimulate_Decided: these documents, made by crm/policy/generate and reduced, are decided as Pacemaker 3.0.3 does. Beside each is the part of
// its answer from the transition summary to the revised status.
func TestSimulate_Decided(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/decided/*.xml")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d documents, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			want, err := os.ReadFile(strings.TrimSuffix(file, ".xml") + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			out, errs, code := simulated("", "-x", file, "-S")
			_, rest, _ := strings.Cut(out, "Transition Summary:")
			got, _, found := strings.Cut(rest, "Revised Cluster Status:")
			if code != 0 || !found {
				t.Fatalf("exit code %d: %s%s", code, out, errs)
			}
			var lines []string
			for line := range strings.Lines("Transition Summary:" + got) {
				if !strings.HasPrefix(line, "Using the original execution date") {
					lines = append(lines, line)
				}
			}
			if got := strings.TrimSpace(strings.Join(lines, "")); got != strings.TrimSpace(string(want)) {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		})
	}
}
