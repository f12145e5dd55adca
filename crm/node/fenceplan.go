package node

import (
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

// levels are the ids of the devices that a fencing of the node tries, level by level.
func (f *fencer) levels(node string, devices []fencing.Device) [][]string {
	doc := f.n.FencingState().Document
	attribute := nodeAttribute(doc, f.n.wall)
	levels, _ := fencing.Plan(fencing.Subject{Target: node, Action: fencing.Reboot,
		Attribute: func(name string) (string, bool) { return attribute(node, name) }}, devices, verify.FenceTopology(doc))
	return levels
}

// timeout counts for the operations of devices that have none of their own.
func (f *fencer) timeout() time.Duration {
	return timing.FencingTimeout(f.n.con.state.Document, f.n.wall)
}

// unusable reports whether this node must not fence by a device.
func (f *fencer) unusable(d *verify.FenceDevice) bool {
	c := f.n.correction
	return slices.Contains(d.Banned, f.n.cfg.Name) || c != nil && c.peerKeeps && !f.endsMachine(d)
}

// deviceByID finds a device that a level names.
func deviceByID(devices []fencing.Device, id string) *fencing.Device {
	return &devices[slices.IndexFunc(devices, func(d fencing.Device) bool { return d.ID == id })]
}

// baseDelay is how long the configuration delays a fencing of the node at least. The agents of the field have a
// parameter of their own for that, in seconds.
func (f *fencer) baseDelay(node string) (delay time.Duration) {
	devices := f.parsed(nil)
	levels := f.levels(node, devices)
	if len(levels) == 0 || len(levels[0]) == 0 {
		return 0
	}
	for i := range f.devices {
		if seconds, err := strconv.ParseUint(f.devices[i].Params["delay"], 10, 16); err == nil && f.devices[i].ID == levels[0][0] {
			delay = time.Duration(seconds) * time.Second
		}
	}
	return delay + deviceByID(devices, levels[0][0]).BaseDelay(node)
}

// turn is the longest time that this node or the other one may take to switch its peer off. Both come to the same.
func (f *fencer) turn(other string) (longest time.Duration) {
	f.refresh(f.n.FencingState())
	all := f.parsed(nil)
	switches := f.parsed(func(d *verify.FenceDevice) bool { return command.ByDisk(d.Agent.Type) })
	for _, target := range []string{f.n.cfg.Name, other} {
		longest = max(longest, timing.Turn(target, f.levels(target, all), switches, f.timeout()))
	}
	return longest
}
