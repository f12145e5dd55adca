package model

import (
	"slices"
	"sort"
)

// Row is the probes of one resource on several nodes where they differ by nothing but the node: all are required, can
// run, wait for nothing, and come before the same actions with the same effects. A cluster that starts has a probe of
// nearly every resource on nearly every node, which makes them most of its actions by far. So one action stands for all
// of a row, and one relation for those of all its probes to another action; each probe has no more than its node and
// its number. As soon as something is asked of one of them alone, the row is spread: the probes become actions
// and relations like all others, as if there had never been a row.
type Row struct {
	// Action stands for the probes in the resource's list of actions and in relations. It has no node, and is
	// not among Cluster.Actions.
	Action *Action

	length  int32
	last    stretch
	earlier []stretch
	c       *Cluster
	own     [1]*Action // Action as a list
}

// stretch is probes of a row whose nodes (Node.Index) and numbers each rise in equal steps. A large cluster has many millions of probes, and
// where its nodes are alike a row is one stretch.
type stretch struct {
	from               int32 // place of its first probe in the row
	node, nodeStep     int32
	number, numberStep int32
}

// at is the node and number of the probe in place i of the row.
func (s *stretch) at(i int32) (node, number int32) {
	return s.node + (i-s.from)*s.nodeStep, s.number + (i-s.from)*s.numberStep
}

func (w *Row) at(i int) (node, number int32) {
	if int32(i) >= w.last.from {
		return w.last.at(int32(i))
	}
	behind := sort.Search(len(w.earlier), func(k int) bool { return w.earlier[k].from > int32(i) })
	return w.earlier[behind-1].at(int32(i))
}

// Len is how many probes the row has: in order of their numbers, each node once.
func (w *Row) Len() int { return int(w.length) }

// Node is where the probe in place i of the row is.
func (w *Row) Node(i int) *Node {
	node, _ := w.at(i)
	return w.c.ByIndex()[node]
}

// Number is the number of the action that the probe in place i of the row is.
func (w *Row) Number(i int) int {
	_, number := w.at(i)
	return int(number)
}

// RowEffects reports whether an ordering with these effects means the same for each probe of a row that comes first, and
// changes none.
func RowEffects(e Effects) bool {
	return e == IfRequiredSameNode || e&Seq != 0 && e&^(Seq|UnlessMigrating) == 0
}

// NewRow starts a row of probes of r, which must have none yet.
func (c *Cluster) NewRow(r *Resource, key, task string) *Row {
	a := c.action()
	if len(c.store.rowRoom) == 0 {
		c.store.rowRoom = make([]Row, slab(len(c.store.rows)))
	}
	w := &c.store.rowRoom[0]
	c.store.rowRoom = c.store.rowRoom[1:]
	w.Action, w.c, w.own[0] = a, c, a
	a.Resource, a.Key, a.Task, a.Row = r, key, task, w
	r.Row, r.Probes = w, w.own[:]
	r.Actions = extend(r.Actions, a, &c.store.lists)
	c.store.rows = append(c.store.rows, w)
	return w
}

// Add adds the probe on n, with the next number.
func (w *Row) Add(n *Node) {
	w.c.store.count++
	node, number, s := int32(n.Index), int32(w.c.store.count), &w.last
	switch nextNode, nextNumber := s.at(w.length); {
	case w.length == 0:
		w.Action.Number, s.node, s.number = w.c.store.count, node, number
	case w.length == s.from+1:
		s.nodeStep, s.numberStep = node-s.node, number-s.number
	case node != nextNode || number != nextNumber:
		w.earlier = append(w.earlier, *s)
		*s = stretch{from: w.length, node: node, number: number}
	}
	w.length++
}

// Abreast is rows that get their probes together: on the same nodes, with numbers that follow each other. Only the first
// is written to until End, so that a node costs the same for any number of them. The zero value has no rows.
type Abreast struct{ rows []*Row }

// Join adds a row and reports whether it fits: it has one probe, which follows that of the row before it on the same node.
func (a *Abreast) Join(w *Row) bool {
	if w.length != 1 {
		return false
	}
	if k := len(a.rows); k > 0 && (w.last.node != a.rows[k-1].last.node || w.last.number != a.rows[k-1].last.number+1) {
		return false
	}
	a.rows = append(a.rows, w)
	return true
}

// Add adds the probe on n to each row. There must be one.
func (a *Abreast) Add(n *Node) {
	a.rows[0].Add(n)
	a.rows[0].c.store.count += len(a.rows) - 1
}

// End writes to all rows what was added. None of them may be read or spread before.
func (a *Abreast) End() {
	for i := 1; i < len(a.rows); i++ {
		first, w := a.rows[0], a.rows[i]
		w.length, w.last, w.earlier = first.length, first.last, slices.Clone(first.earlier)
		w.last.number += int32(i)
		for k := range w.earlier {
			w.earlier[k].number += int32(i)
		}
	}
}

// On reports whether the row has a probe on n.
func (w *Row) On(n *Node) bool {
	for i := range w.Len() {
		if node, _ := w.at(i); int(node) == n.Index {
			return true
		}
	}
	return false
}

// Rows lists the rows of probes that were not spread, the oldest first.
func (c *Cluster) Rows() []*Row {
	c.store.rows = slices.DeleteFunc(c.store.rows, func(w *Row) bool { return w.Action.Resource.Row != w })
	return c.store.rows
}

// Spread makes actions of their own of the probes of r that are in a row. Until Arrange they stand at the end of
// Cluster.Actions.
func (r *Resource) Spread() {
	if r.Row != nil {
		r.Row.spread()
	}
}

func (w *Row) spread() {
	c, of := w.c, w.Action
	r := of.Resource
	list := make([]*Action, w.Len())
	r.Row, r.Probes = nil, make([]*Action, c.NodeCount())
	for i := range list {
		a := c.action()
		*a = *of
		a.Node, a.Number, a.Row, a.After = w.Node(i), w.Number(i), nil, nil
		list[i], r.Probes[a.Node.Index] = a, a
	}
	for _, rel := range of.After {
		each := make([]*Relation, len(list))
		for i, a := range list {
			one := c.NewRelation()
			*one = *rel
			one.First, one.Apart = a, false
			if rel.Apart && a.Node != rel.Then.Node {
				one.Void, one.Used = true, false
			}
			a.After = append(a.After, one)
			each[i] = one
		}
		if at := slices.Index(rel.Then.Before, rel); at >= 0 {
			rel.Then.Before = slices.Replace(rel.Then.Before, at, at+1, each...)
		}
	}
	at := slices.Index(r.Actions, of)
	r.Actions = slices.Replace(r.Actions, at, at+1, list...)
	c.Actions = append(c.Actions, list...)
	c.store.disorder = true
}

// Arrange puts Actions into order again after rows were spread.
func (c *Cluster) Arrange() {
	if c.store.disorder {
		slices.SortFunc(c.Actions, byNumber)
		c.store.disorder = false
	}
}

// Expand spreads all rows of a finished decision, for displays of all actions.
func (c *Cluster) Expand() {
	for _, w := range c.Rows() {
		then := w.Action.After
		w.spread()
		for _, rel := range then {
			slices.SortStableFunc(rel.Then.Before, func(x, y *Relation) int { return byNumber(x.First, y.First) })
		}
	}
	c.store.rows = nil
	c.Arrange()
}

func byNumber(x, y *Action) int { return x.Number - y.Number }
