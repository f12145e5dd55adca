package command

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// handOverRenamed lets a service go on running that is renamed while the cluster leaves it alone. On each node that is online its
// claim passes to the new name, which a probe then confirms, and the old name is given up instead of being stopped.
//
// was and now are the primitives that differ before and after a change of the configuration.
func (n claimPart) handOverRenamed(before *cib.Configuration, was, now map[string]*cib.Resource, out *Outcome) {
	var unmanaged func(id string) bool
	var added, gone map[string][]string
	for _, old := range slices.Clone(n.Claims) { // setClaim adds to the list
		m, r := n.Node(old.Node), was[old.Resource]
		if r == nil || now[old.Resource] != nil || old.State != ClaimActive || m == nil || !m.Online {
			continue
		}
		if unmanaged == nil {
			unmanaged = n.unmanagedIn(before)
			added, gone = byDefinition(now, was), byDefinition(was, now)
		}
		if !unmanaged(r.ID) && !n.leavesRemovedAlone(n.Document.Status.Node(old.Node)) || n.changing(old) {
			continue
		}
		key := definitionKey(r)
		if len(added[key]) != 1 || len(gone[key]) != 1 || n.Claim(added[key][0], old.Node).Holds() {
			continue
		}
		c := *old
		c.Resource = added[key][0]
		n.setClaim(c, out)
		n.setClaim(Claim{Resource: old.Resource, Node: old.Node, State: ClaimGivenUp}, out)
		ed := cib.NewEditor(n.Document)
		at := ed.Node(old.Node, NodeStateID(m.NodeID))
		clearFailures(ed, at, old.Resource, "", 0)
		ed.DeleteHistory(at, old.Resource)
		n.Document = ed.Document()
	}
}

// changing reports whether an operation is under way that may change what a claim says.
func (s claimPart) changing(c *Claim) bool {
	return slices.ContainsFunc(s.Pending, func(p Pending) bool { return p.Resource == c.Resource && p.Task != cib.OpCancel })
}

// byDefinition lists, by definitionKey, the primitives that are in one set and not in the other.
func byDefinition(in, notIn map[string]*cib.Resource) map[string][]string {
	ids := map[string][]string{}
	for id, r := range in {
		if notIn[id] == nil && r.Kind == cib.Primitive {
			key := definitionKey(r)
			ids[key] = append(ids[key], id)
		}
	}
	return ids
}
