package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/crm/policy/generate"
)

// TestSimulate_Rows: what is printed and the graph that is written do not tell whether probes stayed in rows. They do not where
// the resulting document is written, too.
func TestSimulate_Rows(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := []string{"testdata/three.xml", "testdata/remote.xml", "testdata/probed.xml", "testdata/migrated.xml"}
	for _, size := range []generate.Size{{Nodes: 3, Resources: 50}, {Nodes: 12, Resources: 100}} {
		size.Mix, size.State = "mixed", "cold"
		var text bytes.Buffer
		if err := generate.Load(&text, size); err != nil {
			t.Fatal(err)
		}
		files = append(files, filepath.Join(dir, string(rune('a'+len(files)))+".xml"))
		if err := os.WriteFile(files[len(files)-1], text.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	graph := filepath.Join(dir, "graph")
	run := func(args ...string) (string, string) {
		out, errs, code := simulated("", append(args, "-S", "-A", "-G", graph)...)
		written, err := os.ReadFile(graph)
		if code != 0 || err != nil {
			t.Fatalf("%v: exit code %d, %s, %v", args, code, errs, err)
		}
		return out, string(written)
	}
	for _, file := range files {
		out, written := run("-x", file)
		out2, written2 := run("-x", file, "-O", filepath.Join(dir, "result"))
		if out != out2 {
			t.Errorf("%s: printed with rows\n%s\nwithout\n%s", file, out, out2)
		}
		if written != written2 {
			t.Errorf("%s: the graph written with rows differs from that without", file)
		}
	}
}
