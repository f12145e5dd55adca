package daemon

import (
	"context"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/peer"
)

// ownLatencies says how long packets take on the links of this node.
func (p *peerRequests) ownLatencies() (out []api.LinkState) {
	peers := make(chan []api.Peer, 1)
	if !p.d.loop.post(func() { list, _ := p.d.loop.n.Peers(); peers <- list }) {
		return nil
	}
	select {
	case list := <-peers:
		for _, x := range list {
			for _, l := range x.Links {
				if l.Latency > 0 {
					out = append(out, api.LinkState{From: p.d.name, To: x.Node, Link: l.Link, Latency: l.Latency, Loss: l.Loss, State: l.State})
				}
			}
		}
	case <-p.d.loop.quit:
	}
	return out
}

// latencies is ownLatencies for all members that answer in time.
func (p *peerRequests) latencies(ctx context.Context) []api.LinkState {
	out := p.ownLatencies()
	for _, data := range p.askAll(ctx, peerRequest{Links: true}) {
		var list []api.LinkState
		if peer.Unpack(data, &list) == nil {
			out = append(out, list...)
		}
	}
	return out
}
