package command

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// KnowsMonitor reports whether the cluster knows of a recurring monitor on a node: it was handed out, or is in the history. After a
// cleanup the history may lack one that goes on, and a state that lacks it takes none of its results.
func (s *State) KnowsMonitor(node string, key *RecurringKey) bool {
	if slices.ContainsFunc(s.Pending, func(p Pending) bool {
		return p.Node == node && p.Resource == key.Resource && p.Task == key.Task && p.IntervalMS == key.IntervalMS
	}) {
		return true
	}
	id := fmt.Sprintf("%s_%s_%d", key.Resource, key.Task, key.IntervalMS)
	h := s.Document.Status.Node(node).Resource(key.Resource)
	return h != nil && slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool { return op.ID == id })
}

// pendingKey is what two actions must have in common to be the same; see Pending.Same.
type pendingKey struct{ task, subject string }

func keyOf(p *Pending) pendingKey {
	if p.Task == cib.OpFence {
		return pendingKey{p.Task, p.Target}
	}
	return pendingKey{p.Task, p.Resource}
}

// pendingIndex finds pending actions that are the same as others.
type pendingIndex struct {
	list []Pending
	at   map[pendingKey][]int32 // nil = the list is looked through
}

// pendingIndex is worth its making for a number of questions.
func (n orderPart) pendingIndex(questions int) pendingIndex {
	x := pendingIndex{list: n.Pending}
	if questions > 2 {
		x.at = make(map[pendingKey][]int32, len(x.list))
		for i := range x.list {
			k := keyOf(&x.list[i])
			x.at[k] = append(x.at[k], int32(i))
		}
	}
	return x
}

// has reports whether the same as a is pending.
func (x *pendingIndex) has(a *Pending) bool {
	if x.at == nil {
		for i := range x.list {
			if x.list[i].Same(a) {
				return true
			}
		}
		return false
	}
	for _, i := range x.at[keyOf(a)] {
		if x.list[i].Same(a) {
			return true
		}
	}
	return false
}

// endings are the pending actions that one entry ends. They leave the list together: each by itself would copy it anew.
type endings struct {
	list  []Pending
	at    map[ActionID]int32 // place in list; nil = the list is looked through
	ended []bool             // by place; nil = none
}

// endings prepares the end of the actions of these results.
func (n orderPart) endings(results []Result) endings {
	var e endings
	if len(results) > 2 {
		e.at = make(map[ActionID]int32, len(n.Pending))
	}
	e.look(n.State)
	return e
}

// look takes the list of pending actions as it is now.
func (e *endings) look(n *State) {
	if len(e.list) == len(n.Pending) && (len(e.list) == 0 || &e.list[0] == &n.Pending[0]) {
		return
	}
	e.list = n.Pending
	if e.at != nil {
		clear(e.at)
		for i := range e.list {
			e.at[e.list[i].ID] = int32(i)
		}
		if len(e.at) < len(e.list) {
			e.at = nil // a number stands there twice: the first one counts
		}
	}
}

// find returns the place of the pending action with that number; -1 = none.
func (e *endings) find(id ActionID) int {
	if e.at != nil {
		if i, ok := e.at[id]; ok {
			return int(i)
		}
		return -1
	}
	for i := range e.list {
		if e.list[i].ID == id && (e.ended == nil || !e.ended[i]) {
			return i
		}
	}
	return -1
}

// end marks an action as ended.
func (e *endings) end(at int) {
	if e.ended == nil {
		e.ended = make([]bool, len(e.list))
	}
	e.ended[at] = true
	if e.at != nil {
		delete(e.at, e.list[at].ID)
	}
}

// drop takes what has ended out of the state's list.
func (e *endings) drop(n *State) {
	if e.ended == nil {
		return
	}
	kept := make([]Pending, 0, len(e.list))
	for i := range e.list {
		if !e.ended[i] {
			kept = append(kept, e.list[i])
		}
	}
	n.Pending, e.ended = kept, nil
}
