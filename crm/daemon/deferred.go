package daemon

import (
	"context"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/transport"
)

// How often the leader tells what it defers. A change is told soon; a list that stays is repeated, for nodes that have connected since,
// and counts for as long as some repetitions take.
const (
	deferredPause  = 200 * time.Millisecond
	deferredRepeat = 3 * time.Second
	deferredCounts = 3 * deferredRepeat
)

// deferrals is what the leader of the cluster wants and does not begin yet, as each node can tell it. Several goroutines may use it.
type deferrals struct {
	send func(payload []byte) // to all members that are connected
	wake chan struct{}

	mu    sync.Mutex // guards what follows
	term  uint64     // of the leader that made the list
	list  []api.Deferral
	heard time.Time // when another node told it; zero = this node leads
}

// deferredNotice tells the other members.
type deferredNotice struct {
	Kind peer.Kind      `cbor:"1,keyasint"`
	Term uint64         `cbor:"2,keyasint"`
	List []api.Deferral `cbor:"3,keyasint,omitempty"`
}

func newDeferrals(send func([]byte)) *deferrals {
	return &deferrals{send: send, wake: make(chan struct{}, 1)}
}

// set takes the list of this node, which leads the term.
func (d *deferrals) set(term uint64, list []controller.Deferral) {
	out := make([]api.Deferral, len(list))
	for i := range list {
		out[i] = api.Deferral(list[i])
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if term == d.term && len(out)+len(d.list) == 0 {
		return
	}
	d.term, d.list, d.heard = term, out, time.Time{}
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// take takes a notice of the leader at now.
func (d *deferrals) take(n *deferredNotice, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.Term >= d.term {
		d.term, d.list, d.heard = n.Term, n.List, now
	}
}

// of is the list of the leader of the term, as far as it is known at now. Without quorum there is none: all waits for that.
func (d *deferrals) of(term uint64, quorate bool, now time.Time) []api.Deferral {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !quorate || d.term != term || !d.heard.IsZero() && now.Sub(d.heard) > deferredCounts {
		return nil
	}
	return d.list
}

// own is the notice to send; more says that it is to be repeated.
func (d *deferrals) own() (payload []byte, more bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.heard.IsZero() {
		return nil, false
	}
	for list := d.list; ; list = list[:len(list)/2] {
		payload, err := cbor.Marshal(&deferredNotice{Kind: peer.KindDeferred, Term: d.term, List: list})
		if err != nil {
			return nil, false
		}
		if len(payload) <= peer.MaxNotice || len(list) == 0 {
			return payload, len(d.list) > 0
		}
	}
}

// all sends a notice to all members that are connected. One that does not get it hears the next.
func (n *network) all(payload []byte) {
	for _, id := range n.connected() {
		if err := n.stream.Send(id, transport.ClassClient, payload); err != nil {
			n.d.log.Debug("notice to a member", "peer", int(id), "error", err)
		}
	}
}

// Run tells the other members what this node defers as the leader, until ctx ends.
func (d *deferrals) Run(ctx context.Context) {
	var repeat <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
		case <-repeat:
		}
		repeat = nil
		if payload, more := d.own(); payload != nil {
			d.send(payload)
			if more {
				repeat = time.After(deferredRepeat)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(deferredPause):
		}
	}
}
