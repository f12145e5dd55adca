package auditproof

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

func TestCrossCheck(t *testing.T) {
	t.Parallel()
	st := &command.State{Members: []command.Member{{Name: "a", NodeID: 1}, {Name: "c", NodeID: 3}, {Name: "old", NodeID: 2, Removed: true}},
		AuditHeads: map[string]command.AuditHead{"c": {Seq: 257}}}
	for _, row := range []struct {
		name string
		list []audit.Answer
		want bool
	}{
		{"no copy reaches the head", []audit.Answer{upTo("c", "a", 200), upTo("c", "b", 210)}, true},
		{"one does", []audit.Answer{upTo("c", "a", 200), upTo("c", "b", 272)}, false},
		{"the node answers", []audit.Answer{upTo("c", "", 272), upTo("c", "a", 200)}, false},
		{"a keeper has recorded a contradiction", []audit.Answer{upTo("c", "", 272), {Node: "a", Report: &audit.Report{Lost: map[uint16]string{3: "record 258"}}}}, true},
	} {
		if got := slices.ContainsFunc(CrossCheck(st, row.list), func(a audit.Answer) bool { return a.Bad != "" }); got != row.want {
			t.Errorf("%s: fails = %v, want %v", row.name, got, row.want)
		}
	}
	if got := Vanished(st, nil); len(got) != 1 {
		t.Errorf("vanished() = %q, want the removed node", got)
	}
}
