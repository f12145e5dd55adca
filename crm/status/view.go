package status

import (
	"strings"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
)

// ViewNode is a node as programs see it.
func ViewNode(n *model.Node) api.Node {
	v := api.Node{Name: n.Name, ID: n.ID, State: NodeState(n), Online: n.Online, Unclean: n.Unclean, Standby: n.Standby, Maintenance: n.Maintenance, Attributes: map[string]string{}}
	for name, value := range n.Attributes {
		if !strings.HasPrefix(name, "#") {
			v.Attributes[name] = value
		}
	}
	for _, r := range n.Running {
		v.Running = append(v.Running, r.ID)
	}
	v.Kind = NodeKind(n)
	if conn := n.Connection; conn != nil {
		if relay := conn.Current(); relay != nil && relay.Online && n.Online && conn.PendingTask != "start" {
			v.Relay = relay.Name
		}
		if conn.Launcher != nil {
			v.Launcher = conn.Launcher.ID
		}
	}
	if host := hostOf(n); host != nil {
		v.Host = host.Name
	}
	if n.Config != nil {
		for _, l := range n.Config.Links {
			v.Addresses = append(v.Addresses, api.Link{Name: l.Link, Address: l.Address})
		}
	}
	return v
}

// NodeKind is "remote", "guest" or "container", and empty for a member.
func NodeKind(n *model.Node) string {
	return [...]string{model.ClusterNode: "", model.RemoteNode: "remote", model.GuestNode: "guest", model.BundleNode: "container"}[n.Kind]
}

// Role is the role of a primitive as it is shown: a promotable one that was merely started is unpromoted.
func Role(r *model.Resource) model.Role {
	if r.Role == model.RoleStarted && r.InPromotable() {
		return model.RoleUnpromoted
	}
	return r.Role
}

// ViewResource is a resource as programs see it, with those in it.
func ViewResource(r *model.Resource) api.Resource {
	v := api.Resource{ID: r.ID, Kind: r.Kind.String(), Managed: r.Managed, Failed: r.Failed, Degraded: r.Degraded, Blocked: r.Blocked, Removed: r.Removed, Pending: r.PendingTask}
	if r.Kind == cib.Primitive {
		v.Agent = r.Class + ":" + r.Type
		if r.Provider != "" {
			v.Agent = r.Class + ":" + r.Provider + ":" + r.Type
		}
		v.Role = Role(r).String()
		for _, n := range r.Active {
			v.Nodes = append(v.Nodes, n.Name)
		}
	}
	for _, child := range r.Children {
		v.Resources = append(v.Resources, ViewResource(child))
	}
	return v
}

// ViewFailures are the failed operations as programs see them.
func ViewFailures(c *model.Cluster) []api.Failure {
	out := []api.Failure{}
	for _, f := range c.FailedOps {
		id := ""
		if f.Resource != nil {
			id = f.Resource.ID
		}
		out = append(out, api.Failure{Resource: id, Node: f.Node.Name, Operation: f.Op.Operation, RC: f.Op.RC, Reason: f.Op.ExitReason, Time: f.Op.LastRCChange, Output: f.Op.Output})
	}
	return out
}
