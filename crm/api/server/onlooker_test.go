package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// A reader is refused whatever he sends, and the record says what he tried.
func TestOnlooker(t *testing.T) {
	t.Parallel()
	for verb, e := range map[string]*command.Entry{
		"history:forget": {Kind: command.KindForget, Forget: &command.Forget{Resource: "web"}},
		"config:write":   {Kind: command.KindForget},
	} {
		f := newFixture(t)
		if w := f.ask(callers()["reader"], "POST", api.PathPropose, e); w.Code != http.StatusForbidden || len(f.denied) != 1 || !strings.Contains(f.denied[0], verb) {
			t.Errorf("%d %s, recorded as %q; want a refusal of %s", w.Code, w.Body, f.denied, verb)
		}
	}
}
