package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// A node that went back to the older version must not be left behind by a level that it does not know.
func TestLevels(t *testing.T) {
	s := command.New()
	s.ClusterID, s.Feature = "c", command.Level1
	s.Members = []command.Member{{Name: "a", Feature: 1}, {Name: "gone", Feature: 1, Removed: true}, {Name: "b", Feature: 1}}
	view := []NodeView{{Name: "a", Reachable: true, Feature: 2}, {Name: "b", Reachable: true, Feature: 1}}
	var l levels
	now := time.Duration(0)
	step := func(what string, want uint32, kind command.Kind, name string) {
		t.Helper()
		e := l.tick(now, s, view)
		switch {
		case kind == 0 && e != nil:
			t.Fatalf("%s: %v is proposed, want nothing", what, e.Kind)
		case kind == 0:
			return
		case e == nil || e.Kind != kind:
			t.Fatalf("%s: %v is proposed, want %v", what, e, kind)
		}
		if l.tick(now, s, view) != nil {
			t.Fatalf("%s: proposed twice", what)
		}
		if kind == command.KindFeature {
			if e.Feature != want {
				t.Fatalf("%s: level %d, want %d", what, e.Feature, want)
			}
			s.Feature = e.Feature
		} else {
			if e.MemberUpdate.Name != name || e.MemberUpdate.Feature != want {
				t.Fatalf("%s: %+v, want %s at %d", what, e.MemberUpdate, name, want)
			}
			s.Member(name).Feature = want
		}
		l.answered(kind)
	}
	step("a was upgraded", 2, command.KindMemberUpdate, "a")
	now += 2 * LevelSettles
	step("b is old", 0, 0, "")
	view[1].Feature = 2
	step("b was upgraded", 2, command.KindMemberUpdate, "b")
	step("all can", 0, 0, "")
	now += LevelSettles - 1
	step("not settled", 0, 0, "")
	view[0].Feature = 1
	step("a went back", 1, command.KindMemberUpdate, "a")
	now += LevelSettles
	step("a is old again", 0, 0, "")
	view[0].Feature = 2
	step("a is new", 2, command.KindMemberUpdate, "a")
	step("all can again", 0, 0, "")
	view[1].Reachable = false
	now += LevelSettles
	step("b is away, and may come back with anything", 0, 0, "")
	view[1].Reachable = true
	step("b is back", 0, 0, "")
	now += LevelSettles
	step("settled", 2, command.KindFeature, "")
	now += LevelSettles
	step("done", 0, 0, "")
}
