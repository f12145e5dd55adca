package command

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
)

// A kind of entries that is forgotten in the table would be refused by every node.
func TestKinds_EachHasItsRow(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "entry.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	constants := 0
	ast.Inspect(file, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(v.Names[0].Name, "Kind") {
			constants++
		}
		return true
	})
	if constants != len(Kinds) || constants == 0 {
		t.Errorf("%d constants and %d rows", constants, len(Kinds))
	}
	names := map[string]bool{}
	for i, k := range Kinds {
		if i > 0 && k.Kind <= Kinds[i-1].Kind {
			t.Errorf("%s stands behind %s, which has a higher number", k.Name, Kinds[i-1].Name)
		}
		if k.Name == "" || names[k.Name] || k.apply == nil || k.audit == nil || k.Level < Level1 || k.Level > FeatureLevel {
			t.Errorf("row %d (%s) is not complete", k.Kind, k.Name)
		}
		names[k.Name] = true
		known := k.Verb == ""
		for _, v := range acl.Verbs {
			known = known || v.Verb == k.Verb
		}
		if !known {
			t.Errorf("%s wants the verb %q, which is not in acl.Verbs", k.Name, k.Verb)
		}
		// What an entry without a body says in the audit record, and what it does, must not be a panic.
		e := &Entry{Kind: k.Kind}
		e.Audit(map[string]any{})
		data, err := e.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if _, out := Apply(New(), 1, 1, data); out.Err != nil && strings.Contains(out.Err.Error(), "internal error") {
			t.Errorf("%s without a body: %v", k.Name, out.Err)
		}
	}
}

// One log must give one state on builds that know a kind and on those that do not, until all know it.
func TestApply_NewerKindIsUnknownBelowItsLevel(t *testing.T) {
	const kind Kind = 250
	old := Kinds
	t.Cleanup(func() { Kinds = old; kindIndex[kind] = 0 })
	Kinds = append(slices.Clone(Kinds), KindInfo{Kind: kind, Level: Level2, Name: "new",
		apply: func(n *State, _ *Entry, _ *Outcome) error { n.Name = "applied"; return nil }, audit: func(*Entry, map[string]any) {}})
	s := New()
	s.ClusterID = "c"
	data, err := (&Entry{Kind: kind}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, level := range []uint32{Level1, Level2} {
		s.Feature = level
		kindIndex[kind] = 0
		unknown, _ := Apply(s, 5, 1, data)
		kindIndex[kind] = uint8(len(Kinds))
		known, out := Apply(s, 5, 1, data)
		if equal := reflect.DeepEqual(unknown, known); equal != (level == Level1) {
			t.Errorf("at level %d: a build that knows the kind and one that does not agree: %v; %v", level, equal, out.Err)
		}
		if err := s.CheckLevel(&Entry{Kind: kind}); (err != nil) != (level == Level1) {
			t.Errorf("CheckLevel() at level %d = %v", level, err)
		}
	}
}

type leveledTree struct {
	Plain string
	New   string `level:"2"`
	Below []*leveledTree
	Named map[string]leveledLeaf
	Other struct{ Deep leveledLeaf }
}

type leveledLeaf struct {
	Old   int
	Newer int `level:"3"`
}

func TestLeveledFields(t *testing.T) {
	fields := leveledFields(reflect.TypeFor[leveledTree]())
	make := func() *leveledTree {
		v := &leveledTree{Plain: "p", New: "n", Below: []*leveledTree{nil, {Plain: "q", New: "m"}}, Named: map[string]leveledLeaf{"x": {1, 2}}}
		v.Other.Deep = leveledLeaf{3, 4}
		return v
	}
	v := make()
	if name, level := fields.newest(v); name != "Newer" || level != 3 {
		t.Errorf("newest() = %s, %d, want Newer, 3", name, level)
	}
	fields.clear(v, 2)
	want := make()
	want.Named["x"], want.Other.Deep = leveledLeaf{1, 0}, leveledLeaf{3, 0}
	if !reflect.DeepEqual(v, want) {
		t.Errorf("clear(2) leaves %+v, want %+v", v, want)
	}
	fields.clear(v, 1)
	want.New, want.Below[1].New = "", ""
	if !reflect.DeepEqual(v, want) {
		t.Errorf("clear(1) leaves %+v, want %+v", v, want)
	}
	if name, level := fields.newest(v); level != 0 {
		t.Errorf("newest() = %s, %d after all was cleared", name, level)
	}
}

// What clients get of the state is decided for each field: a new one is added to one of the two lists.
func TestPublic_EachFieldOfTheState(t *testing.T) {
	shown := strings.Fields(`ClusterID Name Feature Index Term Time Zone Members NextNodeID NextRaftID CAs Document Revision Objects Transition Pending Fencing
		Refusals StatusRevision Links AuditHeads Orphans Attributes Rotation Untried Removed Claims Lineage Agreement ReservedIDs Takeover Remotes TieBreaker`)
	reduced := strings.Fields("Tokens Changes Secrets Access Notifications") // Public leaves a part of these out
	for i := range reflect.TypeFor[State]().NumField() {
		if name := reflect.TypeFor[State]().Field(i).Name; !slices.Contains(shown, name) && !slices.Contains(reduced, name) {
			t.Errorf("State.%s: say here whether clients may see it, and have State.Public leave out what they may not", name)
		}
	}
}
