package shell

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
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

func TestCrossCheck(t *testing.T) {
	t.Parallel()
	st := &command.State{Members: []command.Member{{Name: "a", NodeID: 1}, {Name: "c", NodeID: 3}, {Name: "old", NodeID: 2, Removed: true}},
		AuditHeads: map[string]command.AuditHead{"c": {Seq: 257}}}
	upTo := func(keeper string, seq uint64) audit.Answer {
		return audit.Answer{Node: "c", Keeper: keeper, Report: &audit.Report{Last: audit.Head{Seq: seq}}}
	}
	for _, row := range []struct {
		name string
		list []audit.Answer
		want bool
	}{
		{"no copy reaches the head", []audit.Answer{upTo("a", 200), upTo("b", 210)}, true},
		{"one does", []audit.Answer{upTo("a", 200), upTo("b", 272)}, false},
		{"the node answers", []audit.Answer{upTo("", 272), upTo("a", 200)}, false},
		{"a keeper has recorded a contradiction", []audit.Answer{upTo("", 272), {Node: "a", Report: &audit.Report{Lost: map[uint16]string{3: "record 258"}}}}, true},
	} {
		if got := slices.ContainsFunc(crossCheck(st, row.list), func(a audit.Answer) bool { return a.Bad != "" }); got != row.want {
			t.Errorf("%s: fails = %v, want %v", row.name, got, row.want)
		}
	}
	if got := vanished(st, nil); len(got) != 1 {
		t.Errorf("vanished() = %q, want the removed node", got)
	}
}
