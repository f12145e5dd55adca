package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// arrivalInterval is how often a node without quorum probes for resources that a live migration may have brought.
const arrivalInterval = 3 * time.Second

// arrivals lets a node without quorum find what arrives by a live migration. The leader may dispatch one in the moment before it
// misses this node, and the hypervisors have a network of their own: this node then runs a machine of which its log says nothing.
type arrivals struct {
	resources []string      // may migrate and are not active here, by the last decision
	due       time.Duration // when they are probed next (monotonic)
}

// decided notes which resources could arrive on a node.
func (a *arrivals) decided(c *model.Cluster, node string) {
	a.resources = nil
	for _, r := range c.All {
		here := slices.ContainsFunc(r.Active, func(n *model.Node) bool { return n.Name == node })
		if r.Kind == cib.Primitive && r.AllowMigrate && r.Managed && !here {
			a.resources = append(a.resources, r.ID)
		}
	}
}

// forget returns the state without what a node knows of the resources that could arrive, if it is time to probe them again.
func (a *arrivals) forget(s *command.State, node string, now time.Duration) *command.State {
	st := s.Document.Status.Node(node)
	if len(a.resources) == 0 || now < a.due || st == nil {
		return s
	}
	a.due = now + arrivalInterval
	ed := cib.NewEditor(s.Document)
	at := ed.Node(st.Name, st.ID)
	for _, id := range a.resources {
		ed.DeleteHistory(at, id)
	}
	n := *s
	n.Document = ed.Document()
	return &n
}

// repeatsProbe reports whether the result of a probe without quorum only says again what the last result of its resource in the
// outbox says, or else the history. Such a result is not kept: the probes of arrivals go on for as long as the node has no quorum, and
// in the history each would take the place of the stop that tells how a live migration ended.
func (m *Member) repeatsProbe(r *command.Result) bool {
	for _, last := range slices.Backward(m.outbox) {
		if last.Local != nil && last.Local.Resource == r.Local.Resource {
			return r.Local.Task == cib.OpMonitor && last.Local.Task == cib.OpMonitor && last.RC == r.RC && last.Status == r.Status
		}
	}
	id, own := r.Local.Resource, m.state.Member(m.cfg.Node)
	known := own != nil && own.Incarnation == m.cfg.Incarnation && m.state.Document.Status.Node(m.cfg.Node).Resource(id) != nil
	nothing := r.Local.Task == cib.OpMonitor && r.Status == command.StatusDone && r.RC == notRunning
	return known && nothing && slices.Contains(m.arrivals.resources, id) && !m.state.Claim(id, m.cfg.Node).Holds()
}
