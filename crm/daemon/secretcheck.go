package daemon

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/daemon/peer"
)

// checksAtOnce leaves half of the runner's places for questions to fencing and changes.
const checksAtOnce = 4

// secretsHere tries each reference of the configuration on this node. Nobody can have it try any other.
func (p *peerRequests) secretsHere(ctx context.Context) []api.SecretCheck {
	ctx, cancel := context.WithTimeout(ctx, slowTimeout-requestTimeout)
	defer cancel()
	s, err := p.d.loop.State(ctx, true)
	if err != nil {
		return nil
	}
	refs := cib.SecretReferences(&s.Document.Config)
	out := make([]api.SecretCheck, len(refs))
	var group sync.WaitGroup
	for first := range checksAtOnce {
		group.Go(func() {
			for i := first; i < len(refs); i += checksAtOnce {
				req := agents.Request{Params: map[string]string{"": refs[i]}}
				attachSecrets(&req, s, p.d.name)
				out[i] = api.SecretCheck{Reference: refs[i], Node: p.d.name}
				if ctx.Err() != nil {
					out[i].Error = "not tried: the others took all the time"
				} else if err := p.d.client.Resolvable(ctx, refs[i], req.Sealed); err != nil {
					out[i].Error = err.Error()
				}
			}
		})
	}
	group.Wait()
	return out
}

// secrets is secretsHere for all members that answer.
func (p *peerRequests) secrets(ctx context.Context) ([]api.SecretCheck, error) {
	here := make(chan []api.SecretCheck, 1)
	go func() { here <- p.secretsHere(ctx) }()
	answers := p.askAll(ctx, peerRequest{Secrets: true})
	out := append([]api.SecretCheck{}, <-here...)
	for _, data := range answers {
		var list []api.SecretCheck
		if err := peer.Unpack(data, &list); err != nil {
			return nil, err
		}
		out = append(out, list...)
	}
	slices.SortFunc(out, func(a, b api.SecretCheck) int {
		return cmp.Or(cmp.Compare(a.Reference, b.Reference), cmp.Compare(a.Node, b.Node))
	})
	return out, nil
}
