package auditproof

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

type answers = []audit.Answer

func upTo(node, keeper string, seq uint64) audit.Answer {
	return audit.Answer{Node: node, Keeper: keeper, Report: &audit.Report{Last: audit.Head{Seq: seq}}}
}

func bad(a audit.Answer, why string) audit.Answer {
	a.Bad = why
	return a
}

// Each row says which answers are bad afterwards, as NODE/KEEPER and the first word of the reason.
func TestCrossCheck_WhatIsBlamed(t *testing.T) {
	st := &command.State{Members: []command.Member{{Name: "a", NodeID: 1}, {Name: "c", NodeID: 3}, {Name: "old", NodeID: 2, Removed: true}},
		AuditHeads: map[string]command.AuditHead{"c": {Seq: 10}, "old": {Seq: 10}}}
	saw := func(keeper string) audit.Answer {
		return audit.Answer{Node: "a", Keeper: keeper, Report: &audit.Report{Lost: map[uint16]string{3: "lost"}}}
	}
	for _, row := range []struct {
		name string
		list answers
		want string
	}{
		{"the longest of short copies", answers{upTo("c", "a", 8), upTo("c", "b", 7), upTo("a", "", 99)}, "c/a record"},
		{"a copy without a report", answers{{Node: "c", Keeper: "a"}, upTo("c", "b", 7)}, "c/b record"},
		{"a copy that is bad already", answers{bad(upTo("c", "a", 8), "cut")}, "c/a cut"},
		{"the log, which checks its head itself, behind a copy", answers{upTo("c", "a", 8), upTo("c", "", 7)}, ""},
		{"that in front of a copy", answers{upTo("c", "", 7), upTo("c", "a", 8)}, ""},
		{"a short copy of a removed node", answers{upTo("old", "a", 8)}, ""},
		{"a contradiction in a copy of the keeper's log", answers{saw("c")}, ""},
		{"a keeper without a report", answers{{Node: "a"}}, ""},
		{"a contradiction that the copy still shows", answers{saw(""), bad(upTo("c", "a", 10), "cut")}, "c/a cut"},
		{"one that it does not show", answers{saw(""), upTo("c", "a", 10)}, "c/a lost"},
		{"one beside other bad copies", answers{saw(""), bad(upTo("c", "b", 10), "cut"), bad(upTo("b", "a", 1), "cut")}, "c/b cut, b/a cut, c/a lost"},
	} {
		var got []string
		for _, a := range CrossCheck(st, row.list) {
			if a.Bad != "" {
				got = append(got, a.Node+"/"+a.Keeper+" "+strings.Fields(a.Bad)[0])
			}
		}
		if strings.Join(got, ", ") != row.want {
			t.Errorf("%s: bad are %q, want %q", row.name, got, row.want)
		}
	}
}

func TestVanished(t *testing.T) {
	old, successor := command.Member{Name: "a", NodeID: 1, Removed: true}, command.Member{Name: "a", NodeID: 2}
	for _, row := range []struct {
		name    string
		members []command.Member
		answer  audit.Answer
		want    int
	}{
		{"a copy", []command.Member{old}, audit.Answer{Node: "a", Keeper: "b"}, 0},
		{"the log of another node", []command.Member{old}, audit.Answer{Node: "b"}, 1},
		{"the log of a later node of its name", []command.Member{old, successor}, audit.Answer{Node: "a"}, 1},
		{"a copy under its id", []command.Member{old, successor}, audit.Answer{Node: "a", Keeper: "b", Former: 1}, 0},
	} {
		if got := Vanished(&command.State{Members: row.members}, answers{row.answer}); len(got) != row.want {
			t.Errorf("%s: Vanished() = %q, want %d", row.name, got, row.want)
		}
	}
}

func TestAskAll(t *testing.T) {
	a, b := upTo("a", "", 5), upTo("b", "", 10)
	lacking := audit.Answer{Node: "b", Report: &audit.Report{Missing: []audit.Due{{What: "revision 7"}}}}
	const knows = "; the cluster knows its log up to record 10"
	const copied = "b did not answer: its records come from copies on other nodes" + knows
	for _, row := range []struct {
		name          string
		list          answers
		verify        bool
		silent, fails string
	}{
		{"all answer", answers{a, b}, true, "", "<nil>"},
		{"a copy stands in", answers{a, upTo("b", "a", 10)}, true, copied, "<nil>"},
		{"a short copy", answers{a, upTo("b", "a", 9)}, true, copied, "damaged: b (copy on a)"},
		{"a short copy in a listing", answers{a, upTo("b", "a", 9)}, false, copied, "<nil>"},
		{"a copy that cannot be read", answers{a, {Node: "b", Keeper: "a", Error: "no"}}, true, "b (copy on a): no|b did not answer" + knows, "log of b nor"},
		{"a node without a known head is silent", answers{b}, true, "a did not answer", "log of a nor"},
		{"a record is missing", answers{a, lacking}, true, "", "b has no record of revision 7"},
	} {
		d := newDaemon()
		d.copies, d.state.AuditHeads["b"] = row.list, command.AuditHead{Seq: 10}
		d.state.Members = append(d.state.Members, command.Member{Name: "b", NodeID: 2}, command.Member{Name: "old", NodeID: 3, Removed: true})
		cl, _ := d.connect()
		logs, err := AskAll(t.Context(), cl, audit.Query{Verify: row.verify}, func(context.Context) (*command.State, error) { return d.state, nil })
		if err != nil {
			t.Fatal(err)
		}
		_, err = logs.Judge()
		if got := strings.Join(logs.Silent, "|"); got != row.silent || !strings.Contains(fmt.Sprint(err), row.fails) {
			t.Errorf("%s: silent %q, Judge() = %v; want %q and %q", row.name, got, err, row.silent, row.fails)
		}
	}
}
