package command

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// Removed is how a primitive that is not configured any more was to be stopped. Without it the stop would have the default timeout, its
// failure would have the node fenced whatever on-fail said, and the members of a group would all stop at once.
type Removed struct {
	Resource string `cbor:"1,keyasint"`
	Time     int64  `cbor:"2,keyasint"` // of the removal, in milliseconds since 1970
	// Attributes are what PolicyDocument adds to the history of the resource: see cib.RemovedOption, RemovedAfter and RemovedBefore.
	Attributes []cib.Attr `cbor:"3,keyasint"`
}

// keepRemovedFor is how long a Removed stays although no history has the resource: a node whose process starts anew may still find it.
const keepRemovedFor = 24 * time.Hour

// keepRemoved takes the configuration before a change, and the primitives that differ before and after it.
func (n definitionPart) keepRemoved(before *cib.Configuration, was, now map[string]*cib.Resource, timeMS int64) {
	gone := map[string]bool{}
	for id, r := range was {
		if now[id] == nil && r.Kind == cib.Primitive {
			gone[id] = true
		}
	}
	list := n.stillRemoved(now, timeMS)
	if len(gone) > 0 {
		stopAfter, stopBefore := stopOrder(before, gone)
		lost := n.lostOptions(before)
		for id := range gone {
			attrs := stopOptions(was[id], lost)
			attrs = withIDs(attrs, cib.RemovedAfter, stopAfter[id])
			attrs = withIDs(attrs, cib.RemovedBefore, stopBefore[id])
			if len(attrs) > 0 {
				list = append(slices.Clip(list), Removed{Resource: id, Time: timeMS, Attributes: attrs})
			}
		}
		list = slices.SortedFunc(slices.Values(list), func(a, b Removed) int { return strings.Compare(a.Resource, b.Resource) })
	}
	n.Removed = list
}

// withIDs adds an attribute that lists resources, if there are any.
func withIDs(attrs []cib.Attr, name string, ids []string) []cib.Attr {
	if len(ids) == 0 {
		return attrs
	}
	slices.Sort(ids)
	return append(attrs, cib.Attr{Name: name, Value: strings.Join(slices.Compact(ids), " ")})
}

// stillRemoved is State.Removed without what is configured again, and without what has ended long ago.
func (n definitionPart) stillRemoved(configured map[string]*cib.Resource, timeMS int64) []Removed {
	var known map[string]bool
	over := func(r Removed) bool {
		if configured[r.Resource] != nil {
			return true
		}
		if timeMS-r.Time < keepRemovedFor.Milliseconds() {
			return false
		}
		if known == nil {
			known = map[string]bool{}
			for i := range n.Document.Status.Nodes {
				for _, h := range n.Document.Status.Nodes[i].History {
					known[cib.WithoutInstance(h.ID)] = true
				}
			}
		}
		return !known[r.Resource]
	}
	if !slices.ContainsFunc(n.Removed, over) {
		return n.Removed
	}
	return slices.DeleteFunc(slices.Clone(n.Removed), over)
}

// stopOptions are the timeouts and failure policies that a primitive has lost by its removal.
func stopOptions(r *cib.Resource, lost func(r *cib.Resource, operation, option string) string) (attrs []cib.Attr) {
	for _, operation := range cib.RemovedOperations {
		for _, option := range cib.RemovedOptions {
			if value := lost(r, operation, option); value != "" {
				attrs = append(attrs, cib.Attr{Name: cib.RemovedOption(operation, option), Value: value})
			}
		}
	}
	return attrs
}

// stopOrder lists, for each of the primitives that are gone, after which ones groups and orders had it stop, and before which of
// those that stay.
func stopOrder(c *cib.Configuration, gone map[string]bool) (after, before map[string][]string) {
	after, before = map[string][]string{}, map[string][]string{}
	byID := map[string]*cib.Resource{}
	cib.EachResource(c, func(r, _ *cib.Resource) {
		byID[r.ID] = r
		if r.Kind != cib.Group || unordered(r) {
			return
		}
		// The next member may stay, and then stands between this one and the next that goes.
		var next, nextGone []string
		for _, m := range slices.Backward(r.Members) {
			if gone[m.ID] {
				after[m.ID] = slices.Concat(after[m.ID], next, nextGone)
				nextGone = []string{m.ID}
			} else if len(next) > 0 && gone[next[0]] {
				before[next[0]] = append(before[next[0]], m.ID)
			}
			next = []string{m.ID}
		}
	})
	primitives := func(ids []string) (list []string) {
		for _, id := range ids {
			if r := byID[id]; r != nil {
				for _, leaf := range leaves(r) {
					list = append(list, leaf.ID)
				}
			}
		}
		return list
	}
	for i := range c.Constraints {
		for _, pair := range startOrder(&c.Constraints[i]) {
			first, then := primitives(pair.first), primitives(pair.then)
			staying := slices.DeleteFunc(slices.Clone(first), func(id string) bool { return gone[id] })
			for _, id := range first {
				if gone[id] {
					after[id] = append(after[id], then...)
				}
			}
			for _, id := range then {
				if gone[id] {
					before[id] = append(before[id], staying...)
				}
			}
		}
	}
	return after, before
}

// orderedPair says that all of first start before all of then, and stop after them.
type orderedPair struct{ first, then []string }

// startOrder reads the pairs of a constraint; one that is no order, or says nothing of stops, has none.
func startOrder(k *cib.Constraint) (pairs []orderedPair) {
	up := func(action string) bool { return action == "" || action == "start" || action == "promote" }
	down := func(action string) bool { return action == "stop" || action == "demote" }
	if k.Kind != cib.Order || strings.EqualFold(k.OrderKind, "Serialize") {
		return nil
	}
	mirrored := !cib.IsFalse(k.Symmetrical)
	add := func(first, then []string, firstAction, thenAction string) {
		switch {
		case up(firstAction) && up(thenAction) && mirrored:
			pairs = append(pairs, orderedPair{first, then})
		case down(firstAction) && down(thenAction):
			pairs = append(pairs, orderedPair{then, first})
		}
	}
	if len(k.Sets) == 0 {
		add([]string{k.First}, []string{k.Then}, k.FirstAction, cmp.Or(k.ThenAction, k.FirstAction))
	}
	for i := range k.Sets {
		set := &k.Sets[i]
		for j := 1; j < len(set.Refs) && !cib.IsFalse(set.Sequential); j++ {
			add(set.Refs[j-1:j], set.Refs[j:j+1], set.Action, set.Action)
		}
		if i > 0 {
			add(k.Sets[i-1].Refs, set.Refs, k.Sets[i-1].Action, set.Action)
		}
	}
	return pairs
}

// describeRemoved adds to the histories of removed resources how they are to be stopped.
func (s definitionPart) describeRemoved(ed *cib.Editor) {
	if len(s.Removed) == 0 {
		return
	}
	attrs := make(map[string][]cib.Attr, len(s.Removed))
	for _, r := range s.Removed {
		attrs[r.Resource] = r.Attributes
	}
	for _, st := range ed.Document().Status.Nodes {
		for j := range st.History {
			if h := &st.History[j]; attrs[cib.WithoutInstance(h.ID)] != nil {
				i := ed.Node(st.Name, st.ID)
				at := ed.History(i, h.ID, cib.ResourceHistory{ID: h.ID})
				ed.State(i).History[at].Extra = attrs[cib.WithoutInstance(h.ID)]
			}
		}
	}
}
