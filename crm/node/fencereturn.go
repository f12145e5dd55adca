package node

import (
	"slices"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
)

// A machine may be back before a slow device has switched it off, and nothing calls the device back. If the machine
// joined, it would be lost with its new services and fenced for that loss, again and again. So it waits for the end of
// its fencing.

// switches reports whether a fencing of the node may use a device other than its watchdog or a shared disk.
func (f *fencer) switches(node string) bool {
	ids := slices.Concat(f.levels(node, f.parsed(nil))...)
	return slices.ContainsFunc(f.devices, func(d verify.FenceDevice) bool {
		return !command.ByDisk(d.Agent.Type) && slices.Contains(ids, d.ID)
	})
}

// fences reports whether an action is a fencing, and no unfencing.
func fences(p *command.Pending) bool { return p.Task == "stonith" && p.FenceOp != string(fencing.On) }

// pendingFencing returns the fencing of a node that the log has under way, or nil.
func pendingFencing(s *command.State, target string) *command.Pending {
	for i := range s.Pending {
		if p := &s.Pending[i]; fences(p) && p.Target == target {
			return p
		}
	}
	return nil
}

// delaysJoin reports whether the leader lets a process join only after the fencing that the log has under way.
func (f *fencer) delaysJoin(name string, process uint64) bool {
	s := f.n.con.state
	if m := s.Member(name); m == nil || m.Online && m.Incarnation == process {
		return false
	}
	p := pendingFencing(s, name)
	switch {
	case p == nil:
		return false
	case pendingFencing(s, p.Node) != nil:
		return false // the executor may be waiting to join as well, and then no answer comes
	case f.n.votes.oneOfTwo(name):
		return false // joining cancels the order, whose answer must not pass for that of a later one; see survivor.excludes
	}
	return f.switches(name)
}

// fencingsApplied renews the leader's view when a fencing has begun or ended. After a success the target has to speak
// again before it joins: a process that was waiting and is now off still counts as heard for the dead time.
func (m *members) fencingsApplied(outcomes []command.Outcome) {
	s := m.n.con.state
	for i := range outcomes {
		o := &outcomes[i]
		if o.Kind == command.KindDispatch && slices.ContainsFunc(s.Pending, func(p command.Pending) bool { return fences(&p) }) {
			m.seen = nil
		}
		for j := range o.Finished {
			ended := &o.Finished[j]
			if !fences(&ended.Pending) {
				continue
			}
			m.seen = nil
			if target := s.Member(ended.Target); ended.Expected && target != nil {
				m.part.began(membership.RaftID(target.RaftID), m.n.now)
			}
		}
	}
}
