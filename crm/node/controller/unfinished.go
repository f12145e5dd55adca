package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// An operation may go on although no transition waits for it: its node was lost, or the process that asked for it has ended and left it to
// the runner. No instance is notified that such an operation is still to come, or that it has ended.

// isOf reports whether p is the operation of an instance that a notification tells of.
func isOf(p *command.Pending, operation string, x command.Instance) bool {
	return p.Task == operation && p.Node == x.Node && (p.Resource == x.ID || p.Resource == familyName(x.ID))
}

// orphanMargin is how long after its timeout an operation may take to be killed.
const orphanMargin = 10 * time.Second

// awaitsOrphan defers the notification a while an operation that it tells of may be running for an earlier process of its node. That is over
// when the result or the answer to a probe is recorded, and at the latest after its timeout.
func (p *pass) awaitsOrphan(a *transition.Action) *verdict {
	s := p.state
	if len(s.Orphans) == 0 || a.Task != "notify" {
		return nil
	}
	operation := attributesOf(a)(notifyPrefix + "operation")
	for _, x := range listed(operation, attributesOf(a)) {
		for i := range s.Orphans {
			op := &s.Orphans[i]
			left := time.Unix(op.Since, 0).Add(time.Duration(op.TimeoutMS)*time.Millisecond + orphanMargin).Sub(p.wall)
			if isOf(op, operation, x) && left > 0 && s.Document.Status.Node(op.Node).Resource(op.Resource) == nil {
				return waitUntil(p.now+left, "it may be under way: "+describe(op))
			}
		}
	}
	return nil
}

// announces leaves out of a pre-notification the operations that have begun on nodes which are lost: they were announced before they began.
// It reports whether p has anything left to say, which any other operation has.
func (s *situation) announces(p *command.Pending) bool {
	if p.Task != "notify" || notifyType(p) != "pre" {
		return true
	}
	operation := notifyOperation(p)
	begun := func(x command.Instance) bool {
		m := s.state.Node(x.Node)
		return m != nil && !m.Online && slices.ContainsFunc(s.state.Pending, func(q command.Pending) bool { return isOf(&q, operation, x) })
	}
	if !slices.ContainsFunc(listed(operation, func(name string) string { return p.Attributes[name] }), begun) {
		return true
	}
	return narrow(p, func(x command.Instance) bool { return !begun(x) })
}
