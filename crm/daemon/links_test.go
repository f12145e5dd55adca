package daemon

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

func TestLinkEvents(t *testing.T) {
	before := []api.Row{{Node: "a", Hears: []string{"b/lan", "b/san"}}, {Node: "b", Hears: []string{"a/lan"}}}
	after := []api.Row{{Node: "a", Hears: []string{"b/lan", "c/lan"}}}
	var got []string
	for _, e := range linkEvents(before, after) {
		got = append(got, e.Node+": "+e.Text)
	}
	if want := "a: link b/san to a is dead, a: link c/lan to a is up, b: link a/lan to b is dead"; strings.Join(got, ", ") != want {
		t.Errorf("linkEvents() = %s, want %s", strings.Join(got, ", "), want)
	}
}
