package node

import (
	"slices"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/store/command"
)

// Found is a resource that was started on this machine before this process, and may be active.
type Found struct {
	Resource string
	Agent    agents.Ref
}

// found are those that the cluster may not know of. It probes what is configured when a process joins; what was removed from the
// configuration before its stop was handed out would run on for ever.
type found struct {
	list  []Found
	index uint64 // of the state that they were compared with last
}

// Inherit tells what may be active from before this process, by the runner's record.
func (n *Node) Inherit(list []Found) { n.found = found{list: slices.Clone(list)} }

// lookForUnknown has this node look for what was started here and is neither configured nor in its history. What it finds gets into
// the history, and the cluster does with it as with all that was removed.
func (n *Node) lookForUnknown() {
	s := n.con.state
	if len(n.found.list) == 0 || n.found.index == s.Index {
		return
	}
	n.found.index = s.Index
	n.found.list = slices.DeleteFunc(n.found.list, func(f Found) bool {
		c := s.Claim(f.Resource, n.cfg.Name)
		return inHistory(s, n.cfg.Name, f.Resource) || c != nil && c.State == command.ClaimGivenUp
	})
	if len(n.found.list) == 0 {
		return
	}
	configured := command.ConfiguredIn(&s.Document.Config)
	n.found.list = slices.DeleteFunc(n.found.list, func(f Found) bool {
		if configured(f.Resource) || slices.ContainsFunc(s.Pending, func(p command.Pending) bool { return p.Node == n.cfg.Name && p.Resource == f.Resource }) {
			return false // it may be removed before it was probed
		}
		n.note(Info, "a resource that is not configured was started here: it is looked for", "resource", f.Resource)
		n.member.Look(f.Resource, f.Agent.Class, f.Agent.Provider, f.Agent.Type, n.wall)
		return true
	})
}

// inHistory reports whether the cluster knows what became of a resource on a node.
func inHistory(s *command.State, node, resource string) bool {
	return s.Document.Status.Node(node).Resource(resource) != nil
}
