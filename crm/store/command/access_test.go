package command

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// secured is a cluster with a user of each of some roles.
func secured(t *testing.T) *State {
	t.Helper()
	doc := &cib.Document{Config: cib.Configuration{
		Resources: []*cib.Resource{{ID: "web", Class: "ocf", Provider: "heartbeat", Type: "Dummy"}},
		Targets:   []cib.ACLTarget{{ID: "otto", Roles: []string{"operator"}}, {ID: "anna", Roles: []string{"admin"}}, {ID: "sven", Roles: []string{"security"}}}}}
	s, out := applied(t, New(), &Entry{Kind: KindBootstrap, Time: 1, Bootstrap: &Bootstrap{ClusterID: "x", Name: "t", CA: []byte("ca"), Config: doc,
		First: MemberAdd{Name: "n1", Key: []byte("k"), Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.1"}}, Feature: FeatureLevel}}})
	if out.Err != nil {
		t.Fatal(out.Err)
	}
	return s
}

func applied(t *testing.T, s *State, e *Entry) (*State, Outcome) {
	t.Helper()
	data, err := e.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return Apply(s, s.Index+1, 1, data)
}

func change(kind, id string, o *cib.Object) *Entry {
	return &Entry{Kind: KindConfig, Config: &Config{Changes: []cib.Change{{Kind: kind, ID: id, Object: o}}, Based: map[string]uint64{cib.ObjectKey(kind, id): 1 << 40}}}
}

// A node that takes a request it should have refused does not lend its rights: the entry is refused where it is applied.
func TestApply_JudgesAgain(t *testing.T) {
	stopped := &cib.Object{Resource: &cib.Resource{ID: "web", Class: "ocf", Provider: "heartbeat", Type: "Dummy",
		Meta: []cib.AttributeSet{{ID: "m", Pairs: []cib.NVPair{{ID: "m-1", Name: "target-role", Value: "Stopped"}}}}}}
	other := &cib.Object{Resource: &cib.Resource{ID: "web", Class: "ocf", Provider: "heartbeat", Type: "Evil"}}
	grant := &cib.Object{Target: &cib.ACLTarget{ID: "otto", Roles: []string{"admin"}}}
	for _, row := range []struct {
		name    string
		entry   *Entry
		allowed string
	}{
		{"stop", change(cib.KindResource, "web", stopped), "otto anna"},
		{"another agent", change(cib.KindResource, "web", other), "anna"},
		{"rights for oneself", change(cib.KindACLTarget, "otto", grant), "sven"},
		{"cleanup", &Entry{Kind: KindForget, Forget: &Forget{Resource: "web"}}, "otto anna"},
		{"fence by an attribute", &Entry{Kind: KindAttributes, Attributes: []Attribute{{Node: "n1", Name: "terminate", Value: "true"}}}, "anna"},
		{"standby until the next boot", &Entry{Kind: KindAttributes, Attributes: []Attribute{{Node: "n1", Name: "standby", Value: "on"}}}, "otto anna"},
	} {
		for _, user := range []string{"otto", "anna", "sven", "nobody"} {
			e := *row.entry
			e.Who, e.Actor = &acl.Identity{UID: 1000, GID: 1000, User: user}, "uid:1000"
			s, out := applied(t, secured(t), &e)
			var denied *acl.DeniedError
			want := slices.Contains(strings.Fields(row.allowed), user)
			if (out.Err == nil) != want || !want && !errors.As(out.Err, &denied) {
				t.Errorf("%s as %s: %v, want allowed %v", row.name, user, out.Err, want)
			}
			if want && e.Kind == KindConfig && s.Changes[len(s.Changes)-1].User != user {
				t.Errorf("%s: the record names %q, want %q", row.name, s.Changes[len(s.Changes)-1].User, user)
			}
		}
	}
}

// Whoever is the last to hand out roles stays, unless somebody insists.
func TestApply_LastHolderOfSecurity(t *testing.T) {
	s := secured(t)
	e := change(cib.KindACLTarget, "sven", nil)
	if _, out := applied(t, s, e); out.Err == nil {
		t.Error("the last holder of the role security was removed")
	}
	e.Config.Force = true
	if _, out := applied(t, s, e); out.Err != nil {
		t.Errorf("with force: %v", out.Err)
	}
}

// A cluster of level 1 has no such roles, and refuses what refers to them in the words of its first release.
func TestApply_RolesWaitForLevel2(t *testing.T) {
	doc := &cib.Document{}
	s, _ := applied(t, New(), &Entry{Kind: KindBootstrap, Time: 1, Bootstrap: &Bootstrap{ClusterID: "x", Name: "t", CA: []byte("ca"), Config: doc,
		First: MemberAdd{Name: "n1", Key: []byte("k"), Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.1"}}, Feature: Level1}}})
	_, out := applied(t, s, change(cib.KindACLTarget, "otto", &cib.Object{Target: &cib.ACLTarget{ID: "otto", Roles: []string{"operator"}}}))
	if want := `acl-target otto: role names the ACL role "operator", which does not exist`; out.Err == nil || out.Err.Error() != want {
		t.Errorf("a role that needs no definition: %v, want %s", out.Err, want)
	}
}

// Each kind of entry needs its right on what it names, and on everything where it names nothing.
func TestAuthorize_Entries(t *testing.T) {
	order := func(node string) *Entry {
		return &Entry{Kind: KindAttributes, Attributes: []Attribute{{Node: node, Name: "maintenance", Value: "true"}}}
	}
	both := []acl.Verb{acl.NodeAttribute, acl.NodeMaintenance}
	for _, row := range []struct {
		name    string
		entry   *Entry
		on      string
		verbs   []acl.Verb
		refusal string
	}{
		{"an unknown kind", &Entry{Kind: 200}, "", []acl.Verb{"*"}, "made by the cluster itself"},
		{"a kind of the cluster", &Entry{Kind: KindResults}, "", []acl.Verb{"*"}, "made by the cluster itself"},
		{"no body", &Entry{Kind: KindForget}, "", []acl.Verb{"*"}, "without its body"},
		{"a change that cannot be made", change(cib.KindResource, "none", nil), "", []acl.Verb{"*"}, "no such object"},
		{"a kind without objects", &Entry{Kind: KindFeature}, "", []acl.Verb{acl.ClusterFeature}, ""},
		{"that with another right", &Entry{Kind: KindFeature}, "", []acl.Verb{acl.ConfigWrite}, "(cluster:feature)"},
		{"an empty list", &Entry{Kind: KindAttributes}, "node:n1", both, "(node:attribute)"},
		{"a change that is allowed", change(cib.KindResource, "web", nil), "web", []acl.Verb{acl.ConfigWrite}, ""},
		{"one that is not", change(cib.KindResource, "web", nil), "db", []acl.Verb{acl.ConfigWrite}, "(config:write web)"},
		{"an order without a node, which the log refuses", order(""), "", []acl.Verb{acl.NodeAttribute}, ""},
		{"an order to one node", order("n1"), "node:*", both, ""},
		{"an order to no node in particular", order(""), "node:*", both, "(node:attribute)"},
	} {
		err := asHolder(t, Level4, row.entry, row.on, row.verbs...)
		if (err == nil) != (row.refusal == "") || err != nil && !strings.Contains(err.Error(), row.refusal) {
			t.Errorf("%s: Authorize() = %v, want %q", row.name, err, row.refusal)
		}
	}
}

// Root is not asked about anything. What is wrong with his entry is said where it is applied.
func TestAuthorize_Root(t *testing.T) {
	s := secured(t)
	if err := s.Authorize(s.rules(), acl.Identity{}, change(cib.KindResource, "none", nil)); err != nil {
		t.Error(err)
	}
}

func TestShippedRoles_ByLevel(t *testing.T) {
	for level, want := range map[uint32]int{Level1: 0, Level2: len(cib.ShippedRoles) - 1, Level4: len(cib.ShippedRoles)} {
		roles := (&State{Feature: level}).shippedRoles()
		if len(roles) != want || slices.Contains(roles, "auditor") != (level == Level4) {
			t.Errorf("level %d has the roles %v", level, roles)
		}
	}
}
