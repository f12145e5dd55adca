package cib

import (
	"maps"
	"slices"
)

// Affected tells which resources a change bears on: what it names, all that is in one group, clone or bundle with that, and whatever depends
// on these by order or colocation. It goes by the configuration alone, so it names what may stop, not what does.
type Affected struct {
	// All is set when any resource may be concerned.
	All bool

	config *Configuration
	named  []string
}

// NewAffected begins with no resource.
func NewAffected(c *Configuration) *Affected { return &Affected{config: c} }

// Name adds resources, or those of templates or tags.
func (a *Affected) Name(ids ...string) { a.named = append(a.named, ids...) }

// Change adds what the object of a change bears on, as it is and as it will be.
func (a *Affected) Change(c *Change) {
	if o, found := FindObject(a.config, c.Kind, c.ID); found {
		a.object(c.Kind, &o)
	}
	if c.Object != nil {
		a.object(c.Kind, c.Object)
	}
}

func (a *Affected) object(kind string, o *Object) {
	switch {
	case o.Resource != nil:
		EachResource(&Configuration{Resources: []*Resource{o.Resource}}, func(r, _ *Resource) { a.Name(r.ID) })
	case o.Constraint != nil:
		a.All = a.All || o.Constraint.Pattern != ""
		a.Name(o.Constraint.resources()...)
	case o.Tag != nil:
		a.Name(o.Tag.Refs...)
	case o.Set != nil, o.Node != nil, kind == KindCluster:
		a.All = true
	}
}

// Ticket adds the resources that depend on a ticket.
func (a *Affected) Ticket(id string) {
	for i := range a.config.Constraints {
		if c := &a.config.Constraints[i]; c.Kind == Ticket && c.Ticket == id {
			a.Name(c.resources()...)
		}
	}
}

// Secret adds the resources that use a stored secret.
func (a *Affected) Secret(name string) {
	for _, r := range a.config.Resources {
		if slices.Contains(SecretReferences(&Configuration{Resources: []*Resource{r}}), ReferencePrefix+"store:"+name) {
			a.Name(r.ID)
		}
	}
}

func (c *Constraint) resources() []string {
	ids := []string{c.Resource, c.With, c.First, c.Then}
	for i := range c.Sets {
		ids = append(ids, c.Sets[i].Refs...)
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

// Resources returns the ids, sorted, unless All is set. It sets All where one of them is a node for others.
func (a *Affected) Resources() []string {
	if a.All || len(a.named) == 0 {
		return nil
	}
	next, hosts := map[string][]string{}, map[string]bool{} // next: what an id bears on
	both := func(x, y string) { next[x], next[y] = append(next[x], y), append(next[y], x) }
	EachResource(a.config, func(r, parent *Resource) {
		if parent != nil {
			both(r.ID, parent.ID)
		}
		if r.Template != "" {
			next[r.Template] = append(next[r.Template], r.ID)
		}
		if _, guest := Value(r.Meta, "remote-node"); guest || r.Provider == "pacemaker" && r.Type == "remote" {
			hosts[r.ID] = true
		}
	})
	// A constraint that names a template or a tag means each of its resources.
	stands := map[string][]string{}
	for _, r := range a.config.Resources {
		if r.Kind == Template {
			stands[r.ID] = next[r.ID]
		}
	}
	for _, t := range a.config.Tags {
		next[t.ID], stands[t.ID] = t.Refs, t.Refs
	}
	depend := func(on string, dependents ...string) {
		for _, id := range append([]string{on}, stands[on]...) {
			next[id] = append(slices.Clip(next[id]), dependents...)
		}
	}
	for i := range a.config.Constraints {
		switch c := &a.config.Constraints[i]; {
		case c.Kind != Order && c.Kind != Colocation:
		case len(c.Sets) > 0: // taken to bind all to each other
			ids := c.resources()
			for j, id := range ids {
				depend(id, ids[(j+1)%len(ids)])
			}
		case c.Kind == Order:
			depend(c.First, c.Then)
		default:
			depend(c.With, c.Resource)
		}
	}
	seen := map[string]bool{}
	for todo := slices.Clone(a.named); len(todo) > 0; todo = todo[1:] {
		if id := todo[0]; !seen[id] {
			seen[id], a.All, todo = true, a.All || hosts[id], append(todo, next[id]...)
		}
	}
	return slices.Sorted(maps.Keys(seen))
}
