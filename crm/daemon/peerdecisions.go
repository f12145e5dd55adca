package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/server"
)

// decisions lists what this node and all members that can be reached decided, newest first, at most most of them.
func (p *peerRequests) decisions(ctx context.Context, most int) []api.Decision {
	if most <= 0 || most > maxDecisions {
		most = maxDecisions
	}
	out := p.d.decisions.newest(most)
	for _, data := range p.askAll(ctx, peerRequest{Most: most}) {
		var list []api.Decision
		if err := peer.Unpack(data, &list); err != nil {
			p.d.log.Warn("decisions of a member", "error", err)
			continue
		}
		out = append(out, list...)
	}
	slices.SortStableFunc(out, func(a, b api.Decision) int { return byTime(b, a) })
	return out[:min(len(out), most)]
}

// input reads what a decision was made from, here or where it was made.
func (p *peerRequests) input(ctx context.Context, id string) (*api.DecisionInput, error) {
	in, err := p.d.decisions.input(id)
	var missing *server.NotFoundError
	if !errors.As(err, &missing) {
		return in, err
	}
	answers := p.askAll(ctx, peerRequest{ID: id})
	if len(answers) == 0 {
		return nil, err
	}
	in = new(api.DecisionInput)
	if err := peer.Unpack(answers[0], in); err != nil {
		return nil, fmt.Errorf("decision %s of another member: %w", id, err)
	}
	return in, nil
}
