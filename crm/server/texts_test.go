package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func TestTexts_Limits(t *testing.T) {
	if memcap.Rerun(t, 1024) {
		return
	}
	f := newFixture(t)
	for name, row := range map[string]struct {
		path string
		most int
		body func(text string) any
	}{
		"the reason of an order": {api.PathResourceDo, api.MaxReason - len("stop web "), func(text string) any {
			return api.ResourceOrder{Resource: "web", Order: "stop", Reason: text}
		}},
		"a description": {api.PathPropose, api.MaxValue, func(text string) any {
			return edited(f.state, func(c *cib.Configuration) { c.Resources[0].Description = text })
		}},
		"the name of an attribute": {api.PathPropose, api.MaxName, func(text string) any {
			return command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: text, Value: "1"}}}
		}},
		"the name of a ticket": {api.PathPropose, api.MaxName, func(text string) any {
			return command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{ID: text, Granted: "true"}}}
		}},
		"the nodes of a recovery": {api.PathRecover, api.MaxName, func(text string) any { return api.RecoverRequest{Dead: []string{"a", text}} }},
	} {
		index := f.state.Index
		if w := f.ask(acl.Identity{}, "POST", row.path, row.body(strings.Repeat("x", row.most+1))); w.Code != http.StatusBadRequest || f.state.Index != index || w.Body.Len() > 500 {
			t.Errorf("%s past its limit: %d %.200s", name, w.Code, w.Body)
		}
		if w := f.ask(acl.Identity{}, "POST", row.path, row.body(strings.Repeat("x", row.most))); w.Code != http.StatusOK {
			t.Errorf("%s at its limit: %d %.200s", name, w.Code, w.Body)
		}
	}
	value := command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: "a", Value: strings.Repeat("x", 32<<10+1)}}}
	if w := f.ask(acl.Identity{}, "POST", api.PathPropose, value); !strings.Contains(w.Body.String(), "at most 32768") {
		t.Errorf("the value of an attribute: %d %.200s", w.Code, w.Body)
	}
	if w := f.ask(acl.Identity{}, "POST", api.PathPropose, make([]byte, api.MaxBody*3/4+1)); !strings.Contains(w.Body.String(), "too large") {
		t.Errorf("a body past its limit: %d %.200s", w.Code, w.Body)
	}
}
