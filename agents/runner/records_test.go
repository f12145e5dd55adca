package runner

import (
	"maps"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
)

func TestWithOutput(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		operation agents.Operation
		rc        agents.ExitCode
		output    string
		want      map[string]any
	}{
		"went well": {agents.OpStart, agents.RCOK, "started", nil},
		"failed":    {agents.OpStart, agents.RCGeneric, "try 1\nadmin:admin-pw refused\n", map[string]any{"output_tail": "try 1 (value):(value) refused"}},
		"long":      {agents.OpStop, agents.RCGeneric, strings.Repeat("é", 300) + "!", map[string]any{"output_tail": strings.Repeat("é", 199) + "!"}},
		"metadata":  {agents.OpMetadata, agents.RCOK, `<resource-agent name="T" version="0.9"/>`, map[string]any{"version": "0.9"}},
	} {
		got := map[string]any{}
		withOutput(got, &agents.Request{Operation: tt.operation, Params: map[string]string{"user": "admin", "password": "admin-pw", "tries": "1"}},
			&agents.Result{Status: agents.StatusDone, RC: tt.rc, Output: tt.output})
		if !maps.Equal(got, tt.want) {
			t.Errorf("%s: the record has %q, want %q", name, got, tt.want)
		}
	}
}
