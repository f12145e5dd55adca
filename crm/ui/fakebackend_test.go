package ui

import (
	"context"
	"slices"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// fakeBackend is the node behind the server of a test cluster. What no test asks for is left to the nil interface.
type fakeBackend struct {
	server.Backend
	cluster *cluster
}

func (b fakeBackend) State(context.Context, bool) (*command.State, error) {
	return b.cluster.now(), nil
}

func (b fakeBackend) Node() string { return "a" }

func (b fakeBackend) Local() api.Local {
	b.cluster.mu.Lock()
	defer b.cluster.mu.Unlock()
	l := b.cluster.local
	l.Applied = b.cluster.state.Index
	return l
}

func (b fakeBackend) Metadata(_ context.Context, agent string) ([]byte, error) {
	if !slices.Contains([]string{"ocf:test:Dummy", "ocf:test:booth-site", "ocf:pacemaker:remote", "ocf:heartbeat:podman", "stonith:fence_test"}, agent) {
		return nil, &server.NotFoundError{Message: "no agent " + agent}
	}
	return []byte(testAgent), nil
}

func (b fakeBackend) Agents(context.Context, string) ([]string, error) {
	return []string{"ocf:test:Dummy", "stonith:fence_test"}, nil
}

func (b fakeBackend) Figures() api.Figures { return api.Figures{} }

func (b fakeBackend) AllDecisions(context.Context, int) ([]api.Decision, error) { return nil, nil }

func (b fakeBackend) View(context.Context, server.Confirmation) (*command.State, error) {
	return b.cluster.now(), nil
}

func (b fakeBackend) Propose(ctx context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	if len(b.Local().Fencings) > 0 {
		return 0, command.Outcome{}, server.ErrNoQuorum
	}
	return b.cluster.propose(ctx, e)
}

func (b fakeBackend) CIB(context.Context, bool) ([]byte, error) {
	return cibxml.Write(status.CIB(b.cluster.now(), "a"), cibxml.Options{}), nil
}
