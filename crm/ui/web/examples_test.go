package web

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/policy/generate"
)

// examplesAskFor lists the metrics in the expressions of the board and the rules.
func examplesAskFor(t *testing.T) (names []string) {
	t.Helper()
	files, err := filepath.Glob("../../../examples/monitoring/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, expr := range regexp.MustCompile(`"?expr"?: .*`).FindAll(text, -1) {
			for _, name := range regexp.MustCompile(`\b(ha_cluster|quorate)_[a-z_]+[a-z]`).FindAll(expr, -1) {
				names = append(names, string(name))
			}
		}
	}
	return names
}

// checkExamples reports metrics that the examples ask for and a scrape does not have: a board that asks for them stays empty for ever.
func checkExamples(t *testing.T, scrape []byte) {
	t.Helper()
	var has []string
	for _, name := range regexp.MustCompile(`(?m)^[a-z_]+`).FindAll(scrape, -1) {
		has = append(has, string(name))
	}
	for _, name := range examplesAskFor(t) {
		if !slices.Contains(has, name) {
			t.Errorf("examples/monitoring asks for %s, which is not served", name)
		}
	}
}

// backedUp has this node know of a backup, without which it has no metric of one.
func backedUp(t *testing.T) {
	t.Helper()
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, "var"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "var", "backup-verified"), []byte("1000\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("QUORATE_ROOT", root)
}

func TestExamples_MetricsExist(t *testing.T) {
	backedUp(t)
	_, socket := newStage(t, generate.Size{Nodes: 3, Resources: 3, Mix: "primitives", State: "steady"})
	var text bytes.Buffer
	if err := WriteMetrics(t.Context(), Daemon{Client: client.New(socket)}, &text); err != nil {
		t.Fatal(err)
	}
	checkExamples(t, text.Bytes())
}
