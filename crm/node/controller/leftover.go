package controller

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// Leave tells the member that its node was asked to stop. Without quorum it then stops all that the cluster manages
// here, whatever no-quorum-policy and the resources' "requires" would let run on.
func (m *Member) Leave() { m.leaving = true }

// Leftover names the resources that may be active here although the member is Quiet: those that it must not stop,
// and those that a live migration may bring.
func (m *Member) Leftover() []string { return m.leftover }

// findLeftover works Leftover out from a decision without quorum that has nothing more to do on this node.
func (m *Member) findLeftover(a *Answer) []string {
	if node := m.state.Document.Config.Node(m.cfg.Node); node != nil && node.Witness {
		return nil
	}
	seen := map[string]bool{} // resources whose state here the decision knew
	if st := a.Document.Status.Node(m.cfg.Node); st != nil {
		for i := range st.History {
			seen[withoutInstance(st.History[i].ID)] = true
		}
	}
	here, elsewhere := activeByLog(m.state, m.cfg.Node)
	names := slices.DeleteFunc(here, func(name string) bool { return seen[name] })
	for _, r := range a.Decision.Cluster.All {
		if r.Kind != cib.Primitive || r.FenceDevice {
			continue
		}
		name := withoutInstance(r.ID)
		active := slices.ContainsFunc(r.Active, func(n *model.Node) bool { return n.Name == m.cfg.Node })
		unprobed := !r.Managed && !seen[name]
		// The target of a migration is not asked before the source begins, so a node that is cut off cannot know of it.
		mayArrive := r.AllowMigrate && elsewhere[name]
		if active || unprobed || mayArrive {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// activeByLog returns the resources that the log has as active on the node, and those that are active, being changed
// or were last sent away on any other node.
func activeByLog(s *command.State, node string) (here []string, elsewhere map[string]bool) {
	elsewhere = map[string]bool{}
	for _, id := range s.ClaimedOn(node) {
		here = append(here, withoutInstance(id))
	}
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		for j := range st.History {
			h := &st.History[j]
			last := command.LastChange(h)
			switch name := withoutInstance(h.ID); {
			case st.Name == node && h.Active():
				here = append(here, name)
			case st.Name != node && (h.Active() || last != nil && last.Operation == cib.OpMigrateTo):
				elsewhere[name] = true
			}
		}
	}
	for i := range s.Pending {
		if p := &s.Pending[i]; p.Node != node && (p.Task == cib.OpStart || strings.HasPrefix(p.Task, "migrate_")) {
			elsewhere[withoutInstance(p.Resource)] = true
		}
	}
	return here, elsewhere
}

// withoutInstance is the id of a resource without the number of a clone's instance.
func withoutInstance(id string) string {
	name, _, _ := strings.Cut(id, ":")
	return name
}
