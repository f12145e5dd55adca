package cibcrm

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// index finds the objects of an Editor's configuration by their ids, so that a statement costs the same however many
// came before it. Each part is built when it is first needed. The zero value is empty.
type index struct {
	resources map[string]placed
	lists     map[any]*positions // by the address of a list of objects
	// about has the positions of the constraints that name a resource. It may list some that do not any more.
	about map[string][]int
	// detached counts, for each resource, the places in the top level that it has left during ApplyAll. They are
	// removed together at its end. It is nil at other times.
	detached map[*cib.Resource]int
}

// placed is a resource with its parent, which is nil at the top level.
type placed struct{ resource, parent *cib.Resource }

// positions has where the first object of each id is among the first known of a list.
type positions struct {
	at    map[string]int
	known int
}

// Reindex must be called when objects of the configuration were added, removed, renamed or moved other than by the
// Editor.
func (e *Editor) Reindex() { e.index = index{} }

// ApplyAll applies statements in their order, up to the first that fails.
func (e *Editor) ApplyAll(list []*Statement, mode Mode) error {
	detached := map[*cib.Resource]int{}
	e.index.detached = detached
	defer func() {
		e.index.detached = nil
		if len(detached) == 0 {
			return
		}
		e.Config.Resources = slices.DeleteFunc(e.Config.Resources, func(r *cib.Resource) bool {
			detached[r]--
			return detached[r] >= 0
		})
	}()
	for _, st := range list {
		if err := e.Apply(st, mode); err != nil {
			return err
		}
	}
	return nil
}

// find is Find by the index.
func (e *Editor) find(id string) (r, parent *cib.Resource, ok bool) {
	if e.index.resources == nil {
		e.index.resources = map[string]placed{}
		e.indexResources(e.Config.Resources, nil)
	}
	p, ok := e.index.resources[id]
	return p.resource, p.parent, ok
}

func (e *Editor) indexResources(list []*cib.Resource, parent *cib.Resource) {
	for _, r := range list {
		if _, taken := e.index.resources[r.ID]; !taken {
			e.index.resources[r.ID] = placed{r, parent}
		}
		e.indexResources(r.Members, r)
	}
}

// place notes where resources are from now on. The index was built by a find before.
func (e *Editor) place(parent *cib.Resource, list ...*cib.Resource) {
	for _, r := range list {
		e.index.resources[r.ID] = placed{r, parent}
	}
}

// detach takes a resource out of the top level, where it is.
func (e *Editor) detach(m *cib.Resource) {
	if e.index.detached != nil {
		e.index.detached[m]++
	} else if at := slices.Index(e.Config.Resources, m); at >= 0 {
		e.Config.Resources = slices.Delete(e.Config.Resources, at, at+1)
	}
}

// position returns where the object with an id is in a list of the configuration; -1 = nowhere. Statements only
// append to such a list, or replace an object by one of the same id.
func position[T any](e *Editor, list *[]T, idOf func(*T) string, id string) int {
	if e.index.lists == nil {
		e.index.lists = map[any]*positions{}
	}
	p := e.index.lists[list]
	if p == nil {
		p = &positions{at: map[string]int{}}
		e.index.lists[list] = p
	}
	for ; p.known < len(*list); p.known++ {
		own := idOf(&(*list)[p.known])
		if _, taken := p.at[own]; !taken {
			p.at[own] = p.known
		}
	}
	if at, ok := p.at[id]; ok {
		return at
	}
	return -1
}

func (e *Editor) nodeAt(name string) int {
	return position(e, &e.Config.Nodes, func(n *cib.Node) string { return n.Name }, name)
}

func (e *Editor) constraintAt(id string) int {
	return position(e, &e.Config.Constraints, func(c *cib.Constraint) string { return c.ID }, id)
}

func (e *Editor) roleAt(id string) int {
	return position(e, &e.Config.Roles, func(r *cib.ACLRole) string { return r.ID }, id)
}

func (e *Editor) alertAt(id string) int {
	return position(e, &e.Config.Alerts, func(a *cib.Alert) string { return a.ID }, id)
}

// constraintsAbout returns, in order, the positions of the constraints that may name a resource.
func (e *Editor) constraintsAbout(resource string) []int {
	if e.index.about == nil {
		e.index.about = map[string][]int{}
		for at := range e.Config.Constraints {
			e.indexConstraint(at)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(e.index.about[resource])))
}

// indexConstraint notes which resources the constraint at a position names.
func (e *Editor) indexConstraint(at int) {
	if e.index.about == nil {
		return
	}
	c := &e.Config.Constraints[at]
	names := []string{c.Resource, c.With, c.First, c.Then}
	for i := range c.Sets {
		names = append(names, c.Sets[i].Refs...)
	}
	for _, name := range names {
		if name != "" {
			e.index.about[name] = append(e.index.about[name], at)
		}
	}
}
