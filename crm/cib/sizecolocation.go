package cib

import (
	"cmp"
	"strings"
)

// colocationGraph has the pairs of resources that colocations stand for.
type colocationGraph struct {
	pairs      []colocatedPair
	stands     map[string][]string // the resources of each tag and template
	dependents map[string][]string
	primaries  map[string][]string
}

type colocatedPair struct {
	dependent, primary string
	constraint         *Constraint
}

// colocations counts the work of placing resources by their colocations. For each pair, a decision follows every path
// of further colocations, up to MaxColocationPaths, and it compares the members of groups and the instances of clones.
// The pairs themselves are counted already.
func (m *meter) colocations() {
	if m.problem != nil {
		return
	}
	g := newColocationGraph(m.c)
	down, up := m.pathCounter(g.dependents), m.pathCounter(g.primaries)
	for _, p := range g.pairs {
		const instancePairsPerStep = 64
		dependent, primary := m.shapes[p.dependent], m.shapes[p.primary]
		members := max(dependent.members, primary.members)
		steps := max(down(p.dependent), up(p.primary)) + members*members + dependent.instances*primary.instances/instancePairsPerStep
		m.what, m.id, m.pos = p.constraint.Kind.String(), p.constraint.ID, p.constraint.Pos
		if !m.add(&m.steps, steps, 1, MaxColocationSteps, "steps along colocations") {
			return
		}
	}
}

// pathCounter returns a function that counts the paths from a resource. A circle ends where it closes.
func (m *meter) pathCounter(next map[string][]string) func(id string) int {
	counted := map[string]int{}
	var count func(id string) int
	count = func(id string) int {
		if n, seen := counted[id]; seen {
			return n
		}
		counted[id] = 0
		n := 1 + m.shapes[id].members
		for _, other := range next[id] {
			n = min(n+count(other), MaxColocationPaths)
		}
		counted[id] = n
		return n
	}
	return count
}

func newColocationGraph(c *Configuration) *colocationGraph {
	g := &colocationGraph{dependents: map[string][]string{}, primaries: map[string][]string{}}
	for i := range c.Constraints {
		k := &c.Constraints[i]
		if k.Kind != Colocation {
			continue
		}
		if g.stands == nil {
			g.index(c)
		}
		if len(k.Sets) == 0 {
			g.add(k, g.expand(k.Resource), g.expand(k.With))
		}
		g.addSets(k)
	}
	return g
}

func (g *colocationGraph) index(c *Configuration) {
	g.stands = map[string][]string{}
	for i := range c.Tags {
		g.stands[c.Tags[i].ID] = c.Tags[i].Refs
	}
	for _, r := range c.Resources {
		if r != nil && r.Template != "" {
			g.stands[r.Template] = append(g.stands[r.Template], r.ID)
		}
	}
}

func (g *colocationGraph) expand(refs ...string) (ids []string) {
	for _, id := range refs {
		if list, many := g.stands[id]; many {
			ids = append(ids, list...)
		} else {
			ids = append(ids, id)
		}
	}
	return ids
}

// addSets adds the pairs within each set and between neighbouring sets. A sequential set is joined by its ends.
func (g *colocationGraph) addSets(k *Constraint) {
	var previous []string
	for i := range k.Sets {
		s := &k.Sets[i]
		ids := g.expand(s.Refs...)
		first, last := ids, ids
		if len(ids) > 0 && (s.Sequential == "" || IsTrue(s.Sequential)) {
			first, last = ids[:1], ids[len(ids)-1:]
			for j := 1; j < len(ids); j++ {
				from := j - 1
				if keepsApart(k, s) {
					from = 0
				}
				g.add(k, ids[j:j+1], ids[from:j])
			}
		}
		g.add(k, previous, last)
		previous = first
	}
}

func (g *colocationGraph) add(k *Constraint, dependents, primaries []string) {
	for _, dependent := range dependents {
		for _, primary := range primaries {
			g.pairs = append(g.pairs, colocatedPair{dependent, primary, k})
			g.dependents[primary] = append(g.dependents[primary], dependent)
			g.primaries[dependent] = append(g.primaries[dependent], primary)
		}
	}
}

// keepsApart reports whether each member of a set avoids each other one.
func keepsApart(k *Constraint, s *ResourceSet) bool {
	return k.Kind == Colocation && strings.HasPrefix(strings.TrimSpace(cmp.Or(s.Score, k.Score)), "-")
}
