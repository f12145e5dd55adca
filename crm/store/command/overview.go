package command

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Overview is what a short display of the cluster needs: the status without details of operations, the configuration without
// constraints. In a large cluster nearly all resources are quiet: started once, looked for elsewhere, and nothing else is known
// of them. Of these only the agent, the meta-attributes and one operation are left. Whatever failed, moves or is under way is there whole.
func (s *State) Overview() *State {
	out := &State{ClusterID: s.ClusterID, Name: s.Name, Feature: s.Feature, Index: s.Index, Term: s.Term, Members: s.Members,
		Revision: s.Revision, Transition: s.Transition, Pending: s.Pending, Fencing: s.Fencing, StatusRevision: s.StatusRevision, Links: s.Links,
		Removed: s.Removed, Untried: s.Untried, Takeover: s.Takeover, TieBreaker: s.TieBreaker, Agreement: s.Agreement, Remotes: s.Remotes}
	if n := len(s.Changes); n > 0 {
		last := *s.Changes[n-1]
		last.Undo = nil
		out.Changes = []*ChangeRecord{&last}
	}
	doc := *s.Document
	out.Document = &doc
	c := &doc.Config
	c.Targets, c.Groups, c.Roles, c.Users, c.Alerts = nil, nil, nil, nil, nil
	if !slices.ContainsFunc(c.Constraints, func(k cib.Constraint) bool { return k.Kind == cib.Ticket }) { // the loss of a ticket shows
		c.Constraints = nil
	}

	quiet := s.quiet()
	unsettled := map[*Claim]bool{}
	for _, c := range s.UnsettledClaims() {
		unsettled[c.Claim] = true
	}
	for _, c := range s.Claims {
		// The others say no more than the history. A remote node whose connection was deleted stays a node by its claims.
		if r := s.Remote(c.Node); unsettled[c] || r != nil && !r.Node.Online && c.Holds() {
			out.Claims = append(out.Claims, c)
			delete(quiet, c.Resource)
		}
	}
	brief := func(list []*cib.Resource) []*cib.Resource {
		list = slices.Clone(list)
		for i, r := range list {
			if _, ok := quiet[r.ID]; ok {
				list[i] = &cib.Resource{Kind: r.Kind, ID: r.ID, Class: r.Class, Provider: r.Provider, Type: r.Type, Meta: r.Meta}
			}
		}
		return list
	}
	c.Resources = brief(c.Resources)
	for i, r := range c.Resources {
		if r.Kind == cib.Group {
			group := *r
			group.Members = brief(r.Members)
			c.Resources[i] = &group
		}
	}

	doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		var known []cib.ResourceHistory
		for j := range n.History {
			h := &n.History[j]
			switch at, ok := quiet[h.ID]; {
			case !ok:
				known = append(known, *h)
			case at == i || at < 0: // that it is nowhere else goes without saying
				op := newest(h.Operations)
				known = append(known, cib.ResourceHistory{ID: h.ID, Operations: []cib.HistoryOp{{ID: op.ID, Operation: op.Operation, CallID: op.CallID,
					RC: op.RC, TransitionKey: op.TransitionKey, LastRCChange: op.LastRCChange}}})
			}
		}
		n.History = known
	}
	return out
}

// quiet finds the resources of which there is nothing to tell but where they are: the place of the node in the status, or -1 where they
// are stopped.
func (s *State) quiet() map[string]int {
	out := make(map[string]int)
	c := s.Document.Config
	c.Constraints = nil
	add := func(list []*cib.Resource) {
		for _, r := range list {
			if plain(r) {
				out[r.ID] = -1
			}
		}
	}
	add(c.Resources)
	for _, r := range c.Resources {
		if r.Kind == cib.Group {
			add(r.Members)
		}
	}
	cib.EachReference(&c, func(ref cib.Reference) {
		switch ref.Target {
		case cib.ToSet, cib.ToPair, cib.ToRule, cib.ToOperations, cib.ToOperation:
			clear(out) // what is left out may be meant
		}
	})
	for i := range s.Pending {
		delete(out, s.Pending[i].Resource)
	}
	failed := func(sets []cib.AttributeSet) {
		for i := range sets {
			for _, p := range sets[i].Pairs {
				for _, prefix := range [...]string{"fail-count-", "last-failure-"} {
					if id, ok := strings.CutPrefix(p.Name, prefix); ok {
						id, _, _ = strings.Cut(id, "#")
						delete(out, id)
					}
				}
			}
		}
	}
	for i := range c.Nodes {
		failed(c.Nodes[i].Attributes)
	}
	for i := range s.Document.Status.Nodes {
		n := &s.Document.Status.Nodes[i]
		failed(n.Attributes)
		m := s.Node(n.Name)
		for j := range n.History {
			h := &n.History[j]
			at, ok := out[h.ID]
			if !ok {
				continue
			}
			switch op := newest(h.Operations); {
			case op == nil || h.ShutdownLock != "" || h.Container != "":
				delete(out, h.ID)
			case op.Operation != "start": // it is not there
			case at < 0 && m != nil && m.Online:
				out[h.ID] = i
			default:
				delete(out, h.ID)
			}
		}
	}
	return out
}

// plain reports whether all that is shown of a resource follows from its agent, meta-attributes and history.
func plain(r *cib.Resource) bool {
	if r.Kind != cib.Primitive || r.Template != "" || r.Class == "stonith" || r.Type == "remote" {
		return false
	}
	for i := range r.Meta {
		if slices.ContainsFunc(r.Meta[i].Pairs, func(p cib.NVPair) bool { return strings.HasPrefix(p.Name, "remote-") }) {
			return false
		}
	}
	return true
}

// newest returns the operation that says whether a resource is active: a start, a stop, or a probe that found nothing. It is nil
// where anything else is recorded, or a result that was not expected.
func newest(ops []cib.HistoryOp) (last *cib.HistoryOp) {
	for i := range ops {
		op := &ops[i]
		_, key, _ := strings.Cut(op.TransitionKey, ":")
		_, key, _ = strings.Cut(key, ":")
		expected, _, _ := strings.Cut(key, ":")
		if op.Status != 0 || op.CallID < 0 || op.ID == "" || strings.HasSuffix(op.ID, "_last_failure_0") || expected != strconv.Itoa(op.RC) {
			return nil
		}
		switch {
		case op.Operation == "monitor" && op.Interval > 0 && op.RC == 0:
			continue
		case (op.Operation == "start" || op.Operation == "stop") && op.RC == 0, op.Operation == "monitor" && op.Interval == 0 && op.RC == 7:
		default:
			return nil
		}
		if last == nil || op.CallID > last.CallID {
			last = op
		}
	}
	return last
}
