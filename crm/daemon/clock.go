package daemon

import (
	"context"
	"time"

	"github.com/quorate/quorate/crm/daemon/authority"
	"github.com/quorate/quorate/membership"
)

// watchClock has the clocks compared again as soon as this node's is set, until ctx ends. Warnings about clocks and
// certificates then begin and end with their cause.
func (d *instance) watchClock(ctx context.Context) {
	tick := time.NewTicker(authority.ClockAlarm)
	defer tick.Stop()
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := time.Now()
		// Round(0) drops the monotonic reading.
		if step := now.Round(0).Sub(last.Round(0)) - now.Sub(last); step.Abs() >= authority.ClockAlarm/2 {
			d.authority.ClockSet(step)
			d.wakeRounds()
		}
		last = now
	}
}

// certificateAlarms returns what the handshake has found wrong with the times of a peer's certificates. That ends when the two
// clocks agree: the peer then renews its certificates, or warns of them itself. The caller holds mu.
func (n *network) certificateAlarms(peer membership.NodeID, clockAhead *time.Duration) []string {
	if clockAhead != nil && clockAhead.Abs() < authority.ClockAlarm {
		delete(n.alarms, peer)
	}
	return n.alarms[peer]
}
