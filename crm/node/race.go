package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

const (
	// searchTime is how much earlier than timing.Limits.Hold a new process begins to stop its services: it has to find its services first.
	searchTime = 2 * time.Second
	// reunion is the time for an election when the other one is back before its fencing has ended.
	reunion = time.Second
)

// hold says how long the services of one of two voters outlast the quorum timeout.
type hold struct {
	contact membership.Instant // of the other one's last message while there was a leader
	until   membership.Instant
}

// holdServices returns until when the services run on without a leader, as things are now.
func (v *votes) holdServices(leaderHeard bool) membership.Instant {
	n, h := v.n, &v.hold
	limit := h.contact.Add(n.mem.limits.Hold)
	if h.contact == 0 {
		limit = limit.Add(-searchTime)
	}
	switch {
	case leaderHeard:
		h.until = 0
		if at := slices.Index(v.conf.Voters, n.cfg.RaftID); at >= 0 && len(v.conf.Voters) == 2 {
			h.contact = n.mem.part.said[v.conf.Voters[1-at]]
		}
	case v.settles():
		if h.until = n.now.Add(n.mem.quorum); v.order.untried {
			h.until = min(h.until, limit)
		}
	case v.decision.Reason == quorum.Survivor, v.taking, len(v.conf.Voters) != 2: // it has won, and is about to lead
	case v.majority() && n.now < limit: // the other one is heard, and may come back to the log or turn out to be stalled
		h.until = limit
	case v.majority():
		h.until = min(h.until, n.now.Add(reunion))
	default:
		h.until = min(h.until, limit)
	}
	return h.until
}

// headStart is how long the one of two voters that did not lead waits before it fences the other, which may be fencing as well (racing).
func (f *fencer) headStart(racing bool) time.Duration {
	mine := f.firstLevel(f.n.cfg.Name)
	devices := f.parsed(func(d *verify.FenceDevice) bool { return command.ByDisk(d.Agent.Type) })
	return timing.HeadStart(f.n.con.state, devices, func(id string) bool {
		return racing && slices.ContainsFunc(mine, func(m fencing.Device) bool { return m.ID == id })
	})
}

// firstLevel are the devices with which a fencing of the node begins.
func (f *fencer) firstLevel(node string) []fencing.Device {
	devices := f.parsed(nil)
	levels := f.levels(node, devices)
	return slices.DeleteFunc(devices, func(d fencing.Device) bool { return len(levels) == 0 || !slices.Contains(levels[0], d.ID) })
}

// levels are the ids of the devices that a fencing of the node tries, level by level.
func (f *fencer) levels(node string, devices []fencing.Device) [][]string {
	doc := f.n.con.state.Document
	attribute := nodeAttribute(doc, f.n.wall)
	levels, _ := fencing.Plan(fencing.Subject{Target: node, Action: fencing.Reboot,
		Attribute: func(name string) (string, bool) { return attribute(node, name) }}, devices, verify.FenceTopology(doc))
	return levels
}

// askOff asks the devices of a node whether it is off, and returns the ids of the runs; none if one of them cannot tell.
func (f *fencer) askOff(node string) (runs []string) {
	var list []agents.Request
	for _, d := range f.firstLevel(node) {
		at := slices.IndexFunc(f.devices, func(c verify.FenceDevice) bool { return c.ID == d.ID })
		if at < 0 || !d.Verifies || d.Fabric || slices.Contains(f.devices[at].Banned, f.n.cfg.Name) {
			return nil
		}
		f.asked++
		id := fmt.Sprintf("%s%x:s%d", fenceRunPrefix, uint64(f.n.cfg.Incarnation), f.asked)
		_, port := d.Knows(node)
		runs, list = append(runs, id), append(list, agents.Request{ID: id, Resource: d.ID, Agent: f.devices[at].Agent, Operation: agents.Operation(fencing.Status),
			Timeout: timing.FirstHeadStart - timing.LeastHeadStart, Params: fenceParams(&f.devices[at], &fencing.Run{Target: node, Port: port, Argument: d.Argument}), Node: f.n.cfg.Name})
	}
	f.n.out.Start = append(f.n.out.Start, list...)
	return runs
}

// toldOff ends the head start of a leader that all its devices say is off. That is no proof of anything: it is fenced as ever.
func (v *votes) toldOff(r *agents.Result) {
	o := v.order
	if o == nil || !slices.Contains(o.looks, r.ID) || r.Status != agents.StatusDone || r.RC != fencePlugOff {
		return
	}
	if o.looks = slices.DeleteFunc(o.looks, func(id string) bool { return id == r.ID }); len(o.looks) == 0 {
		o.at, o.untried = min(o.at, v.n.now), false
	}
}
