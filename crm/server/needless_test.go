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

// viewing is a backend that notes how far a state was to be confirmed.
type viewing struct {
	*fakeBackend
	asked Confirmation
}

func (b *viewing) View(ctx context.Context, c Confirmation) (*command.State, error) {
	b.asked = c
	return b.fakeBackend.View(ctx, c)
}

// A write is left out only if it is one attribute alone, and the answer tells nothing that the caller may not read.
// Without a leader a node vouches only for its own attributes, and for none that is an order.
func TestNeedless(t *testing.T) {
	f := newFixture(t)
	f.backend.onNode = func() string { return "n1" }
	backend := &viewing{fakeBackend: f.backend}
	f.s.cfg.Backend = backend
	of := func(list ...command.Attribute) *command.Entry {
		return &command.Entry{Kind: command.KindAttributes, Attributes: list}
	}
	rack, token := command.Attribute{Node: "n1", Name: "rack", Value: "1"}, command.Attribute{Node: "n1", Name: "token", Value: "x"}
	f.must(of(rack, token))
	absent := of(command.Attribute{Node: "n2", Name: "rack", Delete: true})
	r := httptest.NewRequestWithContext(context.WithValue(t.Context(), promptKey{}, true), "POST", api.PathPropose+"?unless=same", nil)
	for _, row := range []struct {
		name, role string
		entry      *command.Entry
		want       bool
		asked      Confirmation
	}{
		{"its own attribute", "operator", of(rack), true, IfPrompt},
		{"that of another node", "operator", absent, true, Confirmed},
		{"an order", "operator", of(command.Attribute{Node: "n1", Name: "terminate", Delete: true}), true, Confirmed},
		{"a password", "admin", of(token), true, IfPrompt},
		{"one that he may not see", "operator", of(token), false, Unconfirmed},
		{"who may not read", "fencer", of(rack), false, Unconfirmed},
		{"two attributes", "admin", of(rack, token), false, Unconfirmed},
		{"another kind of entry", "admin", &command.Entry{Kind: command.KindForget, Attributes: of(rack).Attributes}, false, Unconfirmed},
	} {
		backend.asked = Unconfirmed
		if _, same := f.s.needless(r, callers()[row.role], row.entry); same != row.want || backend.asked != row.asked {
			t.Errorf("%s: needless() = %v with confirmation %d, want %v with %d", row.name, same, backend.asked, row.want, row.asked)
		}
	}
	for name, err := range map[string]error{"no cluster": nil, "no leader": ErrNoQuorum} {
		st := f.state
		if err == nil {
			st = command.New()
		}
		f.backend.onState = func(context.Context, bool) (*command.State, error) { return st, err }
		if _, same := f.s.needless(r, acl.Identity{}, absent); same {
			t.Errorf("%s: the write is left out", name)
		}
	}
}

// attrd_updater writes the type so when it names no node.
func TestRead_TypeInAnyCase(t *testing.T) {
	r := httptest.NewRequest("POST", api.PathPropose, strings.NewReader("\xa1\x01\x0a"))
	r.Header.Set("Content-Type", "Application/cbor")
	if e, err := readEntry(r); err != nil || e.Kind != command.KindAttributes {
		t.Errorf("%+v, %v", e, err)
	}
}
