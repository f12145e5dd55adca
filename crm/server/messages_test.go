package server

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// A name belongs to whom a role gives it; others neither get its messages nor send any.
func TestMessages(t *testing.T) {
	f := newFixture(t)
	doc := f.state.Document.Clone()
	doc.Config.Roles = []cib.ACLRole{{ID: "counters", Rights: []cib.ACLRight{{Verb: "client:name", On: "name:counter"}}}}
	doc.Config.Targets = append(doc.Config.Targets, cib.ACLTarget{ID: "joe", Roles: []string{"counters"}})
	if _, out := f.apply(&command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(f.state.Document, doc), Force: true}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	joe := acl.Identity{UID: 1500, GID: 1500, User: "joe"}
	queue := make(chan api.Message, 4)
	f.backend.onSignOn = func(c api.Client, index uint64) (<-chan api.Message, func()) {
		if c.Name != "counter" || c.Who != "joe (uid:1500)" || index != f.state.Index {
			t.Errorf("signs on as %+v behind %d", c, index)
		}
		return queue, func() {}
	}
	f.backend.onSend = func(_ context.Context, o *api.Send, user string, propose func(*command.Message) (uint64, error)) (*api.Delivery, error) {
		if o.Ordered {
			index, err := propose(&command.Message{Name: o.Name, Texts: o.Texts, User: user})
			return &api.Delivery{Index: index}, err
		}
		for _, text := range o.Texts {
			queue <- api.Message{Name: o.Name, User: user, Text: text}
		}
		return &api.Delivery{}, nil
	}
	for _, row := range []struct {
		id   acl.Identity
		body any
		code int
		want string
	}{
		{joe, api.Send{Name: "counter", Texts: []string{"1", "2"}}, 200, "nodes"},
		{joe, api.Send{Name: "counter", Texts: []string{"3"}, Ordered: true}, 200, "index"},
		{joe, api.Send{Name: "other", Texts: []string{"1"}}, 403, "client:name name:other"},
		{joe, api.Send{Name: "counter"}, 400, "texts is empty"},
		{joe, api.Send{Name: "coun ter", Texts: []string{"1"}}, 400, "none for a client"},
		{joe, api.Send{Name: "counter", Node: "n9", Texts: []string{"1"}}, 404, "no node"},
		{joe, api.Send{Name: "counter", Texts: make([]string, maxTexts+1)}, 400, "at most"},
		{joe, map[string]any{"name": "counter", "text": "1"}, 400, `unknown field`},
		{callers()["monitor"], api.Send{Name: "counter", Texts: []string{"1"}}, 403, "client:name"},
		{callers()["admin"], api.Send{Name: "counter", Texts: []string{"1"}}, 403, "client:name"},
	} {
		if w := f.ask(row.id, "POST", api.PathMessages, row.body); w.Code != row.code || !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%+v as %s: %d %s, want %d with %s", row.body, row.id.User, w.Code, w.Body.String(), row.code, row.want)
		}
	}
	if w := f.ask(callers()["operator"], "GET", api.PathMessages+"?name=counter", nil); w.Code != http.StatusForbidden {
		t.Errorf("an operator takes the name: %d %s", w.Code, w.Body.String())
	}
	f.until = 2
	w := f.ask(joe, "GET", api.PathMessages+"?name=counter", nil)
	if text := w.Body.String(); !strings.HasPrefix(text, "event: client\ndata: {") || strings.Count(text, "event: message\n") != 2 || !strings.Contains(text, `"text":"2"`) {
		t.Errorf("joe receives %s", text)
	}
}

func TestRates(t *testing.T) {
	var r rates
	now := time.Unix(100, 0)
	a, b, ordered := sending{user: "a"}, sending{user: "b"}, sending{"a", true}
	if !r.allow(a, 3, 5, now) || r.allow(a, 3, 5, now) || !r.allow(b, 5, 5, now) || !r.allow(a, 2, 5, now) || !r.allow(ordered, 4, 4, now) || !r.allow(a, 5, 5, now.Add(time.Second)) {
		t.Error("rates are not what each user may send in a second")
	}
}
