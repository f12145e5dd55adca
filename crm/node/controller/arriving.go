package controller

import (
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// arriving reports whether a resource may have come to the node by a live migration that the node was not told to finish: its source sent it,
// or is about to. Such a node does not know of the resource, so that it has stopped all it knows says nothing of it.
func arriving(s *command.State, node string) bool {
	for i := range s.Pending {
		p := &s.Pending[i]
		if _, target := migration(p); target == node {
			return true
		}
	}
	nodes := s.Document.Status.Nodes
	for i := range nodes {
		for j := range nodes[i].History {
			h := &nodes[i].History[j]
			if to := command.LastChange(h); to != nil && to.Operation == "migrate_to" && to.RC == 0 && to.MigrateTarget == node && !arrived(&s.Document.Status, h.ID, to) {
				return true
			}
		}
	}
	return false
}

// stillSending waits for the live migrations by which lost nodes may yet bring the resource of an action to its node. A stop or a probe there could
// end just before it arrives, and would be believed. So they wait until the source is fenced, or has told its result. Without fencing nothing would end that.
func (p *pass) stillSending(a *transition.Action) *verdict {
	var list []command.Pending
	for _, q := range p.sending {
		if _, target := migration(&q); a.Resource != nil && q.Resource == a.Resource.ID && target == a.Node {
			list = append(list, q)
		}
	}
	return waitFor(list...)
}

// lostMigrations are the operations that stillSending is about.
func (s *situation) lostMigrations() (list []command.Pending) {
	for i := range s.state.Pending {
		if p := &s.state.Pending[i]; p.Task == "migrate_to" && !s.awaited(*p) && cib.IsTrue(s.state.Property("fencing-enabled")) {
			list = append(list, *p)
		}
	}
	return list
}

// migratedSince reports whether a live migration has brought the node a resource of which the present decision may not know. The next one is
// due then, or when what is left of the migration has ended.
func (l *Leader) migratedSince(node string) bool {
	if l.decisions.behind() && arriving(l.state, node) {
		l.decisions.dirty = true
		return true
	}
	for name := range l.transitions.arriving {
		if h := l.state.Document.Status.Node(node).Resource(name); h != nil && h.Active() {
			return true
		}
	}
	return false
}

// sentAway reports whether what the node of an action did last with its resource was to send it to another one by a live migration. When that one
// has been forgotten since, a decision takes the resource for active here until it is found there.
func (s *situation) sentAway(a *transition.Action) bool {
	h := s.state.Document.Status.Node(a.Node).Resource(a.Resource.ID)
	if h == nil {
		return false
	}
	last := command.LastChange(h)
	return last != nil && last.Operation == "migrate_to" && last.RC == 0
}

// arrived reports whether the target of a migration has taken part since: it finished it, or did something else with the resource.
func arrived(st *cib.Status, resource string, to *cib.HistoryOp) bool {
	h := st.Node(to.MigrateTarget).Resource(resource)
	if h == nil {
		return false
	}
	last := command.LastChange(h)
	return last != nil && command.DecidedLater(last, to)
}
