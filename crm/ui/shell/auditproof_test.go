package shell

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/crm/audit"
)

// A folder that is whole in itself and lacks its end, or everything, is no proof.
func TestAuditVerify_Folder(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	whole, cut := auditLog(t, t.TempDir()), auditLog(t, t.TempDir())
	c.audits = func(q audit.Query) ([]audit.Answer, error) {
		q.Node = "n2"
		a, err := audit.Ask(whole, q)
		return []audit.Answer{*a}, err
	}
	files, _ := filepath.Glob(filepath.Join(cut, "*.jsonl"))
	text, err := audit.Lines(whole, 1, 1500)
	if err := errors.Join(err, os.WriteFile(files[0], text, 0o600)); err != nil {
		t.Fatal(err)
	}
	c.must("audit", "verify", "--dir", whole)
	c.refused("missing: n2 has it", "audit", "verify", "--dir", cut)
	c.refused("missing: n2 has it", "audit", "verify", "--dir", cut, "--until", "2026-03-03")
	c.must("audit", "verify", "--dir", cut, "--until", "2026-02-27")
	c.refused("no record at all", "audit", "verify", "--dir", t.TempDir())
}
