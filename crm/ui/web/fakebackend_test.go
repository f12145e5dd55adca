package web

import (
	"context"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// stageBackend is the node behind the server of a stage. What no test asks for is left to the nil interface.
type stageBackend struct {
	server.Backend
	stage *stage
	doc   *cib.Document
	local api.Local
}

func (b stageBackend) State(context.Context, bool) (*command.State, error) {
	st, _ := b.stage.now()
	return st, nil
}

func (b stageBackend) CIB(context.Context, bool) ([]byte, error) {
	return cibxml.Write(b.doc, cibxml.Options{}), nil
}

func (b stageBackend) Local() api.Local {
	st, _ := b.stage.now()
	l := b.local
	l.Applied = st.Index
	return l
}

func (b stageBackend) SignOn(api.Client, uint64) (<-chan api.Message, func()) { return nil, func() {} }

func (b stageBackend) AllDecisions(context.Context, int) ([]api.Decision, error) { return nil, nil }

func (b stageBackend) Incidents(context.Context) ([]api.Incident, error) { return nil, nil }

func (b stageBackend) Latencies(context.Context) []api.LinkState { return nil }

func (b stageBackend) Machines(context.Context, bool) ([]api.Machine, error) {
	return []api.Machine{{Node: b.local.Node, Backup: time.Unix(1000, 0)}}, nil
}

func (b stageBackend) Figures() api.Figures {
	one := func(kind string) api.Timing {
		return api.Timing{Kind: kind, Count: 1, Sum: time.Second, Buckets: []api.Bucket{{Most: time.Second, Count: 1}}}
	}
	return api.Figures{Timings: []api.Timing{one(api.TimingDecision), one(api.TimingFailover), one(api.TimingOperation)}, Queues: map[string]int{"alerts": 0}}
}

func (b stageBackend) Wait(ctx context.Context, after uint64) (*command.State, error) {
	return b.stage.wait(ctx, after)
}

func (b stageBackend) Events(ctx context.Context, after server.Cursor) ([]server.EncodedEvent, server.Cursor, error) {
	return b.stage.events(ctx, after)
}

func (b stageBackend) View(ctx context.Context, c server.Confirmation) (*command.State, error) {
	return b.State(ctx, c != server.Unconfirmed)
}
