package shell

import (
	"testing"

	"github.com/quorate/quorate/agents"
)

func TestWithoutPasswords(t *testing.T) {
	t.Parallel()
	s := &Shell{agents: map[string]metadataResult{"ocf:x:y": {meta: &agents.Metadata{Parameters: []agents.Parameter{{Name: "pin", Private: true}}}}}}
	const kept = "secret list\nprimitive a y params port=1 pin=ref:store:a password=ref:store:b\n"
	if got := s.withoutPasswords("primitive a y params pin=1234\nresource param a set passwd x\nalert a /bin/a to https://u:x@host/\n" + kept); got != kept {
		t.Errorf("withoutPasswords() = %q, want %q", got, kept)
	}
}
