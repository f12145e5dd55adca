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
func (ts *transitions) unheard() (families map[string][]hearsay) {
	add := func(node string, until time.Duration) {
		st := ts.state.Document.Status.Node(node)
		for i := 0; st != nil && i < len(st.History); i++ {
			if h := &st.History[i]; h.Active() {
				if families == nil {
					families = map[string][]hearsay{}
				}
				family := ts.family(h.ID)
				families[family] = append(families[family], hearsay{familyName(h.ID), node, max(until, ts.now+lossDelay)})
			}
		}
	}
	var members []string
	for _, v := range ts.view {
		if v.Reachable || !v.Cut && v.ComesBy == 0 && v.Incarnation == 0 {
			continue
		}
		if m := ts.state.Member(v.Name); m != nil && m.Online && m.Incarnation != v.Incarnation {
			add(v.Name, v.ComesBy)
			members = append(members, v.Name)
		}
	}
	for _, r := range ts.state.Remotes { // until it is connected again or given up
		if !r.Vacant() && !r.Absent && (!r.Node.Online || slices.Contains(members, r.Relay)) {
			add(r.Node.Name, 0)
		}
	}
	return families
}

// reliesOnHearsay defers an action that brings a resource up while it is not known whether a related one still runs.
func (p *pass) reliesOnHearsay(a *transition.Action) *verdict {
	if p.unheard == nil || !buildsUp(a) || recurring(a) {
		return nil
	}
	for _, h := range p.unheard[p.family(a.Resource.ID)] {
		if h.resource != familyName(a.Resource.ID) {
			return waitUntil(h.until, h.resource+" was last known to run on "+h.node+", which has not joined since it or "+p.cfg.Node+" was started").
				endedBy(h.node + " joins, or is fenced when the time is over")
		}
	}
	return nil
}
