package schedule

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
)

// orderRemoved has removed resources stop in the order that their configuration had, where the history tells it (docs/policy/actions.md 9.5).
// One of them stays as it is while something that was to stop before it is blocked.
func (s *scheduler) orderRemoved() {
	var active map[string][]*model.Resource // by id without the number of an instance
	var held []*model.Resource
	followers := map[*model.Resource][]*model.Resource{}
	for _, r := range s.c.Resources {
		names, later := stopOrder(r, cib.RemovedAfter), stopOrder(r, cib.RemovedBefore)
		if len(names)+len(later) > 0 && active == nil {
			active = s.activePrimitives()
		}
		for _, name := range later {
			for _, then := range active[name] {
				s.orderStops(r, then)
			}
		}
		for _, name := range names {
			for _, first := range active[name] {
				if first.Blocked {
					held = append(held, r)
				}
				followers[first] = append(followers[first], r)
				s.orderStops(first, r)
			}
		}
	}
	for len(held) > 0 {
		r := held[0]
		held = append(held[1:], followers[r]...)
		delete(followers, r)
		for _, a := range stops(r) {
			if !a.Pseudo { // a fencing ends it all the same
				a.Runnable = false
				s.blockDependents(a)
			}
		}
	}
}

// stopOrder names the resources that an attribute of the history of r lists, if r is removed and active.
func stopOrder(r *model.Resource, attribute string) []string {
	if !r.Removed || len(r.Active) == 0 || r.Active[0].State == nil {
		return nil
	}
	h := r.Active[0].State.Resource(r.ID)
	if h == nil {
		return nil
	}
	at := slices.IndexFunc(h.Extra, func(a cib.Attr) bool { return a.Name == attribute })
	if at < 0 {
		return nil
	}
	return strings.Fields(h.Extra[at].Value)
}

func (s *scheduler) activePrimitives() map[string][]*model.Resource {
	found := map[string][]*model.Resource{}
	for _, r := range s.c.All {
		if r.Kind == cib.Primitive && len(r.Active) > 0 {
			name := cib.WithoutInstance(r.ID)
			found[name] = append(found[name], r)
		}
	}
	return found
}

// stops are the actions that take a resource down.
func stops(r *model.Resource) []*model.Action {
	return slices.DeleteFunc(slices.Clone(r.Others), func(a *model.Action) bool { return a.Task != stop && a.Task != demote })
}

// orderStops has first stop before then, unless that would close a cycle.
//
// A rename would: the probe of the new name waits for the stop of the old one (successors), and the stops of what depends on it wait for
// that probe, in case it finds the resource active. It cannot after that stop, so they need not wait.
func (s *scheduler) orderStops(first, then *model.Resource) {
	for _, b := range stops(then) {
		later := following(b)
		if slices.ContainsFunc(stops(first), func(a *model.Action) bool { return later[a] }) {
			for p := range later {
				for _, rel := range p.After {
					if p.Task == monitor && p.Interval == 0 && (rel.Then.Task == stop || rel.Then.Task == demote) {
						rel.Void = true
					}
				}
			}
			later = following(b)
		}
		for _, a := range stops(first) {
			if !later[a] {
				action.Relate(s.c, a, b, model.Seq)
			}
		}
	}
}

// following are the actions that are ordered after a, also by way of others.
func following(a *model.Action) map[*model.Action]bool {
	found := map[*model.Action]bool{}
	for open := []*model.Action{a}; len(open) > 0; open = open[1:] {
		for _, rel := range open[0].After {
			if !rel.Void && !found[rel.Then] {
				found[rel.Then] = true
				open = append(open, rel.Then)
			}
		}
	}
	return found
}
