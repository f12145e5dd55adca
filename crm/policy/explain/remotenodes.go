package explain

import (
	"fmt"

	"github.com/quorate/quorate/crm/policy/model"
)

// remoteSentences say what a connection or a launcher is for, and what the node of a resource depends on if it is no member.
func remoteSentences(r *model.Resource) (list []string) {
	switch n := r.RemoteNode; {
	case n == nil:
	case r.Connection && r.Launcher != nil:
		list = append(list, fmt.Sprintf("It is the connection to the node %s, and follows %s, which runs that node.", n.Name, r.Launcher.ID))
	case r.Connection:
		list = append(list, fmt.Sprintf("It is the connection to the remote node %s. Only members can hold it, and it moves without disturbing what runs there.", n.Name))
	default:
		list = append(list, fmt.Sprintf("It runs the node %s: what runs there stops when it does.", n.Name))
	}
	if r.Assigned == nil || r.Assigned.Connection == nil {
		return list
	}
	n, conn := r.Assigned, r.Assigned.Connection
	switch {
	case conn.Launcher == nil:
		return append(list, fmt.Sprintf("%s is a remote node, and its connection is %s.", n.Name, wantedOn(conn)))
	case n.Kind == model.BundleNode:
		return append(list, fmt.Sprintf("%s is the container of %s, which is %s.", n.Name, conn.Launcher.ID, wantedOn(conn.Launcher)))
	}
	return append(list, fmt.Sprintf("%s is a guest in %s, which is %s.", n.Name, conn.Launcher.ID, wantedOn(conn.Launcher)))
}

func wantedOn(r *model.Resource) string {
	if r.Assigned == nil {
		return "wanted nowhere"
	}
	return "wanted on " + r.Assigned.Name
}
