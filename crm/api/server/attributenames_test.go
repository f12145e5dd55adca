package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

// Permissions judge a change by its XML, so nothing may be added that XML does not show.
func TestAttributeNames(t *testing.T) {
	f := newFixture(t)
	for name, want := range map[string]bool{"a <": false, "": false, "1st": false, "größe": true, "x:y-z.1": true} {
		w := f.ask(acl.Identity{}, "POST", api.PathPropose, edited(f.state, func(c *cib.Configuration) {
			c.Nodes[0].Extra = []cib.Attr{{Name: name, Value: "x"}}
		}))
		refused := w.Code != http.StatusOK && strings.Contains(w.Body.String(), "cannot be the name of an attribute")
		if refused == want {
			t.Errorf("%q: %d %s", name, w.Code, w.Body)
		}
	}
}
