package command

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Untried is a primitive whose agent or parameters are new, and which has not started with them on any node. A mistake in them often makes
// the stop fail as well as the start, on every node alike. So it gets one node fenced at most: the next such failure is recorded with
// cib.NeverWorked, and the policy blocks the resource where it is.
type Untried struct {
	Resource string `cbor:"1,keyasint"`
	Since    uint64 `cbor:"2,keyasint"` // index of the entry that defined it so
	// Spent says that a failure of it has called for the one fencing.
	Spent bool `cbor:"3,keyasint,omitempty"`
}

// untried is the place of the resource of an operation in State.Untried, if the operation was dispatched for that definition.
func (n definitionPart) untried(p *Pending) (at int, is bool) {
	at, is = slices.BinarySearchFunc(n.Untried, cib.WithoutInstance(p.Resource), func(u Untried, id string) int { return strings.Compare(u.Resource, id) })
	return at, is && p.Index > n.Untried[at].Since
}

// markUntried takes the primitives and templates before and after a change.
func (n definitionPart) markUntried(was, now map[string]*cib.Resource) {
	changed, templates := map[string]bool{}, map[string]bool{}
	for id, r := range now {
		switch old := was[id]; {
		case old != nil && sameDefinition(old, r):
		case r.Kind == cib.Template:
			templates[id] = true
		default:
			changed[id] = true
		}
	}
	if len(templates) > 0 {
		for _, r := range leaves(n.Document.Config.Resources...) {
			if templates[r.Template] {
				changed[r.ID] = true
			}
		}
	}
	outdated := func(u Untried) bool { return changed[u.Resource] || was[u.Resource] != nil && now[u.Resource] == nil }
	if len(changed) == 0 && !slices.ContainsFunc(n.Untried, outdated) {
		return
	}
	list := slices.DeleteFunc(slices.Clone(n.Untried), outdated)
	for id := range maps.Keys(changed) {
		list = append(list, Untried{Resource: id, Since: n.Index})
	}
	slices.SortFunc(list, func(a, b Untried) int { return strings.Compare(a.Resource, b.Resource) })
	n.Untried = list
}

// tried drops the definitions that these operations have started, or found to run well.
func (n definitionPart) tried(finished []Finished) {
	if len(n.Untried) == 0 {
		return
	}
	var works []int
	for i := range finished {
		f := &finished[i]
		runs := f.Task == cib.OpStart || f.Task == cib.OpMigrateFrom || f.IntervalMS > 0 && f.Task == cib.OpMonitor && (f.ExpectedRC == rcOK || f.ExpectedRC == rcPromoted)
		if at, is := n.untried(&f.Pending); is && runs && f.Expected {
			works = append(works, at)
		}
	}
	if len(works) == 0 {
		return
	}
	slices.Sort(works)
	list, from := make([]Untried, 0, len(n.Untried)-1), 0
	for _, at := range slices.Compact(works) {
		list, from = append(list, n.Untried[from:at]...), at+1
	}
	n.Untried = append(list, n.Untried[from:]...)
}

// limitFencing takes the failure op of the operation p before it enters the history h. The first failure of an untried definition that calls
// for a fencing is noted, and later ones are marked.
func (n definitionPart) limitFencing(p *Pending, op *cib.HistoryOp, h *cib.ResourceHistory) {
	at, is := n.untried(p)
	switch {
	case n.Feature >= Level4 && p.Task == cib.OpStop && strings.HasPrefix(lastOperation(h).ExitReason, cib.NeverWorked):
		// The definition may have been corrected or removed since, but the stop is done with the one that was started.
	case !is || !callsForFencing(p, h):
		return
	case !n.Untried[at].Spent:
		n.Untried = slices.Clone(n.Untried)
		n.Untried[at].Spent = true
		return
	}
	op.ExitReason = cib.NeverWorked + cmp.Or(op.ExitReason, "its "+p.Task+" fails here, too")
}

// lastOperation is the newest operation in a history that does not recur; without one it is a success that has no name.
func lastOperation(h *cib.ResourceHistory) cib.HistoryOp {
	if at := slices.IndexFunc(h.Operations, func(op cib.HistoryOp) bool { return op.ID == h.ID+"_last_0" }); at >= 0 {
		return h.Operations[at]
	}
	return cib.HistoryOp{}
}

// callsForFencing reports whether the failure of an operation has its node fenced, and is one of the new definition. The stop of what has
// run is not: that is done with the former one.
func callsForFencing(p *Pending, h *cib.ResourceHistory) bool {
	onFail := p.Attributes["CRM_meta_on_fail"]
	switch p.Task {
	case cib.OpStart:
		return strings.EqualFold(onFail, "fence")
	case cib.OpStop:
		last := lastOperation(h)
		well := last.Status == StatusDone && slices.Contains([]int{rcOK, rcPromoted, rcDegraded, rcDegradedPromoted}, last.RC)
		return (onFail == "" || strings.EqualFold(onFail, "fence")) && !well && slices.Contains([]string{"start", "monitor", "stop"}, last.Operation)
	}
	return false
}
