package cib

import (
	"cmp"
	"slices"
	"strings"
)

// Node is the configuration of a node by its name; nil = it has none.
func (c *Configuration) Node(name string) *Node {
	return at(c.Nodes, func(n *Node) bool { return n.Name == name })
}

// Node is the state of a node by its name; nil = it has none.
func (s *Status) Node(name string) *NodeState {
	return at(s.Nodes, func(n *NodeState) bool { return n.Name == name })
}

// Resource is what a node did with a resource; nil = nothing, or the node has no state.
func (n *NodeState) Resource(id string) *ResourceHistory {
	if n == nil {
		return nil
	}
	return at(n.History, func(h *ResourceHistory) bool { return h.ID == id })
}

// Active reports whether the newest operation left the resource running, or found it so. One that failed says no: what a failure means is
// for the policy to say.
func (h *ResourceHistory) Active() bool {
	if len(h.Operations) == 0 {
		return false
	}
	newest := slices.MaxFunc(h.Operations, func(a, b HistoryOp) int { return cmp.Compare(a.CallID, b.CallID) })
	switch newest.RC {
	case 0, 8, 190, 191: // success, promoted, and both degraded
		return newest.Operation != OpStop && newest.Operation != OpMigrateTo
	}
	return false
}

// IsConnectionAgent reports whether the agent is that of a connection to a remote node.
func IsConnectionAgent(class, provider, typ string) bool {
	return strings.EqualFold(class, "ocf") && strings.EqualFold(provider, "pacemaker") && strings.EqualFold(typ, "remote")
}

func at[T any](list []T, is func(*T) bool) *T {
	for i := range list {
		if is(&list[i]) {
			return &list[i]
		}
	}
	return nil
}
