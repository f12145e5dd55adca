package command

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// migrations corrects what the status of a decision says of live migrations. A migration is read from entries of two nodes: migrate_to of the
// source, migrate_from of the target. The arrival of an earlier one between the same nodes must not be taken for that of the present one, and
// which entry is newer must not depend on the nodes' clocks. A migrate_to stays until both nodes have done something else since: the resource may be
// on the target.
func (s historyPart) migrations(ed *cib.Editor) {
	before := ed.Document().Status
	nodes := before.Nodes
	for i := range nodes {
		for j := range nodes[i].History {
			h := &nodes[i].History[j]
			if !slices.ContainsFunc(h.Operations, migration) {
				continue
			}
			at := ed.Node(nodes[i].Name, nodes[i].ID)
			k := ed.History(at, h.ID, cib.ResourceHistory{ID: h.ID})
			ops := &ed.State(at).History[k].Operations
			newest := cib.HistoryOp{CallID: -1} // that changed the resource, or did not find it
			last := int64(-1)                   // that changed it
			for _, op := range *ops {
				if acts(&op) {
					last = max(last, op.CallID)
				}
				if (acts(&op) || gone(&op)) && op.CallID > newest.CallID {
					newest = op
				}
			}
			*ops = slices.DeleteFunc(*ops, func(op cib.HistoryOp) bool {
				switch {
				case !migration(op) || op.CallID < 0:
					return false
				case op.Operation == cib.OpMigrateFrom:
					return op.CallID < last
				}
				return op.CallID < newest.CallID && (over(&before, h.ID, &op, &newest) || s.settled(h.ID, nodes[i].Name, op.MigrateTarget, &newest))
			})
			for x := range *ops {
				if op := &(*ops)[x]; op.Operation == cib.OpMigrateTo && op.CallID >= 0 {
					op.LastRCChange = max(op.LastRCChange, lastBefore(&before, h.ID, op))
				}
			}
		}
	}
}

// settled reports whether the claims say that nothing is left to do for a live migration: the resource has left its source, where newest may have
// brought it anew since, and the target has shown what became of it.
func (s historyPart) settled(resource, source, target string, newest *cib.HistoryOp) bool {
	arrived := s.Claim(resource, target)
	left := !s.Claim(resource, source).Holds() || newest.Operation == cib.OpStart || newest.Operation == cib.OpMigrateFrom
	return s.Feature >= Level4 && left && (!arrived.Holds() || arrived.Source != source)
}

// acts reports whether an entry is of an operation that changes whether a resource is active.
func acts(op *cib.HistoryOp) bool {
	switch op.Operation {
	case cib.OpStart, cib.OpStop, cib.OpMigrateTo, cib.OpMigrateFrom:
		return true
	}
	return false
}

// gone reports whether an entry is of a monitor that did not find the resource.
func gone(op *cib.HistoryOp) bool { return op.Operation == cib.OpMonitor && op.RC == 7 }

// migration reports whether an entry is that of a migration, and not the copy that is kept of a failure.
func migration(op cib.HistoryOp) bool {
	return strings.HasPrefix(op.Operation, "migrate_") && !strings.HasSuffix(op.ID, "_last_failure_0")
}

// lastBefore is the newest time at the target of a migration of what was handed out before it. A probe of the same decision goes before it.
func lastBefore(st *cib.Status, resource string, to *cib.HistoryOp) (last int64) {
	term, transition := DecidedBy(to.TransitionKey)
	h := st.Node(to.MigrateTarget).Resource(resource)
	if h == nil {
		return 0
	}
	for _, op := range h.Operations {
		t, n := DecidedBy(op.TransitionKey)
		if op.CallID >= 0 && (t < term || t == term && (n < transition || n == transition && op.Operation == cib.OpMonitor && op.Interval == 0)) {
			last = max(last, op.LastRCChange)
		}
	}
	return last
}

// over reports whether the target of a migration has had something else to do with the resource since, or has looked for it after the source had stopped
// or not found it, which newest is.
func over(st *cib.Status, resource string, to, newest *cib.HistoryOp) bool {
	h := st.Node(to.MigrateTarget).Resource(resource)
	return h != nil && slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool {
		return op.CallID >= 0 && (acts(&op) && DecidedLater(&op, to) || op.Operation == cib.OpMonitor && !byItself(newest) && DecidedLater(&op, newest))
	})
}

// byItself reports whether the node decided on the operation without the cluster: its key then says nothing of the order.
func byItself(op *cib.HistoryOp) bool {
	term, transition := DecidedBy(op.TransitionKey)
	return term == 0 && transition == 0
}

// sent is called before what a node did is forgotten: resources that it has sent away by live migrations may have arrived, though nothing but that
// migration says so.
func (n historyPart) sent(ed *cib.Editor, node int, resource string) {
	if n.Feature < Level2 {
		return
	}
	source := *ed.State(node)
	for i := range n.Pending {
		if p := &n.Pending[i]; p.Task == cib.OpMigrateTo && p.Node == source.Name && (resource == "" || p.Resource == resource) {
			lookAgain(ed, p.Resource, p.Attributes["CRM_meta_migrate_target"], func(op cib.HistoryOp) bool { return DecidedLater(&op, &cib.HistoryOp{TransitionKey: transitionKey(p)}) })
		}
	}
	for _, h := range source.History {
		for i := range h.Operations {
			if to := &h.Operations[i]; to.Operation == cib.OpMigrateTo && (resource == "" || h.ID == resource) {
				lookAgain(ed, h.ID, to.MigrateTarget, func(op cib.HistoryOp) bool { return DecidedLater(&op, to) })
			}
		}
	}
}

// sentLate is the result of a live migration whose source has forgotten it, and is looked at anew: it says only that the resource may be on the target.
func (n historyPart) sentLate(ed *cib.Editor, p *Pending) {
	to := &cib.HistoryOp{TransitionKey: transitionKey(p)}
	lookAgain(ed, p.Resource, p.Attributes["CRM_meta_migrate_target"], func(op cib.HistoryOp) bool { return acts(&op) && DecidedLater(&op, to) })
}

// lookAgain forgets what a node is known to have found of a resource, so that it is looked for there, unless there is something that came later.
func lookAgain(ed *cib.Editor, resource, node string, later func(cib.HistoryOp) bool) {
	nodes := ed.Document().Status.Nodes
	at := slices.IndexFunc(nodes, func(st cib.NodeState) bool { return st.Name == node })
	if at < 0 {
		return
	}
	at = ed.Node(node, nodes[at].ID) // to be changed
	for _, h := range ed.State(at).History {
		if h.ID == resource && !slices.ContainsFunc(h.Operations, later) {
			ed.DeleteHistory(at, resource)
			return
		}
	}
}

// DecidedBy takes the transition that handed an operation out from its key; see transitionKey.
func DecidedBy(key string) (term, transition uint64) {
	parts := strings.SplitN(key, ":", 4)
	if len(parts) < 4 {
		return 0, 0
	}
	transition, _ = strconv.ParseUint(parts[1], 10, 64)
	_, last, _ := strings.Cut(parts[3], "-0000-0000-0000-")
	term, _ = strconv.ParseUint(last, 16, 64)
	return term, transition
}

// DecidedLater reports whether the operation a of the history was handed out after b, whatever the clocks of their nodes say.
func DecidedLater(a, b *cib.HistoryOp) bool {
	term, transition := DecidedBy(a.TransitionKey)
	t, n := DecidedBy(b.TransitionKey)
	return term > t || term == t && transition > n
}
