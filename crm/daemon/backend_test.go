package daemon

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/server"
	"github.com/quorate/quorate/crm/store/command"
)

func TestForwarding(t *testing.T) {
	t.Parallel()
	instance := &server.Backend{
		Wait: func(_ context.Context, after uint64) (*command.State, error) {
			return &command.State{Index: after + 1}, nil
		},
		Local: func() api.Local { return api.Local{Version: "instance"} },
	}
	absent := errors.New("in no cluster")
	b := forwarding(func() (*server.Backend, error) { return instance, absent }, server.Backend{Local: func() api.Local { return api.Local{Version: "own"} }})
	if s, err := b.Wait(t.Context(), 4); s != nil || !errors.Is(err, absent) || b.Latencies(t.Context()) != nil {
		t.Errorf("Wait() without an instance = %v, %v, want %v", s, err, absent)
	}
	absent = nil
	if s, err := b.Wait(t.Context(), 4); err != nil || s.Index != 5 {
		t.Errorf("Wait() = %v, %v, want the instance's state 5", s, err)
	}
	if got := b.Local().Version; got != "own" {
		t.Errorf("Local() is that of %q, want own", got)
	}
}
