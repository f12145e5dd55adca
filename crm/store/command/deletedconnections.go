package command

import "github.com/quorate/quorate/crm/cib"

// showDeleted tells a decision of the nodes that no resource provides any more. Each has to stay a node while resources may run there:
// by the history of its connection or, when that is closed, by one of the entries that are returned.
func (s remotePart) showDeleted(ed *cib.Editor, configured map[string]connection) (entries []cib.Node) {
	for _, r := range s.Remotes {
		name := r.Node.Name
		if _, ok := configured[name]; ok || r.Vacant() {
			continue
		}
		if r.Launcher != "" && !r.Node.Online { // what it has is left alone until its launcher has stopped
			for _, attribute := range [...]string{cib.DeletedGuestAttribute, cib.ResumableAttribute, "maintenance"} {
				ed.SetTransient(ed.Node(name, name), attribute, "true")
			}
		} else {
			showReach(ed, name, r)
		}
		if r.Node.Online {
			s.showHeld(ed, r)
		} else if s.Document.Config.Node(name) == nil && len(s.ClaimedOn(name)) > 0 {
			entries = append(entries, *(&cib.RemoteNode{Name: name}).Entry())
		}
	}
	for _, st := range ed.Document().Status.Nodes {
		for j := range st.History {
			if h := &st.History[j]; cib.IsConnectionAgent(h.Class, h.Provider, h.Type) {
				if _, ok := configured[h.ID]; !ok {
					s.completeConnection(ed, &st, h)
				}
			}
		}
	}
	return entries
}

// showHeld puts back the history of an open connection that a refresh has erased. No probe would find one that is not configured.
func (s remotePart) showHeld(ed *cib.Editor, r *RemoteNode) {
	name, relay := r.Node.Name, s.Member(r.Relay)
	if relay == nil || s.Document.Status.Node(relay.Name).Resource(name) != nil {
		return
	}
	n := ed.Node(relay.Name, NodeStateID(relay.NodeID))
	at := ed.History(n, name, cib.ResourceHistory{ID: name, Class: "ocf", Provider: "pacemaker", Type: "remote"})
	probe := &Pending{Node: relay.Name, Task: cib.OpMonitor, Resource: name, ExpectedRC: rcNotRunning}
	op := entryOf(probe, &Result{CallID: 1, LastChange: -1})
	op.ID = entryID(probe)
	ed.Record(n, at, op)
}

// completeConnection adds to the history h of a deleted connection on a member what the configuration has said of it.
func (s remotePart) completeConnection(ed *cib.Editor, member *cib.NodeState, h *cib.ResourceHistory) {
	r := s.Remote(h.ID)
	if r.Vacant() && s.Member(h.ID) == nil {
		showVacant(ed, h.ID) // else it would be fenced as one that was never seen
	}
	if r != nil && r.Launcher != "" { // which has to stop after what runs in the guest
		n := ed.Node(member.Name, member.ID)
		at := ed.History(n, h.ID, *h)
		ed.State(n).History[at].Container = r.Launcher
		ed.SetTransient(ed.Node(h.ID, h.ID), cib.DeletedGuestAttribute, "true")
	}
}
