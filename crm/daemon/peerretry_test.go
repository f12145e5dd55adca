package daemon

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/daemon/peer/peertest"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/stream"
)

// A request for audit logs may take a minute. Nobody waits so long for an answer that cannot come any more.
func TestPeerRequests_BadConnection(t *testing.T) {
	t.Parallel()
	const never = time.Hour
	for name, tc := range map[string]struct {
		deaf, mute, unconnected time.Duration // until when questions are lost, answers are lost, and sending fails
		lost, work              time.Duration // when the member is lost, and what an answer takes
		answers, prepared       int
		within                  time.Duration
	}{
		"the question is lost": {deaf: time.Millisecond, lost: never, answers: 1, prepared: 1, within: time.Second},
		"the answer is lost":   {mute: time.Millisecond, lost: never, answers: 1, prepared: 2, within: time.Second},
		"it connects late":     {unconnected: time.Second, lost: never, answers: 1, prepared: 1, within: 2 * time.Second},
		"it does not connect":  {unconnected: never, lost: never, within: 2 * time.Second},
		"the member is lost":   {deaf: never, lost: 1500 * time.Millisecond, within: 2 * time.Second},
		"a long log":           {work: 40 * time.Second, lost: never, answers: 1, prepared: 1, within: 40 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var a, b *peerRequests
				began := time.Now()
				member := func(self membership.NodeID, other **peerRequests, drops time.Duration) *peerRequests {
					return newPeerRequests(&instance{log: hclog.NewNullLogger()}, peertest.New(func(_ membership.NodeID, data []byte) error {
						if time.Since(began) < tc.unconnected {
							return stream.ErrNotConnected
						}
						if time.Since(began) >= drops {
							(*other).peers.Receive(t.Context(), self, data)
						}
						return nil
					}))
				}
				a, b = member(1, &b, tc.deaf), member(2, &a, tc.mute)
				a.online = func(context.Context) []membership.NodeID {
					if time.Since(began) >= tc.lost {
						return nil
					}
					return []membership.NodeID{2}
				}
				var prepared atomic.Int32
				b.prepare = func(context.Context, membership.NodeID, *peerRequest) []byte {
					prepared.Add(1)
					time.Sleep(tc.work)
					return []byte("whole")
				}
				got := a.askAll(t.Context(), peerRequest{Audit: []byte("{}")})
				if took := time.Since(began); len(got) != tc.answers || int(prepared.Load()) != tc.prepared || took > tc.within {
					t.Errorf("%d answers of %d prepared after %v, want %d of %d within %v", len(got), prepared.Load(), took, tc.answers, tc.prepared, tc.within)
				}
			})
		})
	}
}
