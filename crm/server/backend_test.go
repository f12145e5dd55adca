package server

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

// fakeBackend is the node behind the server of a fixture. A test may replace the functions in it; what no test asks
// for is left to the nil interface.
type fakeBackend struct {
	Backend
	f *fixture

	onState  func(ctx context.Context, linear bool) (*command.State, error)
	onWait   func(ctx context.Context, after uint64) (*command.State, error)
	onLocal  func() api.Local
	onNode   func() string
	onEvents func(ctx context.Context, after Cursor) ([]EncodedEvent, Cursor, error)
	onSignOn func(c api.Client, index uint64) (<-chan api.Message, func())
	onSend   func(ctx context.Context, o *api.Send, user string, propose func(*command.Message) (uint64, error)) (*api.Delivery, error)
}

func newFakeBackend(f *fixture) *fakeBackend {
	return &fakeBackend{
		f:       f,
		onState: func(context.Context, bool) (*command.State, error) { return f.state, nil },
		onWait:  func(context.Context, uint64) (*command.State, error) { return f.state, nil },
		onLocal: func() api.Local { return api.Local{} },
		onEvents: func(context.Context, Cursor) ([]EncodedEvent, Cursor, error) {
			return nil, Cursor{}, fmt.Errorf("the test ends the stream")
		},
		onSignOn: func(api.Client, uint64) (<-chan api.Message, func()) { return nil, func() {} },
	}
}

func (b *fakeBackend) State(ctx context.Context, linear bool) (*command.State, error) {
	return b.onState(ctx, linear)
}

func (b *fakeBackend) Wait(ctx context.Context, after uint64) (*command.State, error) {
	return b.onWait(ctx, after)
}

func (b *fakeBackend) Local() api.Local {
	return b.onLocal()
}

func (b *fakeBackend) Node() string {
	return b.onNode()
}

func (b *fakeBackend) Events(ctx context.Context, after Cursor) ([]EncodedEvent, Cursor, error) {
	return b.onEvents(ctx, after)
}

func (b *fakeBackend) SignOn(c api.Client, index uint64) (<-chan api.Message, func()) {
	return b.onSignOn(c, index)
}

func (b *fakeBackend) Send(ctx context.Context, o *api.Send, user string, propose func(*command.Message) (uint64, error)) (*api.Delivery, error) {
	return b.onSend(ctx, o, user, propose)
}

func (b *fakeBackend) CIB(context.Context, bool) ([]byte, error) {
	return cibxml.Write(b.f.state.Document, cibxml.Options{}), nil
}

func (b *fakeBackend) Propose(_ context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	index, out := b.f.apply(e)
	return index, out, nil
}

func (b *fakeBackend) Token(context.Context, api.TokenRequest, string) (api.TokenReply, error) {
	return api.TokenReply{}, nil
}

func (b *fakeBackend) Stop(context.Context, string, bool) (api.StopReply, error) {
	return api.StopReply{}, nil
}

func (b *fakeBackend) Recover(context.Context, api.RecoverRequest, string) (api.RecoverReply, error) {
	return api.RecoverReply{}, nil
}

func (b *fakeBackend) Run(context.Context, api.RunRequest, string) (api.RunReply, error) {
	return api.RunReply{}, nil
}

func (b *fakeBackend) Alert(context.Context, api.AlertRequest) (api.AlertReply, error) {
	return api.AlertReply{}, nil
}

func (b *fakeBackend) Init(context.Context, api.InitRequest) error { return nil }

func (b *fakeBackend) Join(context.Context, api.JoinRequest) error { return nil }

func (b *fakeBackend) Metadata(_ context.Context, agent string) ([]byte, error) {
	if agent != "ocf:heartbeat:Dummy" {
		return nil, nil
	}
	return []byte(`<resource-agent name="Dummy"><parameters><parameter name="state"/></parameters></resource-agent>`), nil
}

func (b *fakeBackend) Agents(context.Context, string) ([]string, error) { return nil, nil }

func (b *fakeBackend) Decisions(context.Context, int) ([]api.Decision, error) { return nil, nil }

func (b *fakeBackend) Incidents(context.Context) ([]api.Incident, error) { return nil, nil }

func (b *fakeBackend) Figures() api.Figures { return api.Figures{} }

func (b *fakeBackend) Audits(context.Context, audit.Query) ([]audit.Answer, error) { return nil, nil }

func (b *fakeBackend) Dump(context.Context, api.DumpRequest, string) (api.DumpReply, error) {
	return api.DumpReply{}, nil
}

func (b *fakeBackend) Secrets(context.Context) ([]api.SecretCheck, error) { return nil, nil }

func (b *fakeBackend) Machines(_ context.Context, files bool) ([]api.Machine, error) {
	if files {
		return []api.Machine{{Unread: []string{"MARK-settings"}}}, nil
	}
	return nil, nil
}

func (b *fakeBackend) Builds(context.Context) ([]api.Build, error) { return nil, nil }

func (b *fakeBackend) Drill(context.Context, api.DrillRequest, string) (api.DrillReply, error) {
	return api.DrillReply{}, nil
}

func (b *fakeBackend) Clients() []api.Client { return nil }

func (b *fakeBackend) Input(context.Context, string) (*api.DecisionInput, error) {
	return &api.DecisionInput{Document: cibxml.Write(b.f.state.Document, cibxml.Options{})}, nil
}

func (b *fakeBackend) Trace(context.Context, string) (<-chan api.Traced, func(), error) {
	ended := make(chan api.Traced)
	close(ended)
	return ended, func() {}, nil
}

func (b *fakeBackend) Records(context.Context, uint64) ([]byte, error) { return nil, nil }

func (b *fakeBackend) Latencies(context.Context) []api.LinkState {
	return []api.LinkState{{From: "n1", To: "n2", Link: "lan", Loss: 0.2, State: "degraded"}}
}

func (b *fakeBackend) Certify(r api.CertificateRequest) (string, command.Access, error) {
	return "pem", command.Access{ID: "id-of-" + r.Name, Name: r.Name, Key: []byte("key"), Expires: 1 << 33}, nil
}

func (b *fakeBackend) View(ctx context.Context, c Confirmation) (*command.State, error) {
	return b.State(ctx, c != Unconfirmed)
}

func (b *fakeBackend) TestTieBreaker(context.Context, *tiebreak.Settings) ([]string, error) {
	return []string{"n1"}, nil
}
