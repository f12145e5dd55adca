package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// proposeAsRoot reports whether an entry was taken. It may be refused for the size of the status only.
func (f *fixture) proposeAsRoot(e command.Entry) bool {
	f.t.Helper()
	w := f.ask(acl.Identity{}, "POST", api.PathPropose, e)
	if w.Code != http.StatusOK && !strings.Contains(w.Body.String(), "would have more than") {
		f.t.Fatalf("%d %.300s", w.Code, w.Body)
	}
	return w.Code == http.StatusOK
}

// Attributes fill their room and no more, and a node that is full can still be fenced and promote its resources.
func TestStatusSize_Attributes(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	large := strings.Repeat("x", 32<<10)
	for name, kind := range map[string]command.Attribute{"plain": {}, "private": {Private: true}, "dampened": {DelayMS: 60_000}} {
		f := newFixture(t)
		set := func(list ...command.Attribute) bool {
			for i := range list {
				list[i].Node = "n1"
			}
			return f.proposeAsRoot(command.Entry{Kind: command.KindAttributes, Attributes: list})
		}
		many := func(prefix string, n int) (list []command.Attribute) {
			for i := range n {
				a := kind
				a.Name, a.Value = fmt.Sprint(prefix, i), large
				list = append(list, a)
			}
			return list
		}
		if set(many("a", 64)...) || !set(many("a", 63)...) || set(many("b", 1)...) {
			t.Errorf("%s: the limit is not between 63 and 64 large attributes", name)
		}
		if !set(command.Attribute{Name: "rest", Value: large[:28_000]}) || set(command.Attribute{Name: "rest", Value: large}) {
			t.Errorf("%s: a value that grows is not counted", name)
		}
		for _, a := range []command.Attribute{
			{Name: "a0", Value: "y" + large[1:]}, {Name: "master-db", Value: large}, {Name: "fail-count-db#start_0", Value: large},
			{Name: "last-failure-db#start_0", Value: large}, {Name: "anomaly-refusals", Value: large}, {Name: "terminate", Value: large},
			{Name: "a1", Delete: true},
		} {
			if !set(a) {
				t.Errorf("%s: %s is refused on a full node", name, a.Name)
			}
		}
		if set(many("master-", 256)...) {
			t.Errorf("%s: promotion scores have no limit", name)
		}
	}
}

func TestStatusSize_Tickets(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	f := newFixture(t)
	note := func(name string) []cib.Attr { return []cib.Attr{{Name: name, Value: strings.Repeat("x", 900_000)}} }
	put := func(t cib.TicketState, names ...string) bool {
		e := command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{t}}
		if len(names) > 0 {
			e.TicketUpdate = &command.TicketUpdate{Names: names}
		}
		return f.proposeAsRoot(e)
	}
	if !put(cib.TicketState{ID: "a", Granted: "true", Extra: note("x")}) || !put(cib.TicketState{ID: "a", Extra: note("y")}, "y") {
		t.Fatal("tickets within the limit are refused")
	}
	if put(cib.TicketState{ID: "a", Extra: note("z")}, "z") || put(cib.TicketState{ID: "b", Extra: note("x")}) {
		t.Error("tickets past the limit are taken")
	}
	// An older version may have stored more.
	f.apply(&command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{ID: "b", Extra: note("x")}}})
	if !put(cib.TicketState{ID: "a", Granted: "false", Standby: "true"}, "granted", "standby") || !put(cib.TicketState{ID: "b"}) {
		t.Error("a ticket cannot be revoked or deleted while the tickets are past their limit")
	}
}
