package daemon

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/server"
)

// fewAgents is a machine with one OCF agent, one fence agent that is broken, and no systemd.
type fewAgents struct{}

func (fewAgents) List(_ context.Context, class string) ([]agents.Ref, error) {
	switch class {
	case agents.ClassOCF:
		return []agents.Ref{{Class: class, Provider: "test", Type: "Dummy"}}, nil
	case agents.ClassFence:
		return []agents.Ref{{Class: class, Type: "fence_broken"}}, nil
	case agents.ClassSystemd:
		return nil, errors.New("no systemd")
	}
	return nil, nil
}

func (fewAgents) Metadata(_ context.Context, ref agents.Ref) ([]byte, error) {
	if ref.Type == "Dummy" {
		return []byte("<resource-agent/>"), nil
	}
	return nil, errors.New("ended with 1")
}

func TestDirectory(t *testing.T) {
	t.Parallel()
	d := directory{fewAgents{}}
	for class, want := range map[string]string{"": "ocf:test:Dummy stonith:fence_broken", "ocf": "ocf:test:Dummy", "lsb": ""} {
		if got, err := d.list(t.Context(), class); err != nil || strings.Join(got, " ") != want || got == nil {
			t.Errorf("list(%q) = %v, %v, want %s", class, got, err, want)
		}
	}
	if _, err := d.list(t.Context(), agents.ClassSystemd); err == nil {
		t.Error("a class that cannot be asked is listed as empty")
	}
	if text, err := d.metadata(t.Context(), "ocf:test:Dummy"); err != nil || len(text) == 0 {
		t.Errorf("metadata: %q, %v", text, err)
	}
	var missing *server.NotFoundError
	if _, err := d.metadata(t.Context(), "ocf:test:Dumy"); !errors.As(err, &missing) {
		t.Errorf("metadata of an agent that is not there: %v", err)
	}
	if _, err := d.metadata(t.Context(), "stonith:fence_broken"); err == nil || errors.As(err, &missing) {
		t.Errorf("metadata of an agent that fails: %v", err)
	}
}
