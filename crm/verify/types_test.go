package verify

import (
	"testing"

	"github.com/quorate/quorate/agents"
)

func TestMisfit(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		parameter   agents.Parameter
		fit, misfit []string
	}{
		{agents.Parameter{Type: "integer"}, []string{"5", "-1", "0x1f", "008", "INFINITY", "", "ref:store:x"}, []string{"5s", "five", "1.5", " 5"}},
		{agents.Parameter{Type: "boolean"}, []string{"true", "No", "ON", "0"}, []string{"ture", "2"}},
		{agents.Parameter{Type: "select", Options: []string{"onoff", "cycle"}}, []string{"cycle", "OnOff"}, []string{"reboot"}},
		{agents.Parameter{Type: "port"}, []string{"22"}, []string{"65536", "ssh"}},
		{agents.Parameter{Type: "second"}, []string{"2", "0.5", "5s"}, []string{"soon", "."}},
		{agents.Parameter{Type: "string"}, []string{"anything"}, nil},
		// The agent says that it takes more than its type.
		{agents.Parameter{Type: "integer", Default: "10s"}, []string{"20s"}, nil},
		{agents.Parameter{Type: "boolean", LongDesc: "\"safe\" : only processes\nauto: as needed"}, []string{"safe", "auto"}, []string{"only"}},
	} {
		for _, value := range row.fit {
			if want := misfit(&row.parameter, value); want != "" {
				t.Errorf("%s %q: it is to be %s", row.parameter.Type, value, want)
			}
		}
		for _, value := range row.misfit {
			if misfit(&row.parameter, value) == "" {
				t.Errorf("%s takes %q", row.parameter.Type, value)
			}
		}
	}
}
