package node

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
)

const (
	// followerDelay is how much later than the leader the other one of two voters fences, at least; maxHeadStart at most.
	followerDelay = 2 * time.Second
	maxHeadStart  = 15 * time.Second
	// raceMargin is by how much two nodes may differ in noticing a cut.
	raceMargin = 500 * time.Millisecond
)

// headStart is how long the one of two voters that did not lead waits before it fences the other. A device does what it was told also when
// who told it has lost its power meanwhile; so a cut between two healthy nodes ends both unless the leader's fencing is over by then. How long
// that takes is known from the last one, and from the devices' monitors. Delays that an administrator has set decide the race in their own way.
func (f *fencer) headStart() time.Duration {
	s := f.n.con.state
	if ms, _ := cib.ParseInterval(cib.EffectiveProperty(s.Document, "priority-fencing-delay")); ms > 0 {
		return followerDelay
	}
	wait := followerDelay
	// A message on the shared disk has its effect within a second, however long its agent waits.
	for _, d := range f.parsed(func(d *verify.FenceDevice) bool { return d.Agent.Type == command.DiskAgent }) {
		if d.Delay > 0 || len(d.Delays) > 0 || d.DelayMax > 0 {
			return followerDelay
		}
		if d.Elapsed == 0 {
			wait = max(wait, shownTime(s, d.ID)+raceMargin)
		}
	}
	return min(wait, maxHeadStart)
}

// shownTime is how long a device has taken to switch a node off, or to be asked twice where it has not done so yet.
func shownTime(s *command.State, device string) (took time.Duration) {
	for _, r := range slices.Backward(s.Fencing) {
		if r.OK && !r.Late && r.Started > 0 && fencing.Action(r.Op).Confirms() && slices.Contains(strings.Split(r.Device, ","), device) {
			return time.Duration(r.Ended-r.Started) * time.Millisecond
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
	return took
}
