package server

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

func TestPropose_UnlessSame(t *testing.T) {
	f := newFixture(t)
	f.backend.onNode = func() string { return "n1" }
	root := acl.Identity{User: "root"}
	set := func(what string, id acl.Identity, query string, a command.Attribute, ok bool, entries uint64) {
		t.Helper()
		before := f.state.Index
		w := f.ask(id, "POST", api.PathPropose+query, command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{a}})
		if (w.Code == http.StatusOK) != ok || f.state.Index-before != entries {
			t.Errorf("%s: %d entries, want %d; answer %d %s", what, f.state.Index-before, entries, w.Code, w.Body)
		}
	}
	const same = "?unless=same"
	one := command.Attribute{Node: "n1", Name: "a", Value: "1"}
	set("a new value", root, same, one, true, 1)
	set("the same value", root, same, one, true, 0)
	set("not asked for", root, "", one, true, 1)
	set("the daemon's node", root, same+"&node=own", command.Attribute{Name: "a", Value: "1"}, true, 0)
	set("another node", root, same+"&node=own", command.Attribute{Node: "n9", Name: "a", Value: "1"}, false, 1)
	set("no node", root, same, command.Attribute{Name: "a", Value: "1"}, false, 1)
	set("a new dampening", root, same, command.Attribute{Node: "n1", Name: "a", Value: "1", SetDelay: true}, true, 1)
	set("nothing to delete", root, same, command.Attribute{Node: "n1", Name: "b", Delete: true}, true, 0)
	set("without the right", acl.Identity{UID: 7, User: "u-monitor"}, same, one, false, 0)

	behind := f.state
	set("an addition", root, same, command.Attribute{Node: "n1", Name: "a", Value: "value++"}, true, 1)
	f.backend.onState = func(_ context.Context, linear bool) (*command.State, error) {
		if linear {
			return f.state, nil
		}
		return behind, nil
	}
	set("the same only on a node that is behind", root, same, one, true, 1)
}

// attrd_updater writes the type so when it names no node.
func TestRead_TypeInAnyCase(t *testing.T) {
	r := httptest.NewRequest("POST", api.PathPropose, strings.NewReader("\xa1\x01\x0a"))
	r.Header.Set("Content-Type", "Application/cbor")
	if e, err := readEntry(r); err != nil || e.Kind != command.KindAttributes {
		t.Errorf("%+v, %v", e, err)
	}
}
