package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// dumpTimeout is how long a member may take for the next piece of a dump: the runner waits ten seconds for one.
const dumpTimeout = 30 * time.Second

// dumpAsked asks a member for the next piece of the data of a resource that runs there.
type dumpAsked struct {
	Dump runner.Dump `cbor:"1,keyasint"`
}

// dumpAnswer is what comes of that.
type dumpAnswer struct {
	Dump  runner.Dump `cbor:"1,keyasint"`
	Data  []byte      `cbor:"2,keyasint,omitempty"`
	Error string      `cbor:"3,keyasint,omitempty"`
}

// dump returns the next piece of the data of a resource, from the node where it runs. They are encrypted there, for the readers of backups that that node knows.
func (p *peerRequests) dump(ctx context.Context, r api.DumpRequest, actor string) (api.DumpReply, error) {
	ask := runner.Dump{ID: r.ID, Resource: r.Resource, Program: r.Program, Most: r.Most, Time: r.Time, Actor: short(actor)}
	var a dumpAnswer
	if r.Node == "" || strings.EqualFold(r.Node, p.d.name) {
		a = p.dumpHere(ctx, ask)
	} else {
		s, err := p.d.loop.State(ctx, false)
		if err != nil {
			return api.DumpReply{}, err
		}
		i := slices.IndexFunc(s.Members, func(m command.Member) bool { return !m.Removed && strings.EqualFold(m.Name, r.Node) })
		if i < 0 {
			return api.DumpReply{}, &server.StateError{Message: fmt.Sprintf("no member of the cluster is called %q", r.Node), Hint: "\"crm node show\" lists them"}
		}
		ask.Actor += " on " + p.d.name
		ctx, cancel := context.WithTimeout(ctx, dumpTimeout)
		defer cancel()
		data := p.askOnce(ctx, membership.NodeID(s.Members[i].NodeID), peerRequest{Dump: &dumpAsked{ask}})
		if len(data) == 0 {
			return api.DumpReply{}, &server.StateError{Message: r.Node + " gave no answer in time", Hint: "look at \"crm cluster status\", and whether quorated there is as new as here"}
		}
		if err := cbor.Unmarshal(data, &a); err != nil {
			return api.DumpReply{}, err
		}
	}
	if a.Error != "" {
		return api.DumpReply{}, &server.StateError{Message: a.Error}
	}
	return api.DumpReply{ID: a.Dump.ID, Data: a.Data, Ended: a.Dump.Ended, Bytes: a.Dump.Bytes}, nil
}

func (p *peerRequests) dumpHere(ctx context.Context, ask runner.Dump) (a dumpAnswer) {
	var err error
	if a.Data, a.Dump, err = p.d.client.Dump(ctx, ask); err != nil {
		if errors.Is(err, runner.ErrGone) {
			err = errors.New("the daemon ends")
		}
		a.Error = err.Error()
	}
	return a
}

// dumped answers another member.
func (p *peerRequests) dumped(ctx context.Context, m *dumpAsked) []byte {
	data, err := cbor.Marshal(p.dumpHere(ctx, m.Dump))
	if err != nil {
		p.d.log.Warn("data of a resource", "resource", short(m.Dump.Resource), "error", err)
	}
	return data
}
