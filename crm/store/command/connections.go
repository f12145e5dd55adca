package command

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// NoConnections is why no connection to a remote node, a guest or the container of a bundle is started below Level4.
const NoConnections = "remote and guest nodes need feature level 4: finish the upgrade (crm cluster upgrade status)"

// NotJoined is why the connection to a machine without a key is not started.
func NotJoined(name string) string {
	return name + ` has not joined: make a token with "crm cluster token create --remote ` + name + `", and use it there with "crm cluster join --remote"`
}

// showRemotes tells a decision what is known of remote nodes beyond their history (docs/policy/state.md 4). It returns the entries that
// the list of nodes lacks.
func (s remotePart) showRemotes(ed *cib.Editor) []cib.Node {
	configured, claimed := connections(&s.Document.Config), s.claims().claimedNodes()
	for _, name := range slices.Sorted(maps.Keys(configured)) {
		r := s.Remote(name)
		showReach(ed, name, r)
		if !r.Vacant() || claimed(name) { // a live migration may have arrived after its fencing
			continue
		}
		switch {
		case s.Feature < Level4:
			s.cannotConnect(ed, name, NoConnections)
		case r == nil && !configured[name].bundle:
			s.cannotConnect(ed, name, NotJoined(name))
		}
		showVacant(ed, name)
	}
	return s.showDeleted(ed, configured)
}

func showReach(ed *cib.Editor, name string, r *RemoteNode) {
	at := ed.Node(name, name)
	if r != nil && r.Left {
		ed.SetTransient(at, cib.LeftAttribute, "true")
	}
	if r != nil && r.Absent {
		ed.SetTransient(at, cib.AbsentAttribute, "true")
	} else if !r.Vacant() {
		ed.SetTransient(at, cib.ResumableAttribute, "true")
	}
}

func showVacant(ed *cib.Editor, name string) {
	at := ed.Node(name, name)
	ed.SetTransient(at, cib.VacantAttribute, "true")
	st := ed.State(at)
	st.RemoteNode, st.InCCM, st.NodeFenced = "true", "false", "1"
}

// cannotConnect has every member answer the probe of a connection with "not installed". An attempt to start it would fail, and have a
// guest restarted before anybody can let it join.
func (s remotePart) cannotConnect(ed *cib.Editor, name, reason string) {
	ed.Forget(ed.Node(name, name))
	for _, m := range s.Members {
		if !m.Online || m.Removed {
			continue
		}
		i := ed.Node(m.Name, NodeStateID(m.NodeID))
		h := ed.History(i, name, cib.ResourceHistory{ID: name, Class: "ocf", Provider: "pacemaker", Type: "remote"})
		op := entryOf(&Pending{Node: m.Name, Task: "monitor", Resource: name, ExpectedRC: rcNotRunning},
			&Result{CallID: 1, RC: rcNotInstalled, Status: StatusNotInstalled, ExitReason: reason})
		op.ID = name + "_last_0"
		ed.State(i).History[h].Operations = []cib.HistoryOp{op}
	}
}

// connection is what the configuration says of the connection to a remote node.
type connection struct {
	bundle bool // the node is a container, which needs no key
}

// IsContainer reports whether a node is the container of a bundle.
func (s *State) IsContainer(node string) bool {
	if r := s.Remote(node); r != nil {
		return len(r.Node.Key) == 0
	}
	return connections(&s.Document.Config)[node].bundle
}

// connections finds the connections that resources are or imply, by the name of their node.
func connections(c *cib.Configuration) (found map[string]connection) {
	for _, n := range c.RemoteNodes() {
		if found == nil {
			found = map[string]connection{}
		}
		found[n.Name] = connection{n.Container}
	}
	return found
}
