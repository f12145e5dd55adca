package ui

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// No file of a report has a value whose name matches -p, and other values stay.
func TestReport_MasksByPattern(t *testing.T) {
	c := newCluster(t, protected+"\nprimitive x ocf:test:Dummy params pcmk_host_list=first-value meta site_pin=second-value")
	c.must("crm node status-attr a set site_key third-value")
	folder := filepath.Join(t.TempDir(), "report")
	c.must("crm report -d -p _list$|site_p.* -p _key " + folder)
	files, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	kept := 0
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join(folder, f.Name()))
		if err != nil || strings.Contains(string(data), "-value") {
			t.Errorf("%s (%v):\n%s", f.Name(), err, data)
		}
		kept += strings.Count(string(data), "5432")
	}
	if kept < 2 {
		t.Errorf("a value that matches no pattern is there %d times", kept)
	}
	if out, ok := c.run("crm report -d -p ( " + folder + "2"); ok {
		t.Errorf("a wrong pattern is taken: %s", out)
	}
}
