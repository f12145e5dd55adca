package recipe

import (
	"context"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

const metadata = `<resource-agent name="App"><parameters><parameter name="args"/></parameters><actions>
<action name="start" timeout="90s"/><action name="stop" timeout="2m"/><action name="monitor" timeout="20s" interval="15s"/></actions></resource-agent>`

func TestService_Add(t *testing.T) {
	t.Parallel()
	catalog := &admin.Agents{Text: func(context.Context, string) ([]byte, error) { return []byte(metadata), nil }}
	first := Service{ID: "site", Template: "service", Values: map[string]string{"unit": "nginx"}}
	base, err := first.Add(t.Context(), &cib.Document{}, catalog)
	if err != nil {
		t.Fatal(err)
	}
	const awkward = "a \"b\" \\ \nprimitive x"
	app := Service{ID: "app", Agent: "ocf:x:App", Group: "site", Values: map[string]string{"args": awkward, "empty": ""}}
	doc, err := app.Add(t.Context(), base, catalog)
	if err != nil {
		t.Fatal(err)
	}
	r, parent, _ := cibcrm.Find(&doc.Config, "app")
	if got, _ := cib.Value(r.Params, "args"); got != awkward || len(r.Params[0].Pairs) != 1 || parent == nil || len(doc.Config.Resources) != 1 {
		t.Errorf("app = %+v in %v", r, parent)
	}
	if got := cibcrm.Print(&doc.Config, cibcrm.PrintOptions{}); !strings.Contains(got, `timeout="120s"`) || !strings.Contains(got, `interval="15s"`) {
		t.Errorf("the operations are not those of the agent:\n%s", got)
	}
	if _, _, found := cibcrm.Find(&base.Config, "app"); found {
		t.Error("the original was changed")
	}
	for _, wrong := range []Service{first, {ID: "site", Agent: "ocf:x:App"}, {ID: "a b", Agent: "ocf:x:App"}, {ID: "x", Template: "none"},
		{ID: "x", Template: "service"}, {ID: "x", Agent: "ocf:x:App", Group: "site-service"}, {ID: "x", Agent: "ocf:x:App", Values: map[string]string{"a b": "c"}}} {
		if _, err := wrong.Add(t.Context(), base, catalog); err == nil {
			t.Errorf("%+v was accepted", wrong)
		}
	}
}
