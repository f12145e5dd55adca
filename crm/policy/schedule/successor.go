package schedule

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
)

// agentName is the agent of a primitive.
type agentName struct{ class, provider, kind string }

func agentOf(r *model.Resource) agentName { return agentName{r.Class, r.Provider, r.Type} }

// leaving is the stop of a resource that is configured no longer.
type leaving struct {
	stop   *model.Action
	digest string // of the parameters with which it runs
}

// successors has a service that goes on under another name wait for its stop under the old one (docs/policy/actions.md 9.5). A probe
// before that would find what the stop then takes away, and a start would have it run twice.
func (s *scheduler) successors() {
	if s.c.Options.AsPacemaker {
		return
	}
	byAgent := s.leavings()
	if len(byAgent) == 0 {
		return
	}
	for _, r := range s.c.All {
		if r.Kind != cib.Primitive || r.Removed || len(r.Active) > 0 {
			continue
		}
		for _, old := range s.predecessors(r, byAgent[agentOf(r)]) {
			for _, then := range [...]*model.Action{r.Probe(old.Node), action.FindTask(r, start, nil)} {
				if then != nil {
					action.Relate(s.c, old, then, model.Seq)
				}
			}
		}
	}
}

// orderNamesakes has a service that is active under its old and its new name stopped under the old one first. Two stops of one
// service at the same time get in each other's way, and the one that fails would have the node fenced. The parameters may have
// changed with the name, so each resource with the same agent counts that was found there and not started.
func (s *scheduler) orderNamesakes() {
	if s.c.Options.AsPacemaker {
		return
	}
	byAgent := s.leavings()
	if len(byAgent) == 0 {
		return
	}
	for _, r := range s.c.All {
		if r.Kind != cib.Primitive || r.Removed {
			continue
		}
		for _, old := range byAgent[agentOf(r)] {
			n := old.stop.Node
			if !r.ActiveOn(n) || startedOn(r, n) {
				continue
			}
			if then := action.FindTask(r, stop, n); then != nil && !then.Optional && !following(then)[old.stop] {
				action.Relate(s.c, old.stop, then, model.Seq)
			}
		}
	}
}

// startedOn reports whether the history of a node has a start of the resource.
func startedOn(r *model.Resource, n *model.Node) bool {
	h := n.State.Resource(cmp.Or(r.HistoryID, r.ID))
	return h != nil && slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool { return op.Operation == start })
}

// leavings finds the stops of removed resources.
func (s *scheduler) leavings() map[agentName][]leaving {
	found := map[agentName][]leaving{}
	for _, r := range s.c.Resources {
		if !r.Removed || r.FenceDevice || r.Connection {
			continue
		}
		for _, n := range r.Active {
			a := action.FindTask(r, stop, n)
			if a == nil || n.State == nil || n.IsRemoteKind() && !n.Live {
				continue
			}
			at := slices.IndexFunc(n.State.History, func(h cib.ResourceHistory) bool { return h.ID == r.ID })
			if at < 0 {
				continue
			}
			ops := sortHistory(n.State.History[at].Operations)
			if first, ok := activeSince(ops); ok && len(ops) > 0 {
				found[agentOf(r)] = append(found[agentOf(r)], leaving{a, ops[first].OpDigest})
			}
		}
	}
	return found
}

// predecessors are the stops of what ran with the parameters of r. Where several resources did, the parameters do not say which service
// is meant, and there are none.
func (s *scheduler) predecessors(r *model.Resource, candidates []leaving) (stops []*model.Action) {
	name := func(a *model.Action) string { id := cib.WithoutInstance(a.Resource.ID); return id }
	digests := map[*model.Node]string{}
	for _, old := range candidates {
		n := old.stop.Node
		if digests[n] == "" {
			digests[n] = action.StartDigest(s.c, r, n)
		}
		if digests[n] != old.digest {
			continue
		}
		if len(stops) > 0 && name(stops[0]) != name(old.stop) {
			return nil
		}
		stops = append(stops, old.stop)
	}
	return stops
}
