package controller

import (
	"slices"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// firstScores keeps services from following a promoted role whose place is not settled yet. Instances that start together
// set their promotion scores one after the other, and each score leads to a decision. The promotion waits for all these
// starts. A service that is colocated with it, and not ordered after it, would go to the node of each better score in turn.
//
// A failover is not held up, since the instance that takes over was started before the others, or is the only one that starts.
type firstScores struct {
	ts         *transitions
	progress   *transition.Progress
	transition uint64
	// held has, for each service that waits, the starts that it waits for. It is nil until the first question.
	held map[string][]command.Pending
}

// holds lists the starts of instances that an action waits for.
func (f *firstScores) holds(a *transition.Action) []command.Pending {
	if a.Resource == nil || a.Task != "start" && a.Task != "stop" && a.Task != "migrate_to" {
		return nil
	}
	if f.held == nil {
		f.held = map[string][]command.Pending{}
		f.findFollowers(f.unsettled())
	}
	return f.held[a.Resource.ID]
}

// rolePlace is a node on which an instance is to be promoted, with the name for all that is colocated with its clone.
type rolePlace struct{ node, colocated string }

// unsettled finds the promotions of the transition whose place may still change, with the starts that may change it.
func (f *firstScores) unsettled() map[rolePlace][]command.Pending {
	starting := map[string][]command.Pending{}
	for _, p := range f.ts.state.Pending {
		if p.Task == "start" && f.ts.awaited(p) && (p.ID.Term != f.ts.term || p.ID.Transition < f.transition) {
			starting[familyName(p.Resource)] = append(starting[familyName(p.Resource)], p)
		}
	}
	if len(starting) == 0 {
		return nil
	}
	places := map[rolePlace][]command.Pending{}
	for a, state := range f.progress.All() {
		if a.Fencing() {
			return nil // services of a lost node are to be recovered
		}
		if a.Task != "promote" || a.Resource == nil || state != transition.Waiting {
			continue
		}
		if rivals := f.startedWith(a, starting[familyName(a.Resource.ID)]); len(rivals) > 0 {
			place := rolePlace{a.Node, f.ts.colocatedWith(a.Resource.ID)}
			places[place] = append(places[place], rivals...)
		}
	}
	return places
}

// startedWith returns the starts on other nodes that began no later than that of the instance which is to be promoted.
func (f *firstScores) startedWith(promote *transition.Action, starts []command.Pending) []command.Pending {
	var own command.ActionID
	last := command.LastChange(f.ts.state.Document.Status.Node(promote.Node).Resource(promote.Resource.ID))
	if at := slices.IndexFunc(starts, func(p command.Pending) bool { return p.Node == promote.Node }); at >= 0 {
		own = starts[at].ID
	} else if last != nil && last.Operation == "start" {
		own.Term, own.Transition = command.DecidedBy(last.TransitionKey)
	}
	return slices.DeleteFunc(slices.Clone(starts), func(p command.Pending) bool {
		return p.Node == promote.Node || p.ID.Term > own.Term || p.ID.Term == own.Term && p.ID.Transition > own.Transition
	})
}

// findFollowers notes the services that the transition brings to such places. Instances of clones have their nodes anyway.
func (f *firstScores) findFollowers(places map[rolePlace][]command.Pending) {
	if len(places) == 0 {
		return
	}
	for a, state := range f.progress.All() {
		if a.Resource == nil || a.Task != "start" && a.Task != "migrate_from" || state != transition.Waiting {
			continue
		}
		if _, instance := a.Attr("CRM_meta_clone"); !instance {
			f.held[a.Resource.ID] = places[rolePlace{a.Node, f.ts.colocatedWith(a.Resource.ID)}]
		}
	}
}
