package shell

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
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

func (b fakeBackend) State(ctx context.Context, linear bool) (*command.State, error) {
	if linear && b.cluster.cutOff != nil {
		b.cluster.cutOff()
		<-ctx.Done()
		return nil, server.ErrNoQuorum
	}
	return b.cluster.now(), nil
}

func (b fakeBackend) Wait(context.Context, uint64) (*command.State, error) {
	return b.cluster.now(), nil
}

func (b fakeBackend) CIB(context.Context, bool) ([]byte, error) {
	return cibxml.Write(status.CIB(b.cluster.now(), "n1"), cibxml.Options{}), nil
}

func (b fakeBackend) Propose(_ context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	index, out := b.cluster.propose(e)
	return index, out, nil
}

func (b fakeBackend) Local() api.Local {
	b.cluster.mu.Lock()
	defer b.cluster.mu.Unlock()
	if b.cluster.asked++; b.cluster.asked == b.cluster.quorum {
		b.cluster.local.Quorate, b.cluster.local.Leader = true, "n1"
	}
	return b.cluster.local
}

func (b fakeBackend) Node() string { return "n1" }

func (b fakeBackend) Join(context.Context, api.JoinRequest) error {
	b.cluster.mu.Lock()
	defer b.cluster.mu.Unlock()
	b.cluster.local.Quorate, b.cluster.local.Leader, b.cluster.quorum = false, "", b.cluster.asked+2
	return nil
}

func (b fakeBackend) Token(_ context.Context, r api.TokenRequest, _ string) (api.TokenReply, error) {
	return api.TokenReply{Token: "TOKEN-" + r.Node}, nil
}

func (b fakeBackend) Stop(_ context.Context, _ string, all bool) (api.StopReply, error) {
	b.cluster.mu.Lock()
	defer b.cluster.mu.Unlock()
	b.cluster.stopped, b.cluster.stoppedAll = true, all
	return b.cluster.stopReply, nil
}

func (b fakeBackend) Run(_ context.Context, r api.RunRequest, _ string) (api.RunReply, error) {
	return b.cluster.run(r)
}

func (b fakeBackend) Dump(_ context.Context, r api.DumpRequest, _ string) (api.DumpReply, error) {
	return b.cluster.dump(r)
}

func (b fakeBackend) Drill(_ context.Context, r api.DrillRequest, _ string) (api.DrillReply, error) {
	return b.cluster.drill(r)
}

func (b fakeBackend) Machines(context.Context, bool) ([]api.Machine, error) {
	return b.cluster.machines, nil
}

func (b fakeBackend) Builds(context.Context) ([]api.Build, error) {
	return []api.Build{{Node: "n1", Modules: []string{"example.com/m@v1.2.0"}}}, nil
}

func (b fakeBackend) Secrets(context.Context) ([]api.SecretCheck, error) {
	return []api.SecretCheck{{Reference: "ref:consul:db", Node: "n1"}, {Reference: "ref:consul:gone", Node: "n1", Error: "no such secret"}}, nil
}

func (b fakeBackend) Audits(_ context.Context, q audit.Query) ([]audit.Answer, error) {
	if b.cluster.audits == nil {
		return nil, nil
	}
	return b.cluster.audits(q)
}

func (b fakeBackend) Metadata(_ context.Context, agent string) ([]byte, error) {
	if agent == "ocf:test:Safe" {
		return []byte(`<resource-agent name="Safe"><parameters><parameter name="pin" private="1"/><parameter name="port"/></parameters></resource-agent>`), nil
	}
	return nil, fmt.Errorf("no such agent here")
}

func (b fakeBackend) Agents(context.Context, string) ([]string, error) {
	return []string{"ocf:test:Dummy"}, nil
}

func (b fakeBackend) AllDecisions(_ context.Context, most int) ([]api.Decision, error) {
	if most == 1 {
		return pastDecisions[:1], nil
	}
	return pastDecisions, nil
}

func (b fakeBackend) Certify(r api.CertificateRequest) (string, command.Access, error) {
	return "PEM of " + r.Name + "\n", command.Access{ID: "4f" + r.Name, Name: r.Name, Key: []byte("key"), Expires: 1 << 33}, nil
}

func (b fakeBackend) Trace(context.Context, string) (<-chan api.Traced, func(), error) {
	messages := make(chan api.Traced, 1)
	messages <- api.Traced{From: "n2", Kind: "heartbeat", Size: 90, Text: "number 7"}
	close(messages)
	return messages, func() {}, nil
}

func (b fakeBackend) SignOn(api.Client, uint64) (<-chan api.Message, func()) { return nil, func() {} }

func (b fakeBackend) Clients() []api.Client { return nil }

func (b fakeBackend) Events(ctx context.Context, after server.Cursor) ([]server.EncodedEvent, server.Cursor, error) {
	if after.Index >= 8 {
		<-ctx.Done()
		return nil, after, ctx.Err()
	}
	return append(server.EncodeEvents([]api.Event{{Index: 7, Kind: api.EventNode, Node: "n1", Text: "first"}}), server.EncodeEvents([]api.Event{{Index: 8, Kind: api.EventConfig, Text: "second"},
		{Index: 8, Kind: api.EventNode, Node: "n2", Text: "third"}})...), server.Cursor{Index: 8}, nil
}

func (b fakeBackend) Input(_ context.Context, id string) (*api.DecisionInput, error) {
	for _, d := range pastDecisions {
		if d.ID == id && d.Kept {
			return &api.DecisionInput{Decision: d, Document: []byte(pastDocument)}, nil
		}
	}
	return nil, &server.NotFoundError{Message: "no decision " + id}
}

func (b fakeBackend) View(ctx context.Context, c server.Confirmation) (*command.State, error) {
	return b.State(ctx, c != server.Unconfirmed)
}

func (fakeBackend) Incidents(context.Context) ([]api.Incident, error) {
	return []api.Incident{{ID: 7, Observer: "n1", Began: time.Unix(1<<30, 0), Nodes: []api.IncidentNode{{Name: "n2", Fenced: true}}}}, nil
}
