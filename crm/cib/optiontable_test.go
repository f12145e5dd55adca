package cib_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// elsewhere are folders that name properties without giving them an effect: they translate, complete, or make documents up.
var elsewhere = []string{"cib", "policy/generate", "ui/shell", "lab", "ui/compat", "verify", "status", "transition"}

// TestPropertyEffects compares what is said of who reads each cluster property with the code.
func TestPropertyEffects(t *testing.T) {
	t.Parallel()
	read := map[string][]string{} // property -> folders that name it
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		folder := filepath.ToSlash(filepath.Dir(strings.TrimPrefix(path, "../")))
		for _, o := range cib.Properties() {
			if strings.Contains(string(data), `"`+o.Name+`"`) && !slices.Contains(read[o.Name], folder) {
				read[o.Name] = append(read[o.Name], folder)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range cib.Properties() {
		if (o.ReadBy == "") == (o.NoEffect == "") {
			t.Errorf("%s: its row in optiontable.go says either who reads it (ReadBy; the code of %v names it) or why it has no effect (NoEffect)", o.Name, read[o.Name])
		}
		for _, r := range strings.Fields(o.ReadBy) {
			if !slices.Contains(read[o.Name], r) {
				t.Errorf("%s is said to be read by crm/%s, which does not name it", o.Name, r)
			}
		}
		if o.NoEffect == "" || o.Name == "cluster-delay" { // which is written into graphs, where Pacemaker's tools look for it
			continue
		}
		for _, folder := range read[o.Name] {
			if !slices.ContainsFunc(elsewhere, func(e string) bool { return folder == e || strings.HasPrefix(folder, e+"/") }) {
				t.Errorf("%s is said to have no effect, but crm/%s names it", o.Name, folder)
			}
		}
	}
}
