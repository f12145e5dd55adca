package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// claims reports the resources that may still run on a node although nothing is known of them there, and that therefore start
// nowhere else. What the next probe or stop settles, or a fencing that is reported anyway, is left out.
func (o *Outlook) claims() (out []notice) {
	if o.State == nil {
		return nil
	}
	left := map[string][]string{}
	unprobed := map[string][]*command.Claim{}
	for _, c := range o.State.UnsettledClaims() {
		n := o.Cluster.NodeByName(c.Node)
		switch {
		case n == nil || n.Unclean:
		case c.Doubt == command.DoubtUnprobed:
			unprobed[c.Node] = append(unprobed[c.Node], c.Claim)
		case c.Doubt == command.DoubtOffline && !n.ExpectedUp && !n.IsRemoteKind():
			left[c.Node] = append(left[c.Node], c.Resource)
		}
	}
	for _, n := range o.Cluster.Nodes { // these keep their history, so their claims say no more than that
		if n.IsRemoteKind() && leftOn(n) && !n.Connection.Removed {
			for _, r := range n.Running {
				left[n.Name] = append(left[n.Name], r.ConfigID)
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(left)) {
		out = append(out, o.leftRunning(node, left[node]))
	}
	for _, node := range slices.Sorted(maps.Keys(unprobed)) {
		out = append(out, unprobedNotice(node, o.Cluster.NodeByName(node).Online, unprobed[node]))
	}
	return append(out, o.refusedStarts()...)
}

func (o *Outlook) leftRunning(node string, resources []string) notice {
	n := notice{Level: levelAct, Node: node, Resource: resources[0], Offer: "clearstate",
		What: fmt.Sprintf("%s may still run on %s, which stopped without stopping it", admin.Some(resources), node),
		Does: "It starts nowhere else, and nothing monitors it.",
		Do:   fmt.Sprintf("Run crm cluster start on %s. If nothing runs there any more, confirm that: crm node clearstate %[1]s", node)}
	if conn := o.Cluster.NodeByName(node).Connection; conn != nil && stoppedOnPurpose(conn) {
		n.What = fmt.Sprintf("%s may still run on %s, whose connection is stopped", admin.Some(resources), node)
		n.Do = fmt.Sprintf("Connect it again: crm resource start %s. If nothing runs there any more, confirm that: crm node clearstate %[1]s", node)
	}
	if o.Cluster.Options.FencingEnabled {
		n.Does += fmt.Sprintf(" If it is managed again while %s is offline, that node is fenced.", node)
	}
	return n
}

func unprobedNotice(node string, online bool, claims []*command.Claim) notice {
	var resources []string
	for _, c := range claims {
		resources = append(resources, c.Resource)
	}
	id, _, _ := strings.Cut(resources[0], ":")
	n := notice{Level: levelAct, Node: node, Resource: id,
		What: fmt.Sprintf("%s may still run on %s, which cannot probe it (%s)", admin.Some(resources), node, claims[0].Reason),
		Does: "It may continue or be restarted where it ran, and is neither started nor promoted on another node. " +
			"If it is down for that alone and " + node + " goes offline, that node is fenced.",
		Do: fmt.Sprintf("Fix that on %s. If it does not run there, confirm that instead: crm resource clearstate %s %[1]s", node, id)}
	if !online {
		n.Does = "It is neither started nor promoted on another node."
		n.Do = fmt.Sprintf("Run crm cluster start on %s. If it does not run there, confirm that instead: crm resource clearstate %s %[1]s", node, id)
	}
	return n
}

// refusedStarts reports the alarm of a leader whose decision the dispatch check has refused.
func (o *Outlook) refusedStarts() (out []notice) {
	for _, st := range o.State.Document.Status.Nodes {
		if text, _ := cib.Value(st.Attributes, command.StartRefusedAttribute); text != "" {
			out = append(out, notice{Level: levelAct, Node: st.Name, What: "A decision went against the safety check: " + text,
				Does: "The service is not started twice. This is a fault of Quorate.",
				Do: fmt.Sprintf("Have it probed again (crm resource refresh), send us the file of crm report, and remove the alarm: crm node status-attr %s delete %s",
					st.Name, command.StartRefusedAttribute)})
		}
	}
	return out
}

// leftOn reports whether a node has stopped in order and may still run a resource.
func leftOn(n *model.Node) bool {
	return !n.Online && !n.Unclean && !n.ExpectedUp && len(n.Running) > 0 && (!n.IsRemoteKind() || disconnectedInOrder(n))
}

// disconnectedInOrder reports whether a remote node is offline because its connection was stopped, and not because it was lost.
func disconnectedInOrder(n *model.Node) bool {
	return n.Kind == model.RemoteNode && n.Connection != nil && !n.Online && (!n.Absent || n.Left)
}

// leftRunning reports whether a service may still run on such a node. It is then neither known to be up nor down.
func (s *service) leftRunning() bool {
	return slices.ContainsFunc(s.instances, func(r *model.Resource) bool {
		return slices.ContainsFunc(r.Active, leftOn) && (!s.promoted || r.Role == model.RolePromoted)
	})
}

// unprobed reports whether a failure is a probe that could not be made, of which a claim has a notice of its own.
func (o *Outlook) unprobed(f *model.FailedOp) bool {
	return o.State != nil && f.Resource != nil && f.Op.Status == command.StatusNoSecrets && f.Op.Operation == "monitor" &&
		o.State.Claim(cmp.Or(f.Resource.HistoryID, f.Resource.ID), f.Node.Name).Holds()
}
