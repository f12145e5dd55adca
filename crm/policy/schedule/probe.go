package schedule

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/assign"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/values"
)

// probes asks for the present state of every resource on every node where it is not known
// (docs/policy/actions.md 6).
func (s *scheduler) probes() {
	c := s.c
	if !c.Options.StartupProbes {
		return
	}
	s.alike = s.probedAlike()
	s.restricted = slices.ContainsFunc(c.Locations, func(l *model.Location) bool { return l.Discovery == model.DiscoverNever }) ||
		slices.ContainsFunc(c.Nodes, func(n *model.Node) bool { return n.Kind != model.ClusterNode })
	var steps []probeStep
	var concerning stepsByNode
	for _, n := range c.Nodes {
		if !n.Online {
			if n.Kind == model.RemoteNode && action.ConnectionState(c, n) == action.StateFailed {
				action.FenceUnreachable(c, n, "the connection is unrecoverable")
			}
			continue
		}
		if n.Unclean || n.ProbesDisabled {
			continue
		}
		for _, i := range concerning.of(n) {
			if step := &steps[i]; step.single != nil {
				s.probe(step.single, n)
			} else {
				step.rows.Add(n)
			}
		}
		if steps == nil { // the first node shows which resources have rows
			for _, r := range c.Resources {
				s.probe(r, n)
			}
			steps = s.probeSteps(make([]probeStep, 0, 8), c.Resources)
			concerning = s.sortSteps(steps)
		}
	}
	for i := range steps {
		steps[i].rows.End()
	}
	// Relations between the same actions that share an effect are ignored, so that those of the probes that
	// also hold the start back had to be written down first.
	for _, p := range s.probed {
		s.order(p.r, monitor, p.starting, start, model.Seq)
	}
}

// probeStep is a part of what is probed on each node: one resource that has to be asked, or rows that take every node.
type probeStep struct {
	single *model.Resource
	rows   model.Abreast
}

// stepsByNode says which steps concern a node, by their numbers. Among many nodes a resource is often looked for on a few.
type stepsByNode struct {
	all  []int
	few  map[int][]int // by Node.Index
	last []int         // the answer before, whose room is used again
}

// fewNodes is the part of the nodes up to which a resource is listed with each of them.
const fewNodes = 4

func (s *scheduler) sortSteps(steps []probeStep) stepsByNode {
	by := stepsByNode{few: map[int][]int{}}
	var on []*model.Node
	for i := range steps {
		r := steps[i].single
		if r == nil || r.Kind != cib.Primitive || s.everywhere(r) {
			by.all = append(by.all, i)
			continue
		}
		on = on[:0]
		for _, n := range s.c.Nodes {
			if Discovered(r, n) {
				on = append(on, n)
			}
		}
		if len(on)*fewNodes > len(s.c.Nodes) {
			by.all = append(by.all, i)
			continue
		}
		for _, n := range on {
			by.few[n.Index] = append(by.few[n.Index], i)
		}
	}
	return by
}

// of returns the steps for a node in their order. The list holds until the next call.
func (by *stepsByNode) of(n *model.Node) []int {
	few := by.few[n.Index]
	if len(few) == 0 {
		return by.all
	}
	by.last = append(append(by.last[:0], by.all...), few...)
	slices.Sort(by.last)
	return by.last
}

// probeSteps appends the steps for resources that have been probed on one node.
func (s *scheduler) probeSteps(steps []probeStep, resources []*model.Resource) []probeStep {
	for _, r := range resources {
		last := len(steps) - 1
		switch {
		case r.Kind == cib.Group:
			steps = s.probeSteps(steps, r.Children)
		case r.Row == nil || slices.Contains(r.Known, true) || !s.everywhere(r):
			steps = append(steps, probeStep{single: r})
		case last < 0 || steps[last].single != nil || !steps[last].rows.Join(r.Row):
			var step probeStep
			if !step.rows.Join(r.Row) {
				step.single = r
			}
			steps = append(steps, step)
		}
	}
	return steps
}

// probedAlike reports whether the probes of a resource differ by nothing but their node.
func (s *scheduler) probedAlike() bool {
	c := s.c
	if c.UnfencingInUse || c.Options.Placement != model.PlaceDefault {
		return false
	}
	for _, n := range c.Nodes {
		if !n.Online || n.Unclean || n.ProbesDisabled {
			continue
		}
		if n.Kind != model.ClusterNode || n.Pending {
			return false
		}
	}
	return true
}

// probedStart is a resource that is probed and what starts after that: itself or its clone.
type probedStart struct{ r, starting *model.Resource }

// probe creates the probes of r on n; it reports whether there is one.
func (s *scheduler) probe(r *model.Resource, n *model.Node) bool {
	switch r.Kind {
	case cib.Group:
		any := false
		for _, m := range r.Children {
			if s.probe(m, n) {
				any = true
			}
		}
		return any
	case cib.Clone:
		return s.probeClone(r, n)
	case cib.Bundle:
		return s.probeBundle(r, n)
	}
	return s.probePrimitive(r, n)
}

func (s *scheduler) probePrimitive(r *model.Resource, n *model.Node) bool {
	if r.Row != nil && !r.KnownOn(n) && s.everywhere(r) {
		r.Row.Add(n) // the rest is the same on all nodes, and was asked when the row began
		return true
	}
	if r.KnownOn(n) || r.Removed || (r.Launcher != nil && !r.Connection) {
		return false
	}
	if n.IsRemoteKind() && (r.FenceDevice || r.Connection) {
		return false
	}
	if n.IsGuestKind() && r.RemoteNode != nil && !r.Connection {
		return false
	}
	if !s.everywhere(r) && !Discovered(r, n) {
		return false
	}
	top, starting := r.Top(false), r
	if top.Kind == cib.Clone {
		starting = top
	}
	if n.IsGuestKind() && n.Connection != nil && n.Connection.Launcher != nil {
		l := n.Connection.Launcher
		switch {
		case l.Role == model.RoleStopped:
			if l.Assigned != nil && !l.KnownOn(l.Assigned) {
				s.order(l, monitor, starting, start, model.Seq)
			}
			return false
		case n.Reset, n.Unclean, l.Failed, l.Next == model.RoleStopped, l.Assigned != nil && !l.ActiveOn(l.Assigned):
			// The container goes down, and with it all that may run in it.
			s.order(l, stop, starting, start, model.Seq)
			return false
		}
	}
	if s.inRow(r, starting, n) {
		return true
	}
	p := action.Probe(s.c, r, n)
	p.Optional = false
	action.AfterUnfencing(s.c, r, n, p, model.Seq)
	if !r.ActiveOn(n) {
		p.TargetRC = 7
	} else if r.Role == model.RolePromoted {
		p.TargetRC = 8
	}
	if !p.Runnable && !starting.AnyActive() {
		s.orderBefore(p, starting, start, model.Seq|model.Gate)
	} else if s.starts == nil || !s.starts[r.Index] {
		if s.starts == nil {
			s.starts = make([]bool, len(s.c.All))
		}
		s.starts[r.Index] = true
		s.probed = append(s.probed, probedStart{r, starting})
	}
	if action.FindTask(starting, reload, nil) != nil {
		s.orderBefore(p, starting, reload, model.Seq)
	}
	return true
}

// Discovered reports whether the location constraints (resource-discovery) have r looked for on n. Known once package assign has
// prepared the resources.
func Discovered(r *model.Resource, n *model.Node) bool {
	entry := r.Allowed.At(n)
	if (r.ExclusiveDiscovery || r.Top(false).ExclusiveDiscovery) && (!entry.Present || entry.Discovery != model.DiscoverExclusive) {
		return false
	}
	return entry.Discovery != model.DiscoverNever
}

// everywhere reports whether r is looked for on all nodes. Probes are gone through node by node, and the tables of many resources do not
// fit into a processor's cache; so each is read once as a whole.
func (s *scheduler) everywhere(r *model.Resource) bool {
	const yes, no = 1, 2
	if s.discovery == nil {
		s.discovery = make([]uint8, len(s.c.All))
	}
	if r.Index >= len(s.discovery) {
		return false
	}
	known := &s.discovery[r.Index]
	if *known == 0 {
		*known = yes
		if r.ExclusiveDiscovery || r.Top(false).ExclusiveDiscovery ||
			s.restricted && slices.ContainsFunc(r.Allowed, func(e model.Entry) bool { return e.Discovery == model.DiscoverNever }) {
			*known = no
		}
	}
	return *known == yes
}

// inRow adds the probe of r on n to the row of r, if it has one or may have one.
func (s *scheduler) inRow(r, starting *model.Resource, n *model.Node) bool {
	if r.Row == nil {
		if !s.alike || action.FindTask(starting, reload, nil) != nil || action.ProbeRow(s.c, r) == nil {
			return false
		}
		s.probed = append(s.probed, probedStart{r, starting})
	}
	r.Row.Add(n)
	return true
}

func (s *scheduler) probeClone(r *model.Resource, n *model.Node) bool {
	instances, met := s.instances[r]
	if !met {
		assign.SortByNumber(r.Children)
		if s.instances == nil {
			s.instances = map[*model.Resource][]*model.Resource{}
		}
		instances = probedInstances(r, s.c.NodeCount())
		s.instances[r] = instances
	}
	if r.ExclusiveDiscovery {
		if e := r.Allowed.At(n); e.Present && e.Discovery != model.DiscoverExclusive {
			r.Own()[n.Index].Present = false
			return false
		}
	}
	if r.Clone.Unique {
		any := false
		for _, i := range r.Children {
			if s.probe(i, n) {
				any = true
			}
		}
		return any
	}
	if i := instances[n.Index]; i != nil {
		return s.probe(i, n)
	}
	return false
}

// probedInstances chooses, by Node.Index, the instance of an anonymous clone that is probed: the first that is known there, else the
// first that is assigned there, else the first of all.
func probedInstances(r *model.Resource, nodes int) []*model.Resource {
	chosen := make([]*model.Resource, nodes)
	offer := func(node int, i *model.Resource) {
		if chosen[node] == nil {
			chosen[node] = i
		}
	}
	whereKnown := func(part, i *model.Resource) {
		for node, known := range part.Known {
			if known {
				offer(node, i)
			}
		}
	}
	for _, i := range r.Children {
		whereKnown(i, i)
		for _, m := range i.Children {
			whereKnown(m, i)
		}
	}
	for _, i := range r.Children {
		if n := location(i); n != nil {
			offer(n.Index, i)
		}
	}
	if len(r.Children) > 0 {
		for node := range chosen {
			offer(node, r.Children[0])
		}
	}
	return chosen
}

// location is the one node to which a resource is assigned; nil = none, or several.
func location(r *model.Resource) *model.Node {
	if len(r.Children) == 0 {
		return r.Assigned
	}
	var at *model.Node
	for _, child := range r.Children {
		n := location(child)
		switch {
		case n == nil:
		case at == nil:
			at = n
		case at != n:
			return nil
		}
	}
	return at
}

func (s *scheduler) probeBundle(b *model.Resource, n *model.Node) bool {
	any := false
	for _, rep := range b.Bundle.Replicas {
		if rep.IP != nil && s.probe(rep.IP, n) {
			any = true
		}
		if rep.Inner != nil && rep.Node == n && s.probe(rep.Inner, n) {
			any = true
		}
		if s.probe(rep.Container, n) {
			any = true
			if b.Bundle.PerHost == 1 {
				// No other container may start here before it is known that this one does not run here.
				for _, other := range b.Bundle.Replicas {
					if other != rep {
						s.order(rep.Container, monitor, other.Container, start, model.Seq|model.IfSameNode)
					}
				}
			}
		}
		if rep.Connection != nil && s.probe(rep.Connection, n) {
			any = true
			if p := rep.Connection.Probe(n); p != nil {
				s.orderAfter(rep.Container, start, p, model.NestedProbe)
			}
		}
	}
	return any
}

// clearRemoved clears the fail counts of resources that are configured no longer (docs/policy/actions.md 9.4).
func (s *scheduler) clearRemoved() {
	c := s.c
	if !c.Options.StopRemovedResources {
		return
	}
	for _, r := range c.All {
		if !r.Removed || r.Kind != cib.Primitive || r.Parent != nil {
			continue
		}
		for _, n := range c.Nodes {
			if !n.Online {
				continue
			}
			if count, _ := values.FailCount(c, r, n, values.Failures{Effective: true}); count > 0 {
				a := action.ClearFailcount(c, r, n, "it is configured no longer")
				s.orderBefore(a, r, stop, model.Seq)
			}
		}
	}
}
