package timing

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing"
)

const (
	// LeastHeadStart is how much later than the leader the other one of two voters fences, at least; maxHeadStart at most.
	LeastHeadStart = 2 * time.Second
	maxHeadStart   = 90 * time.Second
	// FirstHeadStart is that for a device whose time is not known.
	FirstHeadStart = 8 * time.Second
	// raceMargin is by how much two nodes may differ in noticing a cut.
	raceMargin = 500 * time.Millisecond
	// A device may take a fifth longer than it did last time.
	slowerBy = 5
)

// HeadStart is how long the one of two voters that did not lead waits before it fences the other. A device does what it was told also when
// who told it has lost its power meanwhile; so a cut between two healthy nodes ends both unless the leader's fencing is over by then. How long
// that takes is known from the last one. Before the first it may be any time, since a device can answer at once and switch slowly: then a leader
// that may be using it (racing) gets FirstHeadStart. Delays that an administrator has set decide the race in their own way.
//
// Leave shared disks out of devices: a message there has its effect within a second, however long its agent waits.
func HeadStart(s *command.State, devices []fencing.Device, racing func(device string) bool) time.Duration {
	if span(s.Property("priority-fencing-delay")) > 0 {
		return LeastHeadStart
	}
	wait := LeastHeadStart
	for _, d := range devices {
		if d.Delay > 0 || len(d.Delays) > 0 || d.DelayMax > 0 {
			return LeastHeadStart
		}
		took, tried := shownTime(s, d.ID)
		if tried {
			took += took / slowerBy
		}
		// Who has lost its reservation of a disk cannot take that of the other, so devices that unfence have one winner.
		if !tried && !d.Unfences && racing(d.ID) {
			took = FirstHeadStart - raceMargin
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
