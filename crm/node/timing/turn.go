package timing

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
)

// LeastTurn is the turn of two voters whose devices cannot end both: a message on a shared disk has its effect within
// a second, and a node that has lost its reservation of a disk cannot take that of the other.
const LeastTurn = 2 * time.Second

// Lead is how long the first of two voters repeats a fencing that fails, before it leaves the other its turn. A switch
// restarts within that time.
const Lead = 20 * time.Second

// FencingTimeout is how long an operation of a fence device may take if the device has no timeout of its own.
func FencingTimeout(doc *cib.Document, now time.Time) time.Duration {
	if d := span(options.Property(doc, now, "fencing-timeout")); d > 0 {
		return d
	}
	return fencing.DefaultTimeout
}

// Turn is how long one of two voters leaves the other to fence the target: the timeouts of all devices in levels, the
// time by which the other one may be later in giving its peer up, and its Lead. Leave shared disks out of devices.
func Turn(target string, levels [][]string, devices []fencing.Device, timeout time.Duration) time.Duration {
	var acting time.Duration
	for _, id := range slices.Concat(levels...) {
		at := slices.IndexFunc(devices, func(d fencing.Device) bool { return d.ID == id })
		if at >= 0 && devices[at].Elapsed == 0 && !devices[at].Unfences {
			acting += devices[at].UntilOff(target, timeout)
		}
	}
	if acting == 0 {
		return LeastTurn
	}
	return LeastTurn + membership.Patience + Lead + acting
}
