package daemon

import (
	"context"
	"os"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// backend is what the API server asks. The server lives as long as the process, and an instance only while the node is
// in a cluster, so each request looks for the instance anew.
type backend struct{ p *process }

var _ server.Backend = backend{}

// member returns the instance, or why this node is in no cluster.
func (b backend) member() (*instance, error) {
	if d := b.p.current(); d != nil {
		return d, nil
	}
	return nil, b.p.paths.notMember()
}

func (b backend) State(ctx context.Context, linear bool) (*command.State, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.loop.State(ctx, linear)
}

func (b backend) View(ctx context.Context, c server.Confirmation) (*command.State, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.loop.View(ctx, c)
}

func (b backend) Wait(ctx context.Context, after uint64) (*command.State, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.loop.Wait(ctx, after)
}

func (b backend) Propose(ctx context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	d, err := b.member()
	if err != nil {
		return 0, command.Outcome{}, err
	}
	return d.propose(ctx, e)
}

func (b backend) CIB(ctx context.Context, linear bool) ([]byte, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	s, err := d.loop.readState(ctx, linear)
	if err != nil {
		return nil, err
	}
	return cibxml.Write(status.CIB(s, d.leaderName(s)), cibxml.Options{}), nil
}

func (b backend) Local() api.Local {
	if d := b.p.current(); d != nil {
		return d.local()
	}
	out := api.Local{Version: version.Version, Started: b.p.started.UTC()}
	if r := b.p.currentRemote(); r != nil {
		id := r.identity()
		out.Node, out.Cluster, out.Role, out.Waits = id.Node, id.Cluster, "remote", errNoRelay.Message+"; "+errNoRelay.Hint
	} else if r, err := b.p.paths.removal(); r != nil && err == nil {
		e := r.problem()
		out.Waits = e.Message + "; " + e.Hint
	}
	return out
}

func (b backend) Node() string {
	if d := b.p.current(); d != nil {
		return d.name
	}
	return ""
}

func (b backend) Init(ctx context.Context, r api.InitRequest) error {
	return b.p.found(ctx, "cluster-made", map[string]any{"name": r.Node, "cluster": r.Cluster}, func() error {
		own, err := b.p.opener(ctx)
		if err != nil {
			return err
		}
		return initCluster(ctx, b.p.paths, r, own, time.Now())
	})
}

func (b backend) Join(ctx context.Context, r api.JoinRequest) error {
	return b.p.found(ctx, "cluster-joined", map[string]any{"name": r.Node}, func() error {
		if r.Remote {
			return b.p.joinAsRemote(ctx, r)
		}
		return joinCluster(ctx, b.p.paths, r)
	})
}

func (b backend) Stop(ctx context.Context, actor string, all bool) (api.StopReply, error) {
	if r := b.p.currentRemote(); r != nil {
		return r.stopInOrder(ctx, all)
	}
	d := b.p.current()
	if d == nil {
		return api.StopReply{}, syscall.Kill(os.Getpid(), syscall.SIGTERM) // there is nothing to leave
	}
	return d.stopInOrder(ctx, actor, all)
}

func (b backend) Token(ctx context.Context, r api.TokenRequest, actor string) (api.TokenReply, error) {
	d, err := b.member()
	if err != nil {
		return api.TokenReply{}, err
	}
	return d.issueToken(ctx, r, actor)
}

func (b backend) Recover(ctx context.Context, r api.RecoverRequest, actor string) (api.RecoverReply, error) {
	d, err := b.member()
	if err != nil {
		return api.RecoverReply{}, err
	}
	return d.recover(ctx, r, actor)
}

func (b backend) Run(ctx context.Context, r api.RunRequest, actor string) (api.RunReply, error) {
	d, err := b.member()
	if err != nil {
		return api.RunReply{}, err
	}
	return d.manualOps.run(ctx, r, actor)
}

func (b backend) Dump(ctx context.Context, r api.DumpRequest, actor string) (api.DumpReply, error) {
	d, err := b.member()
	if err != nil {
		return api.DumpReply{}, err
	}
	return d.requests.dump(ctx, r, actor)
}

func (b backend) Drill(ctx context.Context, r api.DrillRequest, actor string) (api.DrillReply, error) {
	d, err := b.member()
	if err != nil {
		return api.DrillReply{}, err
	}
	return d.requests.drill(ctx, r, actor)
}

func (b backend) Alert(ctx context.Context, r api.AlertRequest) (api.AlertReply, error) {
	d, err := b.member()
	if err != nil {
		return api.AlertReply{}, err
	}
	s, err := d.loop.State(ctx, false)
	if err != nil {
		return api.AlertReply{}, err
	}
	return d.alerts.test(ctx, s, r.ID)
}

func (b backend) Figures() api.Figures {
	d := b.p.current()
	if d == nil {
		return api.Figures{}
	}
	queues := map[string]int{"alerts": d.alerts.late(), "decisions": d.decisions.late(), "inputs": len(d.loop.in)}
	return api.Figures{Timings: d.timings.list(), Queues: queues}
}

func (b backend) Metadata(ctx context.Context, agent string) ([]byte, error) {
	return directory{b.p.client}.metadata(ctx, agent)
}

func (b backend) Agents(ctx context.Context, class string) ([]string, error) {
	return directory{b.p.client}.list(ctx, class)
}

func (b backend) Records(ctx context.Context, from uint64) ([]byte, error) {
	return b.p.client.Lines(ctx, from)
}

func (b backend) Decisions(_ context.Context, most int) ([]api.Decision, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.decisions.newest(most), nil
}

func (b backend) AllDecisions(ctx context.Context, most int) ([]api.Decision, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.requests.decisions(ctx, most), nil
}

func (b backend) Input(ctx context.Context, id string) (*api.DecisionInput, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.requests.input(ctx, id)
}

func (b backend) Secrets(ctx context.Context) ([]api.SecretCheck, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.requests.secrets(ctx)
}

func (b backend) Machines(ctx context.Context, files bool) ([]api.Machine, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.requests.machines(ctx, files), nil
}

func (b backend) Builds(ctx context.Context) ([]api.Build, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.requests.builds(ctx)
}

func (b backend) Audits(ctx context.Context, q audit.Query) ([]audit.Answer, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.requests.audits(ctx, q)
}

func (b backend) Latencies(ctx context.Context) []api.LinkState {
	if d := b.p.current(); d != nil {
		return d.requests.latencies(ctx)
	}
	return nil
}

func (b backend) Events(ctx context.Context, after server.Cursor) ([]server.EncodedEvent, server.Cursor, error) {
	d, err := b.member()
	if err != nil {
		return nil, after, err
	}
	return d.events.next(ctx, after)
}

func (b backend) Clients() []api.Client {
	if d := b.p.current(); d != nil {
		return d.bus.Clients()
	}
	return []api.Client{}
}

func (b backend) SignOn(c api.Client, index uint64) (<-chan api.Message, func()) {
	if d := b.p.current(); d != nil {
		return d.bus.SignOn(c, index)
	}
	return nil, func() {}
}

func (b backend) Send(ctx context.Context, o *api.Send, user string, propose func(*command.Message) (uint64, error)) (*api.Delivery, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.bus.Send(ctx, o, user, propose)
}

func (b backend) Trace(ctx context.Context, actor string) (<-chan api.Traced, func(), error) {
	d, err := b.member()
	if err != nil {
		return nil, nil, err
	}
	return d.traces(ctx, actor)
}

func (b backend) Certify(r api.CertificateRequest) (string, command.Access, error) {
	d, err := b.member()
	if err != nil {
		return "", command.Access{}, err
	}
	return d.certify(r)
}
