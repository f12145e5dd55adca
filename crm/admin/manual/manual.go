// Package manual runs the agents of resources by hand, beside the cluster: it chooses the nodes for one operation, and
// tries resources out on one node after the other. The node that runs an operation decides whether it may.
package manual

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// Everywhere is what stands for all nodes; in the field's shell it also says that other nodes are reached by ssh.
const Everywhere = "ssh"

func input(st *command.State) policy.Input {
	return policy.Input{Document: command.PolicyDocument(st, ""), Now: time.Now(), Quorate: true}
}

// Nodes chooses where an operation by hand is run. where is a node, Everywhere, or empty for where the resource is
// active. An empty name in the result means this node.
func Nodes(st *command.State, resource, op, where string) ([]string, error) {
	if where != "" && where != Everywhere {
		return []string{where}, nil
	}
	view, err := policy.State(input(st))
	if err != nil {
		return nil, err
	}
	var active []string
	for _, r := range view.All {
		if r.Kind == cib.Primitive && (r.ID == resource || r.ConfigID == resource) {
			for _, n := range r.Active {
				if !slices.Contains(active, n.Name) {
					active = append(active, n.Name)
				}
			}
		}
	}
	switch {
	case op == "start" && where == "":
		return []string{""}, nil
	case op == "start":
		return nil, admin.Failf("which-node", "%s would be started on several nodes", resource).Next("name one node")
	case where == Everywhere && op == "monitor":
		return online(view), nil
	case len(active) == 0:
		return []string{""}, nil
	case len(active) == 1 || where == Everywhere:
		return active, nil
	}
	return nil, admin.Failf("which-node", "%s is active on %s", resource, strings.Join(active, ", ")).
		Next("name one of these nodes, or say \"ssh\" for all of them")
}

// online lists the members that can run resources.
func online(view *model.Cluster) (names []string) {
	for _, n := range view.Nodes {
		if n.Online && !n.Unclean && !n.IsRemoteKind() && !n.ProbesDisabled {
			names = append(names, n.Name)
		}
	}
	return names
}

// Succeeded reports whether an operation by hand came to what it is for. A monitor is to tell, whatever that is.
func Succeeded(op string, r *api.RunReply) bool {
	return r.Complete && (r.RC == 0 || op == "monitor" && (r.RC == 7 || r.RC == 8))
}

// Outcome says in words how an operation by hand has ended.
func Outcome(r *api.RunReply) string {
	text := r.Status
	if r.Complete {
		text = fmt.Sprintf("%s (exit code %d)", r.Code, r.RC)
	}
	if r.Reason != "" {
		text += ": " + r.Reason
	}
	return text
}
