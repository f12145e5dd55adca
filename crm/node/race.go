package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

const (
	// followerDelay is how much later than the leader the other one of two voters fences, at least; maxHeadStart at most.
	followerDelay = 2 * time.Second
	maxHeadStart  = 15 * time.Second
	// firstHeadStart is that for a device whose time is not known. Who waits for it begins to stop its services after firstHold
	// unless it has won by then, so that a node without quorum runs nothing 15 s after the cut.
	firstHeadStart = 8 * time.Second
	firstHold      = 11 * time.Second
	// raceMargin is by how much two nodes may differ in noticing a cut.
	raceMargin = 500 * time.Millisecond
)

// headStart is how long the one of two voters that did not lead waits before it fences the other. A device does what it was told also when
// who told it has lost its power meanwhile; so a cut between two healthy nodes ends both unless the leader's fencing is over by then. How long
// that takes is known from the last one. Before the first it may be any time, since a device can answer at once and switch slowly: then a leader
// that may be fencing (racing) gets firstHeadStart. Delays that an administrator has set decide the race in their own way.
func (f *fencer) headStart(racing bool) time.Duration {
	s := f.n.con.state
	if ms, _ := cib.ParseInterval(cib.EffectiveProperty(s.Document, "priority-fencing-delay")); ms > 0 {
		return followerDelay
	}
	wait, mine := followerDelay, f.firstLevel(f.n.cfg.Name)
	// A message on the shared disk has its effect within a second, however long its agent waits.
	for _, d := range f.parsed(func(d *verify.FenceDevice) bool { return command.ByDisk(d.Agent.Type) }) {
		if d.Delay > 0 || len(d.Delays) > 0 || d.DelayMax > 0 {
			return followerDelay
		}
		took, tried := shownTime(s, d.ID)
		// Who has lost its reservation of a disk cannot take that of the other, so devices that unfence have one winner.
		if racing && !tried && !d.Unfences && slices.ContainsFunc(mine, func(m fencing.Device) bool { return m.ID == d.ID }) {
			took = firstHeadStart - raceMargin
		}
		if d.Elapsed == 0 {
			wait = max(wait, took+raceMargin)
		}
	}
	return min(wait, maxHeadStart)
}

// shownTime is how long a device has taken to switch a node off, or to be asked twice where it has not done so yet.
func shownTime(s *command.State, device string) (took time.Duration, tried bool) {
	for _, r := range slices.Backward(s.Fencing) {
		if r.OK && !r.Late && r.Started > 0 && fencing.Action(r.Op).Confirms() && slices.Contains(strings.Split(r.Device, ","), device) {
			return time.Duration(r.Ended-r.Started) * time.Millisecond, true
		}
	}
	for i := range s.Document.Status.Nodes {
		for _, h := range s.Document.Status.Nodes[i].History {
			for j := range h.Operations {
				if op := &h.Operations[j]; h.ID == device && op.RC == 0 {
					took = max(took, 2*time.Duration(op.ExecTime)*time.Millisecond)
				}
			}
		}
	}
	return took, false
}

// firstLevel are the devices with which a fencing of the node begins.
func (f *fencer) firstLevel(node string) []fencing.Device {
	doc, devices := f.n.con.state.Document, f.parsed(nil)
	attribute := nodeAttribute(doc, f.n.wall)
	levels, _ := fencing.Plan(fencing.Subject{Target: node, Action: fencing.Reboot,
		Attribute: func(name string) (string, bool) { return attribute(node, name) }}, devices, verify.FenceTopology(doc))
	return slices.DeleteFunc(devices, func(d fencing.Device) bool { return len(levels) == 0 || !slices.Contains(levels[0], d.ID) })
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
			Timeout: firstHeadStart - followerDelay, Params: fenceParams(&f.devices[at], &fencing.Run{Target: node, Port: port, Argument: d.Argument}), Node: f.n.cfg.Name})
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
		o.at, o.holds = min(o.at, v.n.now), 0
	}
}
