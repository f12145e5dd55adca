package command

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// A member that cannot run a level could never apply the log again, so neither gets ahead of the other.
func TestFeature_NoMemberIsLeftBehind(t *testing.T) {
	add := func(level uint32) *Entry {
		return &Entry{Kind: KindMemberAdd, MemberAdd: &MemberAdd{Name: "old", Key: []byte("old"), Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.2"}}, Feature: level}}
	}
	update := func(level uint32) *Entry {
		return &Entry{Kind: KindMemberUpdate, MemberUpdate: &MemberUpdate{Name: "old", Feature: level}}
	}
	raise := &Entry{Kind: KindFeature, Feature: Level4}
	s := *secured(t)
	s.Feature = Level3
	now := &s
	for i, step := range []struct {
		entry   *Entry
		refusal string
	}{
		{add(Level2), "install a newer build"},
		{add(Level3), ""},
		{raise, "too new for node old"}, // which is offline
		{update(Level2), "the cluster is at 3"},
		{update(Level4), ""},
		{raise, ""},
		{update(Level3), "the cluster is at 4"},
	} {
		var out Outcome
		now, out = applied(t, now, step.entry)
		if (out.Err == nil) != (step.refusal == "") || out.Err != nil && !strings.Contains(out.Err.Error(), step.refusal) {
			t.Fatalf("step %d: %v, want %q", i, out.Err, step.refusal)
		}
	}
}

// Attributes that give the cluster an order need the right to give it, at every level.
func TestAuthorize_AttributesThatAreOrders(t *testing.T) {
	for name, verbs := range map[string][]acl.Verb{"terminate": {acl.FenceRequest}, "shutdown": {acl.MemberStop}, "standby": {acl.NodeStandby},
		cib.BootedAttribute: {acl.NodeStandby}, "maintenance": {acl.NodeAttribute, acl.NodeMaintenance}, "rack": {acl.NodeAttribute}} {
		for _, level := range []uint32{Level3, Level4} {
			needed := verbs
			if level < Level4 {
				needed = verbs[:1]
			}
			e := &Entry{Kind: KindAttributes, Attributes: []Attribute{{Node: "n1", Name: name, Value: "1"}}}
			if err := asHolder(t, level, e, "node:n1", needed...); err != nil {
				t.Errorf("%s at level %d with %v: %v", name, level, needed, err)
			}
			if err := asHolder(t, level, e, "node:n2", needed...); err == nil {
				t.Errorf("%s at level %d was allowed with rights on another node", name, level)
			}
			if err := asHolder(t, level, e, "node:n1", acl.NodeAttribute); (err == nil) != (len(needed) == 1 && needed[0] == acl.NodeAttribute) {
				t.Errorf("%s at level %d with node:attribute alone: %v", name, level, err)
			}
		}
	}
}

// asHolder asks whether a user with these rights on one pattern may have an entry applied.
func asHolder(t *testing.T, level uint32, e *Entry, on string, verbs ...acl.Verb) error {
	t.Helper()
	s := *secured(t)
	s.Feature, s.Document = level, s.Document.Clone()
	c := &s.Document.Config
	c.Roles, c.Targets = []cib.ACLRole{{ID: "r"}}, []cib.ACLTarget{{ID: "joe", Roles: []string{"r"}}}
	for _, v := range verbs {
		c.Roles[0].Rights = append(c.Roles[0].Rights, cib.ACLRight{Verb: string(v), On: on})
	}
	c.Resources[0].Operations.List = []cib.Operation{{ID: "m", Name: "monitor", Interval: "10s", Extra: []cib.Attr{{Name: "on-fail", Value: "fence"}}}}
	return s.Authorize(s.rules(), acl.Identity{UID: 1000, User: "joe"}, e)
}

func TestAuthorize_FailureThatFences(t *testing.T) {
	e := &Entry{Kind: KindFail, Fail: &Fail{Resource: "web", Node: "n1"}}
	if err := asHolder(t, Level4, e, "", acl.ConfigWrite); err == nil {
		t.Error("it was allowed without the right to fence")
	}
	if err := asHolder(t, Level4, e, "", acl.ConfigWrite, acl.FenceRequest); err != nil {
		t.Error(err)
	}
	if err := asHolder(t, Level3, e, "", acl.ConfigWrite); err != nil {
		t.Errorf("older nodes apply it, and this one says: %v", err)
	}
}

// A password that comes with a change replaces no stored secret of others.
func TestConcernsOthers(t *testing.T) {
	with := func(id, secret string) *cib.Resource {
		return &cib.Resource{ID: id, Params: []cib.AttributeSet{{ID: id + "-p", Pairs: []cib.NVPair{{ID: id + "-pw", Name: "password", Value: storeReference + secret}}}}}
	}
	borrower := &cib.Resource{ID: "db", Params: []cib.AttributeSet{{IDRef: "web-p"}}}
	for _, row := range []struct {
		name, secret string
		before       []*cib.Resource
		want         bool
	}{
		{"a new one", "new", nil, false},
		{"its own", "spare", []*cib.Resource{with("web", "spare")}, false},
		{"what a removed resource of its name has left", "web.password", nil, false},
		{"one that is stored for later", "spare", nil, true},
		{"one that another borrows", "spare", []*cib.Resource{with("web", "spare"), borrower}, true},
		{"one that another has by the template", "spare", []*cib.Resource{with("web", "spare"), {ID: "db", Template: "web"}}, true},
	} {
		s := &State{Document: &cib.Document{Config: cib.Configuration{Resources: row.before}}, Secrets: []Secret{{Name: "spare"}, {Name: "web.password"}}}
		c := &Config{Changes: []cib.Change{{Kind: cib.KindResource, ID: "web", Object: &cib.Object{Resource: with("web", row.secret)}}}}
		after, err := cib.Apply(s.Document, c.Changes)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.secrets().concernsOthers(c, after, row.secret); got != row.want {
			t.Errorf("%s: concernsOthers() = %v", row.name, got)
		}
	}
}

func TestAudited_AccessRulesComeFirst(t *testing.T) {
	changes := append(make([]cib.Change, 2*maxAudited), cib.Change{Kind: cib.KindACLTarget, ID: "joe"})
	if got := Audited(changes); len(got) != maxAudited || got[0].ID != "joe" {
		t.Errorf("Audited() = %d changes, the first %q", len(got), got[0].ID)
	}
}
