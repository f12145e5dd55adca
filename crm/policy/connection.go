package policy

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/values"
)

// Connection is what a decision takes the connection to a remote node to be, on one member.
type Connection struct {
	// Unmanaged says that no decision starts or stops it: it, its launcher, the member or the cluster is unmanaged or in maintenance.
	Unmanaged bool
	Params    map[string]string
}

// ConnectionOn reads the connection to a node from the document, with defaults, rules and references. It unpacks only the resource that provides
// the node. ok is false if none does.
func ConnectionOn(doc *cib.Document, node, member string, now time.Time) (found Connection, ok bool) {
	part := *cib.Resolve(doc)
	part.Config.Resources = slices.DeleteFunc(slices.Clone(part.Config.Resources), func(r *cib.Resource) bool {
		return r.Kind != cib.Template && (&cib.Configuration{Resources: []*cib.Resource{r}}).RemoteNode(node) == nil
	})
	part.Config.Constraints, part.Config.Tags = nil, nil
	part.Status = cib.Status{}
	if st := doc.Status.Node(member); st != nil {
		part.Status.Nodes = []cib.NodeState{*st}
		part.Status.Nodes[0].History = nil
	}
	c, err := State(Input{Document: &part, Now: now, Quorate: true})
	if err != nil {
		return found, false
	}
	n, on := c.NodeByName(node), c.NodeByName(member)
	if n == nil || n.Connection == nil {
		return found, false
	}
	r := n.Connection
	found.Unmanaged = !r.Managed || r.Launcher != nil && !r.Launcher.Managed || on != nil && on.Maintenance
	found.Params = values.Params(c, r, on)
	return found, true
}
