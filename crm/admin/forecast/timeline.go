package forecast

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/transition"
)

// timeline collects the outages of one transition after the other.
type timeline struct {
	forecast *Forecast
	recorded map[operation]time.Duration
	// passed is the length of the transitions so far.
	passed Span
	gaps   []*gap
}

// gap is an outage while it is worked out.
type gap struct {
	Outage
	// waited is the time from its beginning to the end of the last transition.
	waited Span
	// first is its stop or demotion in the present graph. It is -1 if that was in an earlier one.
	first   int
	stopped bool
	// promoted says that Outage tells of a promotion, and not only of a start.
	promoted bool
}

func (g *gap) closed() bool { return g.promoted || g.To != "" && !g.Demoted }

// add takes the next transition.
func (t *timeline) add(d *policy.Decision) {
	synapses := d.Graph.Synapses
	w := &walk{graph: d.Graph, own: make([]Span, len(synapses)), ends: map[int]Span{}}
	for i := range synapses {
		w.own[i] = took(t.recorded, &synapses[i].Action)
	}
	open := map[[2]string]*gap{} // by resource and node
	for _, g := range t.gaps {
		g.first = -1
		if !g.closed() {
			open[[2]string{g.Resource, g.Node}] = g
		}
	}
	ups := map[operation][]int{} // starts, promotions and migrations, by the name in the history
	var whole Span
	for i := range synapses {
		a := &synapses[i].Action
		whole = Longer(whole, w.end(i))
		if a.Kind != transition.ResourceOp {
			continue
		}
		switch a.Task {
		case cib.OpStop, cib.OpDemote:
			t.begin(open, d, i)
		case cib.OpMigrateTo:
			key := operation{a.Resource.ID, a.Task}
			ups[key] = append(ups[key], i)
		case cib.OpStart, cib.OpPromote, cib.OpMigrateFrom:
			key, service := operation{a.Resource.ID, a.Task}, serviceOf(d, a)
			ups[key] = append(ups[key], i)
			t.forecast.Up[service] = Longer(t.forecast.Up[service], t.passed.Plus(w.end(i)))
		}
	}
	for _, g := range open {
		t.end(g, w, ups, open, whole)
	}
	t.passed = t.passed.Plus(whole)
}

func serviceOf(d *policy.Decision, a *transition.Action) string {
	if r := d.Cluster.Resource(a.Resource.ID); r != nil {
		return r.ConfigID
	}
	return operationOf(a.Resource.ID, "").resource
}

// begin notes a stop or a demotion. Those of one instance are one outage, which begins with the demotion.
func (t *timeline) begin(open map[[2]string]*gap, d *policy.Decision, i int) {
	a := &d.Graph.Synapses[i].Action
	key := [2]string{a.Resource.ID, a.Node}
	g := open[key]
	if g == nil {
		g = &gap{Outage: Outage{Resource: a.Resource.ID, Service: serviceOf(d, a), Node: a.Node}, first: i}
		open[key] = g
		t.gaps = append(t.gaps, g)
	}
	if a.Task == cib.OpStop {
		g.stopped = true
		return
	}
	g.Demoted = true
	if g.first >= 0 {
		g.first = i
	}
}

// end looks for what makes up for an outage in the present graph.
func (t *timeline) end(g *gap, w *walk, ups map[operation][]int, open map[[2]string]*gap, whole Span) {
	migrates := slices.ContainsFunc(ups[operation{g.Resource, "migrate_to"}], func(i int) bool { return w.graph.Synapses[i].Action.Node == g.Node })
	if migrates && !g.Demoted {
		g.stopped = false // the stop only tidies up after a live migration
		return
	}
	since := func(i int) Span {
		if g.first < 0 {
			return g.waited.Plus(w.end(i))
		}
		span := w.from(g.first).end(i)
		span.Usual = max(0, w.end(i).Usual-w.begin(g.first).Usual)
		return span
	}
	for _, task := range []string{cib.OpStart, cib.OpPromote} {
		if task == cib.OpStart && !g.stopped || task == cib.OpPromote && !g.Demoted {
			continue
		}
		for _, i := range successors(g, w.graph, ups[operation{g.Resource, task}], open) {
			g.To, g.promoted = w.graph.Synapses[i].Action.Node, task == cib.OpPromote
			g.Span = Longer(g.Span, since(i))
		}
	}
	if g.first >= 0 {
		whole.Usual -= w.begin(g.first).Usual
	}
	g.waited = g.waited.Plus(whole)
}

// successors chooses among the starts or promotions of a resource: the one on the same node, or else those that do not
// bring another instance back in its own place.
func successors(g *gap, graph *transition.Graph, list []int, open map[[2]string]*gap) (others []int) {
	for _, i := range list {
		a := &graph.Synapses[i].Action
		if a.Node == g.Node {
			return []int{i}
		}
		if other := open[[2]string{g.Resource, a.Node}]; other == nil || a.Task == cib.OpPromote && !other.Demoted {
			others = append(others, i)
		}
	}
	return others
}

// finish enters the outages into the forecast.
func (t *timeline) finish() {
	for _, g := range t.gaps {
		if g.stopped || g.Demoted {
			t.forecast.Outages = append(t.forecast.Outages, g.Outage)
		}
	}
}
