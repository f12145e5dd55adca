package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// A node that is away may have gone back to the older version, and could never join again.
func TestPropose_FinishNeedsAllOnline(t *testing.T) {
	f := newFixture(t)
	f.state.Feature = command.Level1
	finish := &command.Entry{Kind: command.KindFeature, Feature: command.Level2}
	before := f.state
	if w := f.ask(callers()["root"], "POST", api.PathPropose, finish); !strings.Contains(w.Body.String(), "n1 is offline") || f.state != before {
		t.Fatalf("with n1 offline: %d %s, want a refusal and no entry", w.Code, w.Body)
	}
	f.state.Members[0].Online = true
	if w := f.ask(callers()["root"], "POST", api.PathPropose, finish); f.state.Feature != command.Level2 {
		t.Errorf("with n1 online: %d %s, want the level raised", w.Code, w.Body)
	}
}

func TestPropose_ShippedRoleNamesTheLevel(t *testing.T) {
	f := newFixture(t)
	f.state.Feature, f.state.Document.Config.Targets = command.Level1, nil
	e := &command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: []cib.Change{
		{Kind: cib.KindACLTarget, ID: "bob", Object: &cib.Object{Target: &cib.ACLTarget{ID: "bob", Roles: []string{"operator"}}}}}}}
	if w := f.ask(callers()["root"], "POST", api.PathPropose, e); !strings.Contains(w.Body.String(), "needs feature level 2") {
		t.Fatalf("the shipped role: %d %s, want the level named", w.Code, w.Body)
	}
	e.Config.Changes = append(e.Config.Changes, cib.Change{Kind: cib.KindACLRole, ID: "operator", Object: &cib.Object{Role: &cib.ACLRole{ID: "operator"}}})
	if w := f.ask(callers()["root"], "POST", api.PathPropose, e); w.Code != http.StatusOK {
		t.Errorf("a defined role of that name: %d %s, want it taken", w.Code, w.Body)
	}
}

// Only a step that would be taken waits for all members, and only a shipped role that is not there yet is named.
func TestFitsUpgrade(t *testing.T) {
	raise := &command.Entry{Kind: command.KindFeature, Feature: command.Level4}
	changing := func(kind, id string, o *cib.Object) *command.Entry {
		return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: []cib.Change{{Kind: kind, ID: id, Object: o}}}}
	}
	giving := func(roles ...string) *command.Entry {
		return changing(cib.KindACLTarget, "joe", &cib.Object{Target: &cib.ACLTarget{ID: "joe", Roles: roles}})
	}
	offline := command.Member{Name: "b", Feature: command.Level4}
	removed := command.Member{Name: "c", Feature: command.Level1, Removed: true}
	for _, row := range []struct {
		name    string
		level   uint32
		members []command.Member
		entry   *command.Entry
		want    string
	}{
		{"a member is offline", command.Level3, []command.Member{removed, offline}, raise, "b is offline"},
		{"a removed one is", command.Level3, []command.Member{removed}, raise, "<nil>"},
		{"an older one is, of which the log tells", command.Level3, []command.Member{{Feature: command.Level3}}, raise, "<nil>"},
		{"the level is reached", command.Level4, []command.Member{offline}, raise, "<nil>"},
		{"another kind of entry", command.Level3, []command.Member{offline}, &command.Entry{Kind: command.KindForget, Feature: command.Level4}, "<nil>"},

		{"a role of this level", command.Level3, nil, giving("operator"), "<nil>"},
		{"the first of two that are too new", command.Level1, nil, giving("operator", "auditor"), `"operator" needs feature level 2`},
		{"a role that is not shipped", command.Level1, nil, giving("own"), "<nil>"},
		{"a user of the oldest form", command.Level3, nil,
			changing(cib.KindACLUser, "joe", &cib.Object{User: &cib.ACLUser{ID: "joe", RoleRefs: []string{"auditor"}}}), "needs feature level 4"},
		{"a change that cannot be made", command.Level3, nil, changing(cib.KindACLTarget, "ann", giving().Config.Changes[0].Object), "change of acl-target ann"},
		{"a removal", command.Level1, nil, changing(cib.KindTag, "t", nil), "<nil>"},
		{"from level 4 on the log tells", command.Level4, nil, changing(cib.KindTag, "none", nil), "<nil>"},
	} {
		doc := &cib.Document{Config: cib.Configuration{Tags: []cib.Tag{{ID: "t", Refs: []string{"auditor"}}}}} // a resource of that name
		err := fitsUpgrade(&command.State{Feature: row.level, Members: row.members, Document: doc}, row.entry)
		if !strings.Contains(fmt.Sprint(err), row.want) {
			t.Errorf("%s: fitsUpgrade() = %v, want %s", row.name, err, row.want)
		}
	}
}

// A role that is removed while somebody has it is missed as such, although a later level ships one of its name.
func TestPropose_RemovedRoleNamesNoLevel(t *testing.T) {
	f := newFixture(t)
	f.configure(func(c *cib.Configuration) { c.Roles = []cib.ACLRole{{ID: "auditor"}} })
	f.state.Feature = command.Level3
	if _, text := f.edit(callers()["root"], false, func(c *cib.Configuration) { c.Roles = nil }); !strings.Contains(text, "which does not exist") {
		t.Errorf("the answer is %s", text)
	}
}
