package node

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// definitions knows which parameters belong to operations, not to their resources. An operation of an active resource gets those
// of the resource as of its start, and its own as of now.
type definitions struct {
	revision uint64
	known    bool
	ops      map[string][]ownParams // by resource; most have none
}

// ownParams are the parameters of an operation.
type ownParams struct {
	task  string
	names []string
}

// own names the parameters of an action that the operation has of its own.
func (d *definitions) own(s *command.State, p *command.Pending) (names []string) {
	if !d.known || d.revision != s.Revision {
		d.read(&cib.Resolve(s.Document).Config)
		d.revision, d.known = s.Revision, true
	}
	base := cib.WithoutInstance(p.Resource)
	for _, o := range d.ops[base] {
		if o.task == p.Task {
			names = append(names, o.names...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (d *definitions) read(c *cib.Configuration) {
	d.ops = map[string][]ownParams{}
	templates := map[string]string{}
	cib.EachResource(c, func(r, _ *cib.Resource) {
		if r.Template != "" {
			templates[r.ID] = r.Template
		}
		for i := range r.Operations.List {
			op := &r.Operations.List[i]
			var names []string
			for _, set := range op.Params {
				for _, pair := range set.Pairs {
					names = append(names, pair.Name)
				}
			}
			if len(names) > 0 {
				d.ops[r.ID] = append(d.ops[r.ID], ownParams{op.Name, names})
			}
		}
	})
	for id, template := range templates {
		d.ops[id] = append(slices.Clone(d.ops[id]), d.ops[template]...)
	}
}
