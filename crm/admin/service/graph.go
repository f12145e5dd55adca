package service

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
)

// maxGraph is how many resources a graph has at most, so that it can be read. The nearest are kept.
const maxGraph = 24

// Graph has a resource with all that it depends on, and all that depends on it.
type Graph struct {
	Vertices []Vertex `json:"vertices"`
	Edges    []Edge   `json:"edges"`
	// More says that resources were left out.
	More bool `json:"more,omitempty"`
}

// Vertex is a primitive, a clone or a bundle. A group is drawn as its members.
type Vertex struct {
	ID string `json:"id"`
	// Own says that it is the resource that was asked for, or a part of it.
	Own bool `json:"own,omitempty"`
	// Level is 0 for what depends on nothing, and else above the level of all that it depends on.
	Level int `json:"level"`
}

// Edge says that From depends on To.
type Edge struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Why has "starts after", "runs with" or "runs apart from", each at most once.
	Why []string `json:"why"`
}

// vertexOf returns the vertex that stands for a resource. A group depends on others by its first member, and is
// complete with its last.
func vertexOf(r *model.Resource, last bool) string {
	if top := r.Top(true); top.Kind == cib.Clone || top.Kind == cib.Bundle {
		return top.ID
	}
	switch {
	case r.Kind != cib.Group || len(r.Children) == 0:
		return r.ID
	case last:
		return r.Children[len(r.Children)-1].ID
	}
	return r.Children[0].ID
}

// edges lists all dependencies of a cluster.
func edges(c *model.Cluster) (list []Edge) {
	at := map[[2]string]int{}
	add := func(dependent, needed *model.Resource, why string) {
		key := [2]string{vertexOf(dependent, false), vertexOf(needed, true)}
		if key[0] == key[1] {
			return
		}
		if _, known := at[key]; !known {
			at[key] = len(list)
			list = append(list, Edge{From: key[0], To: key[1]})
		}
		if e := &list[at[key]]; !slices.Contains(e.Why, why) {
			e.Why = append(e.Why, why)
		}
	}
	for _, o := range c.Orderings {
		if o.ID != "" && o.First != nil && o.Then != nil && (o.ThenTask == "start" || o.ThenTask == "promote") {
			add(o.Then, o.First, "starts after")
		}
	}
	for _, k := range c.Colocations {
		if k.Explicit && k.Score > 0 {
			add(k.Dependent, k.Primary, "runs with")
		} else if k.Explicit && k.Score < 0 {
			add(k.Dependent, k.Primary, "runs apart from")
		}
	}
	for _, g := range c.Resources {
		for i := 1; g.Kind == cib.Group && i < len(g.Children); i++ {
			if !g.GroupUnordered {
				add(g.Children[i], g.Children[i-1], "starts after")
			}
			if !g.GroupUncolocated {
				add(g.Children[i], g.Children[i-1], "runs with")
			}
		}
	}
	return list
}

// dependencies makes the graph around some primitives.
func dependencies(c *model.Cluster, primitives []*model.Resource) Graph {
	g := Graph{Vertices: []Vertex{}, Edges: []Edge{}}
	all := edges(c)
	needs, neededBy := map[string][]string{}, map[string][]string{}
	for _, e := range all {
		needs[e.From] = append(needs[e.From], e.To)
		neededBy[e.To] = append(neededBy[e.To], e.From)
	}
	in := map[string]bool{}
	take := func(id string, own bool) bool {
		if in[id] {
			return false
		}
		if len(g.Vertices) == maxGraph {
			g.More = true
			return false
		}
		in[id] = true
		g.Vertices = append(g.Vertices, Vertex{ID: id, Own: own})
		return true
	}
	var own []string
	for _, r := range primitives {
		if id := vertexOf(r, false); take(id, true) {
			own = append(own, id)
		}
	}
	for _, next := range []map[string][]string{needs, neededBy} {
		for queue := slices.Clone(own); len(queue) > 0; queue = queue[1:] {
			for _, id := range next[queue[0]] {
				if take(id, false) {
					queue = append(queue, id)
				}
			}
		}
	}
	for _, e := range all {
		if in[e.From] && in[e.To] {
			g.Edges = append(g.Edges, e)
		}
	}
	levels := map[string]int{}
	var level func(id string) int
	level = func(id string) int {
		if l, known := levels[id]; known {
			return l
		}
		levels[id] = -1 // an edge that closes a circle does not count
		l := 0
		for _, needed := range needs[id] {
			if in[needed] {
				l = max(l, level(needed)+1)
			}
		}
		levels[id] = l
		return l
	}
	for i := range g.Vertices {
		g.Vertices[i].Level = level(g.Vertices[i].ID)
	}
	slices.SortStableFunc(g.Vertices, func(a, b Vertex) int { return cmp.Compare(a.Level, b.Level) })
	return g
}
