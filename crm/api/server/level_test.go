package server

import (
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
