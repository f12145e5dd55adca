package command

import (
	"slices"
	"strconv"

	"github.com/quorate/quorate/crm/cib"
)

// NoConnections is why the connection to a remote node, a guest or the container of a bundle is not started.
const NoConnections = "remote and guest nodes cannot run in this cluster"

// withoutConnections has every member answer the probe of each connection with "not installed". New ones are refused (verify.Unsupported),
// but a stored configuration may have some. An attempt to start them would fail, and have the remote machine fenced or the guest restarted.
func (s *State) withoutConnections(ed *cib.Editor) {
	for _, id := range connections(s.Document.Config.Resources) {
		// The node is known to be off, so that it is not fenced for never having been seen.
		node := ed.Node(id, id)
		ed.Forget(node)
		st := ed.State(node)
		st.RemoteNode, st.InCCM, st.NodeFenced = "true", "false", "1"
		for _, m := range s.Members {
			if !m.Online || m.Removed {
				continue
			}
			i := ed.Node(m.Name, NodeStateID(m.NodeID))
			h := ed.History(i, id, cib.ResourceHistory{ID: id, Class: "ocf", Provider: "pacemaker", Type: "remote"})
			op := entryOf(&Pending{Node: m.Name, Task: "monitor", Resource: id, ExpectedRC: 7},
				&Result{CallID: 1, RC: rcNotInstalled, Status: StatusNotInstalled, ExitReason: NoConnections})
			op.ID = id + "_last_0"
			ed.State(i).History[h].Operations = []cib.HistoryOp{op}
		}
	}
}

// connections lists the ids of the connections that resources are or imply.
func connections(list []*cib.Resource) (ids []string) {
	for _, r := range list {
		guest, _ := cib.Value(r.Meta, "remote-node")
		switch {
		case r.Kind == cib.Group:
			ids = append(ids, connections(r.Members)...)
		case r.Kind == cib.Bundle && r.Bundle != nil && len(r.Members) > 0:
			for replica := range replicas(r.Bundle) {
				ids = append(ids, r.ID+"-"+strconv.Itoa(replica))
			}
		case r.Kind != cib.Primitive:
		case cib.IsConnectionAgent(r.Class, r.Provider, r.Type):
			ids = append(ids, r.ID)
		case guest != "":
			ids = append(ids, guest)
		}
	}
	return ids
}

// replicas is the number of containers of a bundle (docs/policy/inputs.md).
func replicas(b *cib.BundleSpec) int {
	for _, name := range [...]string{"replicas", "promoted-max", "masters"} {
		if at := slices.IndexFunc(b.Attributes, func(a cib.Attr) bool { return a.Name == name }); at >= 0 {
			if n, err := strconv.Atoi(b.Attributes[at].Value); err == nil && n > 0 {
				return min(n, MaxMembers)
			}
		}
	}
	return 1
}
