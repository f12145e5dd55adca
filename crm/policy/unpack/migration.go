package unpack

import (
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
)

// on returns the entries that a node has for the resource at hand. An instance of an anonymous clone has none under its own id:
// instances do not migrate, and what another node knows by the same name is another instance.
func (x *entries) on(n *model.Node) []cib.HistoryOp {
	if n == nil || n.State == nil {
		return nil
	}
	for i := range n.State.History {
		if h := &n.State.History[i]; h.ID == x.r.ID {
			return h.Operations
		}
	}
	return nil
}

// find returns the entry on n of a migration from source to target; nil = none, or several: of a failure there are two, and Pacemaker
// takes neither.
func (x *entries) find(n *model.Node, task, source, target string) *cib.HistoryOp {
	ops := x.on(n)
	var only *cib.HistoryOp
	for i := range ops {
		e := &ops[i]
		if e.Operation == task && strings.EqualFold(e.MigrateSource, source) && strings.EqualFold(e.MigrateTarget, target) {
			if only != nil {
				return nil
			}
			only = e
		}
	}
	return only
}

// newerAction reports whether n has a start, stop or migration that is newer than ref.
func (x *entries) newerAction(n *model.Node, ref *cib.HistoryOp) bool {
	ops := x.on(n)
	for i := range ops {
		e := &ops[i]
		switch e.Operation {
		case cib.OpStart, cib.OpStop, cib.OpMigrateTo, cib.OpMigrateFrom:
			if e != ref && newer(e, ref) {
				return true
			}
		}
	}
	return false
}

// newerState reports whether n has an action that is newer than ref, or as the only monitor that did not find the resource one that is.
// With several of them, such as a probe beside a recurring one for the role Stopped, Pacemaker takes none into account.
func (x *entries) newerState(n *model.Node, ref *cib.HistoryOp) bool {
	if x.newerAction(n, ref) {
		return true
	}
	ops := x.on(n)
	var only *cib.HistoryOp
	for i := range ops {
		e := &ops[i]
		if e.Operation == cib.OpMonitor && e.RC == rcNotRunning && e.Status == statusDone {
			if only != nil {
				return false
			}
			only = e
		}
	}
	return only != nil && newer(only, ref)
}

// unknownOn reports whether nothing is known of the resource on n.
func (x *entries) unknownOn(n *model.Node) bool {
	ops := x.on(n)
	for i := range ops {
		if ops[i].RC != rcUnknown {
			return false
		}
	}
	return true
}

// migrationNodes returns source and target of a migration entry; ok is false when the entry is not about
// the node on which it was recorded (docs/policy/state.md 8.9).
func (x *entries) migrationNodes(e *cib.HistoryOp, here string) (source, target *model.Node, ok bool) {
	if e.MigrateSource == "" || e.MigrateTarget == "" || !strings.EqualFold(here, x.n.Name) {
		return nil, nil, false
	}
	c := x.u.c
	return c.NodeByName(e.MigrateSource), c.NodeByName(e.MigrateTarget), true
}

// takesPart reports whether an end of a migration can still be asked. Whether a remote node is online is known only when its own history is
// read, which may be later. In a live cluster it is asked unless it is known to be gone.
func takesPart(n *model.Node) bool { return n.Online || n.Resumable }

// migrated is a successful migrate_to on this node.
func (x *entries) migrated(e *cib.HistoryOp) {
	r, s := x.r, x.n
	_, t, ok := x.migrationNodes(e, e.MigrateSource)
	if !ok {
		return
	}
	var from *cib.HistoryOp
	if t != nil {
		from = x.find(t, cib.OpMigrateFrom, e.MigrateSource, e.MigrateTarget)
	}
	left := x.newerAction(s, e)
	if from != nil && left {
		return
	}
	ref := e
	if from != nil {
		ref = from
	}
	arrived := t != nil && x.newerState(t, ref)
	if left && arrived {
		return
	}
	if from != nil && from.RC == rcOK && from.Status == statusDone {
		// The resource is on the target; the source still has to be cleaned.
		r.Role = model.RoleStopped
		r.Dangling = append(r.Dangling, s)
		return
	}
	r.Role = model.RoleStarted
	online := t != nil && takesPart(t)
	restart := func() { r.Failed, r.MustStop, r.NotMigratable = true, true, true }
	switch {
	case from != nil && from.Status != statusPending:
		if online && !arrived {
			x.runningFailed(t)
		} else {
			restart()
		}
	case online && x.unknownOn(t):
		// A probe will tell.
	case online && !arrived:
		x.u.running(r, t, false)
		if takesPart(s) {
			r.PartialSource, r.PartialTarget = s, t
		}
	case !left:
		restart()
	}
}

// runningFailed adds n to the nodes where the resource is active, with failures there.
func (x *entries) runningFailed(n *model.Node) { x.u.running(x.r, n, true) }

// migrateToFailed is a failed migrate_to on this node.
func (x *entries) migrateToFailed(e *cib.HistoryOp) {
	r, s := x.r, x.n
	_, t, ok := x.migrationNodes(e, e.MigrateSource)
	if !ok {
		return
	}
	r.Role = model.RoleStarted
	if t != nil && !x.unknownOn(t) {
		ref := e
		if from := x.find(t, cib.OpMigrateFrom, e.MigrateSource, e.MigrateTarget); from != nil {
			ref = from
		}
		if !x.newerState(t, ref) {
			if takesPart(t) {
				x.u.running(r, t, false)
			}
			return
		}
	}
	if !x.newerAction(s, e) {
		r.Dangling = append(r.Dangling, s)
	}
}

// migrateFromFailed is a failed migrate_from on this node.
func (x *entries) migrateFromFailed(e *cib.HistoryOp) {
	r := x.r
	s, _, ok := x.migrationNodes(e, e.MigrateTarget)
	if !ok {
		return
	}
	r.Role = model.RoleStarted
	if s == nil || x.unknownOn(s) {
		return
	}
	ref := e
	if to := x.find(s, cib.OpMigrateTo, e.MigrateSource, e.MigrateTarget); to != nil {
		ref = to
	}
	if !x.newerState(s, ref) && takesPart(s) {
		x.runningFailed(s)
	}
}
