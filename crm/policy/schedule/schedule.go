// Package schedule turns placed resources into the transition: which actions there are, in which order, which
// of them have to happen and which cannot, and the graph that is carried out (docs/policy/actions.md 5 to
// 15, docs/policy/orderings.md).
//
// The phases, in the order in which package policy calls them:
//
//   - Internal: orderings that the configuration asks for and those that the structure of resources implies;
//   - CheckHistory: what changed in the configuration since the recorded operations ran;
//   - Run, after assignment: probes, actions by role, fencing and shutdown, resolution of the orderings to
//     relations between actions, and the propagation of "required" and "cannot run" along the relations;
//   - Graph: the actions that will be carried out, as a transition.
//
// Everything happens on the working state of one decision, in one goroutine; nothing reads a clock or depends
// on the order of a map. Orderings are written down first and resolved later because most of them name
// actions that do not exist yet; they are resolved in the order in which they were written down, since
// resolving may create actions, whose numbers decide orders further on.
package schedule

import (
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
)

// maxOrderings bounds the memory that orderings take: two sets of thousands of resources each, in no sequence,
// mean millions. The largest clusters of the field have some hundred thousand.
const maxOrderings = 4 << 20

// scheduler is the work of one phase.
type scheduler struct {
	c *model.Cluster

	budget int  // how many updates propagation may still make
	full   bool // maxOrderings was reached

	alike     bool // the probes of a resource are alike on all nodes
	probed    []probedStart
	starts    []bool  // by Resource.Index: is in probed
	discovery []uint8 // see everywhere

	restricted bool                                  // some table may say that a resource is never looked for on a node
	instances  map[*model.Resource][]*model.Resource // by clone, see probedInstances
}

// Internal writes down the orderings of the configuration in document order, then those implied by the
// structure of resources in list order (docs/policy/orderings.md 2 and 4). Unfencing actions and
// load_stopped actions are created where orderings need them.
func Internal(c *model.Cluster) {
	s := &scheduler{c: c}
	s.configured()
	for _, r := range c.Resources {
		s.internal(r)
	}
}

// Run creates all actions, resolves the orderings and decides what has to happen.
func Run(c *model.Cluster) {
	s := &scheduler{c: c}
	s.checkDeferred()
	s.probes()
	s.probeClaimed()
	s.clearRemoved()
	for _, r := range c.Resources {
		s.create(r)
	}
	s.successors()
	c.Arrange()
	s.behindConnections()
	s.fencing()
	s.resolve()
	c.Arrange()
	s.propagate()
}

// order writes down "first's operation before then's operation".
func (s *scheduler) order(first *model.Resource, firstTask string, then *model.Resource, thenTask string, e model.Effects) {
	s.add(model.Ordering{First: first, FirstTask: firstTask, Then: then, ThenTask: thenTask, Effects: e})
}

// orderAfter writes down "first's operation before the action".
func (s *scheduler) orderAfter(first *model.Resource, firstTask string, then *model.Action, e model.Effects) {
	s.add(model.Ordering{First: first, FirstTask: firstTask, Then: then.Resource, ThenAction: then, Effects: e})
}

// orderBefore writes down "the action before then's operation".
func (s *scheduler) orderBefore(first *model.Action, then *model.Resource, thenTask string, e model.Effects) {
	s.add(model.Ordering{First: first.Resource, FirstAction: first, Then: then, ThenTask: thenTask, Effects: e})
}

// add writes an ordering down, and what it means for the migration of its resources.
func (s *scheduler) add(o model.Ordering) {
	if len(s.c.Orderings) >= maxOrderings {
		if !s.full {
			s.full = true
			s.fault("more than %d orderings follow from the configuration; those from %q on are left out (order sets through a resource between them)",
				maxOrderings, o.ID)
		}
		return
	}
	action.Order(s.c, &o)
	s.besideMigration(&o)
}

// besideMigration writes down the orderings with live migrations that follow from an ordering between two
// resources (docs/policy/orderings.md 2.4): what comes after a start also comes after it when it migrates, and
// what goes down first goes before a migration away.
func (s *scheduler) besideMigration(o *model.Ordering) {
	a, b := o.First, o.Then
	if a == nil || b == nil || a == b || !mayMigrate(b) || o.Effects == 0 || isAncestor(a, b) || isAncestor(b, a) {
		return
	}
	first, then := o.FirstTask, o.ThenTask
	if o.FirstAction != nil {
		first = o.FirstAction.Task
	}
	if o.ThenAction != nil {
		then = o.ThenAction.Task
	}
	effects := model.Seq
	if mayMigrate(a) {
		effects |= model.UnlessMigrating
	}
	add := func(firstTask, thenTask string, e model.Effects) {
		action.Order(s.c, &model.Ordering{First: a, FirstTask: firstTask, Then: b, ThenTask: thenTask, Effects: e})
	}
	switch {
	case first == cib.OpStart && then == cib.OpStart:
		if mayMigrate(a) {
			add(cib.OpMigrateFrom, cib.OpMigrateTo, model.Seq)
		}
		add(cib.OpStart, cib.OpMigrateTo, effects)
	case first == cib.OpStop && then == cib.OpStop:
		add(cib.OpStop, cib.OpMigrateTo, effects)
		if b.PartialTarget != nil {
			add(cib.OpStop, cib.OpMigrateFrom, effects)
		}
	case first == cib.OpPromote && then == cib.OpStart:
		add(cib.OpPromote, cib.OpMigrateTo, model.Seq)
	case first == cib.OpDemote && then == cib.OpStop:
		add(cib.OpDemote, cib.OpMigrateTo, model.Seq)
		if b.PartialTarget != nil {
			add(cib.OpDemote, cib.OpMigrateFrom, model.Seq)
		}
	}
}

// isAncestor reports whether a is above r.
func isAncestor(a, r *model.Resource) bool {
	for p := r.Parent; p != nil; p = p.Parent {
		if p == a {
			return true
		}
	}
	return false
}

// anonymous reports whether r belongs to a clone whose instances are all the same.
func anonymous(r *model.Resource) bool {
	top := r.Top(false)
	return top.Clone != nil && !top.Clone.Unique
}

// mayMigrate reports whether r is configured for live migration, unless its history speaks against it.
func mayMigrate(r *model.Resource) bool { return r.AllowMigrate && !r.NotMigratable }
