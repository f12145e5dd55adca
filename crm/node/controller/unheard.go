package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/transition"
)

// hearsay is a resource that the log has as active on a node whose process there the leader has not heard, or knows to have ended. After a loss of power of all machines the
// log says what ran before, until each node is back or given up. A decision believes it, and would start what needs that resource.
type hearsay struct {
	resource, node string
	until          time.Duration // when the node is given up
}

// lossDelay is how soon it is looked again at a node whose time is over, and which is not yet recorded as lost.
const lossDelay = 100 * time.Millisecond

// unheard finds such resources, by their family; nil = there are none.
func (l *Leader) unheard() (families map[string][]hearsay) {
	add := func(node string, until time.Duration) {
		st := l.state.Document.Status.Node(node)
		for i := 0; st != nil && i < len(st.History); i++ {
			if h := &st.History[i]; h.Active() {
				if families == nil {
					families = map[string][]hearsay{}
				}
				family := l.family(h.ID)
				families[family] = append(families[family], hearsay{familyName(h.ID), node, max(until, l.now+lossDelay)})
			}
		}
	}
	var members []string
	for _, v := range l.view {
		if v.Reachable || !v.Cut && v.ComesBy == 0 && v.Incarnation == 0 {
			continue
		}
		if m := l.state.Member(v.Name); m != nil && m.Online && m.Incarnation != v.Incarnation {
			add(v.Name, v.ComesBy)
			members = append(members, v.Name)
		}
	}
	for _, r := range l.state.Remotes { // until it is connected again or given up
		if !r.Vacant() && !r.Absent && (!r.Node.Online || slices.Contains(members, r.Relay)) {
			add(r.Node.Name, 0)
		}
	}
	return families
}

// reliesOnHearsay defers an action that brings a resource up while it is not known whether a related one still runs.
func (w *walker) reliesOnHearsay(a *transition.Action) bool {
	if w.unheard == nil || !buildsUp(a) || recurring(a) {
		return false
	}
	for _, h := range w.unheard[w.l.family(a.Resource.ID)] {
		if h.resource != familyName(a.Resource.ID) {
			w.deferUntil(a, h.until, WaitsForMembers, h.resource+" was last known to run on "+h.node+", which has not joined since it or "+w.l.cfg.Node+" was started",
				h.node+" joins, or is fenced when the time is over")
			return true
		}
	}
	return false
}
