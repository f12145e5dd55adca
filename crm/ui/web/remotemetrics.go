package web

import (
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// remoteNodes are the metrics of the nodes that are no members, and of bundles.
func remoteNodes(out samples, c *model.Cluster, st *command.State) {
	for _, n := range c.Nodes {
		if !n.IsRemoteKind() {
			continue
		}
		v, unreached := status.ViewNode(n), 0
		if r := st.Remote(n.Name); r != nil {
			unreached = len(r.Unreached)
		}
		out.add("quorate_remote_node_info", "What a node is that is no member, which member is connected to it, and where a guest or container runs.", 1,
			"node", n.Name, "kind", v.Kind, "relay", v.Relay, "host", v.Host)
		out.add("quorate_remote_node_unreached", "Members that have failed to reach the node, and still do.", float64(unreached), "node", n.Name)
	}
	for _, r := range c.Resources {
		if r.Bundle == nil {
			continue
		}
		running, wanted := health.Replicas(r)
		const help = "Replicas of a bundle that should run, and that do."
		out.add("quorate_bundle_replicas", help, float64(wanted), "bundle", r.ID, "state", "wanted")
		out.add("quorate_bundle_replicas", help, float64(running), "bundle", r.ID, "state", "running")
	}
}
