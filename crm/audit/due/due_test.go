package due

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

func TestOf(t *testing.T) {
	s := &command.State{Members: []command.Member{{Name: "a", Joined: 1}},
		Changes: []*command.ChangeRecord{
			{Index: 1, Origin: "a", Actor: "uid:0"}, {Index: 2, Origin: "a", Actor: "token:1"}, {Index: 3, Origin: "b", Actor: "uid:0"},
			{Index: 4, Origin: "a", Actor: "uid:5", Time: 1000}, {Index: 5, Origin: "a", Actor: "certificate:4F", Time: 9000},
			{Index: 6, Origin: "a", Actor: "uid:0", Time: 9000, Objects: []string{"node a"}}, {Index: 7, Origin: "a", Actor: "cluster"}},
		Fencing: []command.FencingRecord{
			{Index: 10, By: "a", Device: "pdu", OK: true, Ended: 9000}, {Index: 11, By: "b", Device: "pdu", OK: true}, {Index: 12, By: "a", Device: "pdu"},
			{Index: 13, By: "a", Device: "watchdog", OK: true}, {Index: 14, Actor: "uid:0", OK: true}, {Index: 15, By: "a", Actor: "uid:0", OK: true},
			{Index: 16, OK: true}}}
	for since, want := range map[int64]string{0: "4 5 6own 10 14anywhere", 5: "5 6own 10"} {
		var got []string
		for _, x := range Of(s, "a", time.Unix(since, 0)) {
			got = append(got, fmt.Sprint(x.Index, map[bool]string{true: "own"}[x.Own], map[bool]string{true: "anywhere"}[x.Anywhere]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("Of(since %d) = %v, want %s", since, got, want)
		}
	}
}

// Only the making of the cluster has no record of a change, and the oldest revision that is kept may be a later one.
func TestOf_Bootstrap(t *testing.T) {
	for _, row := range []struct {
		name    string
		members []command.Member
		indexes []uint64
		want    int
	}{
		{"the first revision", []command.Member{{Joined: 9}, {Joined: 2}}, []uint64{2}, 0},
		{"the oldest one that is kept", []command.Member{{Joined: 2}}, []uint64{300}, 1},
		{"one that has added the oldest member", []command.Member{{Joined: 9}}, []uint64{5, 9}, 2},
		{"no member", nil, []uint64{2}, 1},
	} {
		s := &command.State{Members: row.members}
		for _, index := range row.indexes {
			s.Changes = append(s.Changes, &command.ChangeRecord{Index: index, Origin: "a", Actor: "uid:0"})
		}
		if got := Of(s, "a", time.Time{}); len(got) != row.want {
			t.Errorf("%s: Of() = %v, want %d", row.name, got, row.want)
		}
	}
}

func TestLacking(t *testing.T) {
	answer := func(node, keeper string, missing ...audit.Due) audit.Answer {
		return audit.Answer{Node: node, Keeper: keeper, Report: &audit.Report{Missing: missing}}
	}
	revision, confirmation := audit.Due{Index: 5}, audit.Due{Index: 6, Anywhere: true}
	two := []command.Member{{Name: "a"}, {Name: "b"}}
	for _, row := range []struct {
		name    string
		members []command.Member
		answers []audit.Answer
		want    int
	}{
		{"a revision", two, []audit.Answer{answer("a", "", revision), {Node: "b"}}, 1},
		{"one that a node cannot have had which came later and is removed", append(two, command.Member{Name: "c", Removed: true, Joined: 7}),
			[]audit.Answer{answer("a", "", confirmation), answer("b", "", confirmation)}, 1},
		{"in a copy, which may lag", two, []audit.Answer{answer("a", "b", revision)}, 0},
		{"a confirmation that one has", two, []audit.Answer{answer("a", "", confirmation), answer("b", "")}, 0},
		{"one that none has", two, []audit.Answer{answer("a", "", confirmation), answer("b", "", confirmation)}, 1},
		{"one that a removed node may have had", append(two, command.Member{Name: "c", Removed: true}), []audit.Answer{answer("a", "", confirmation), answer("b", "", confirmation)}, 0},
	} {
		if got := Lacking(&command.State{Members: row.members}, row.answers); len(got) != row.want {
			t.Errorf("%s: Lacking() = %q, want %d", row.name, got, row.want)
		}
	}
}
