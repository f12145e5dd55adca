package runner

import (
	"context"
	"errors"
	"net"
	"testing"
)

// A runner that has not said hello yet is not taken for one of an earlier release: the question waits.
func TestClient_QuestionBeforeHello(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := NewClient(near, ClientConfig{}).HashOf(ctx, 1); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want it to wait until its context ends", err)
	}
}
