package shell

import (
	"context"
	"testing"

	"github.com/quorate/quorate/crm/admin"
)

func TestWithoutPasswords(t *testing.T) {
	t.Parallel()
	s := &Shell{agents: &admin.Agents{Text: func(context.Context, string) ([]byte, error) {
		return []byte(`<resource-agent name="y"><parameters><parameter name="pin" private="1"/></parameters></resource-agent>`), nil
	}}}
	if _, err := s.metadata(t.Context(), "ocf:x:y"); err != nil {
		t.Fatal(err)
	}
	const kept = "secret list\nprimitive a y params port=1 pin=ref:store:a password=ref:store:b\n"
	if got := s.withoutPasswords("primitive a y params pin=1234\nresource param a set passwd x\nalert a /bin/a to https://u:x@host/\n" + kept); got != kept {
		t.Errorf("withoutPasswords() = %q, want %q", got, kept)
	}
}
