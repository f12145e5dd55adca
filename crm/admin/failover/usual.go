package failover

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

// UntilRecovery is the time from the loss of a node until its services begin to start elsewhere.
func UntilRecovery(st *command.State, node, leader string, now time.Time) (forecast.Span, error) {
	spans, err := lossOf(st, node, leader, now)
	if err != nil {
		return forecast.Span{}, err
	}
	t, _, _ := timing.Of(st.Document)
	out := fencingTime(st, node)
	if out.Worst > 0 {
		out.Usual += turnOf(st, node, leader)
	}
	out.Usual, out.Worst = out.Usual+t.Dead, 0
	for _, part := range spans {
		if part.what != "start" {
			out.Worst += part.time
		}
	}
	return out, nil
}

// fencingTime is how long it takes to fence a node. The usual time is that of its last fencing, or else of the last one of
// another node by the same device. A watchdog always takes its whole time.
func fencingTime(st *command.State, node string) forecast.Span {
	out := forecast.Span{Worst: fencingSpan(st, node).time}
	devices := usableDevices(st, func(string) bool { return true })
	levels, _ := fencing.Plan(fencing.Subject{Target: node, Action: fencing.Reboot}, devices, verify.FenceTopology(st.Document))
	if len(levels) == 0 || out.Worst == 0 {
		out.Usual = out.Worst
		return out
	}
	out.Unrecorded = forecast.Fencing
	own := slices.Concat(levels...)
	for i := len(st.Fencing) - 1; i >= 0; i-- {
		f := &st.Fencing[i]
		device, _, _ := strings.Cut(f.Device, ",")
		if !f.OK || f.Late || f.Op == "on" || f.Started == 0 || !slices.Contains(own, device) {
			continue
		}
		if f.Target == node || out.Unrecorded != 0 {
			out.Usual, out.Unrecorded = min(max(0, milliseconds(f.Ended-f.Started)), out.Worst), 0
		}
		if f.Target == node {
			break
		}
	}
	return out
}
