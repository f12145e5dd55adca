package status

import (
	"slices"

	"github.com/quorate/quorate/crm/policy/model"
)

// Filter restricts a display. A nil map restricts nothing; the keys of Resources are ids at any level.
type Filter struct{ Nodes, Resources map[string]bool }

func (f *Filter) node(n *model.Node) bool { return f.Nodes == nil || f.Nodes[n.Name] || f.Nodes[n.ID] }

func (f *Filter) asked(r *model.Resource) bool { return f.Resources[r.ID] || f.Resources[r.ConfigID] }

// whole reports whether r or something that it is in was asked for.
func (f *Filter) whole(r *model.Resource) bool {
	for p := r; p != nil; p = p.Parent {
		if f.Resources == nil || f.asked(p) {
			return true
		}
	}
	return false
}

// resource reports whether r, something in it or something that it is in was asked for.
func (f *Filter) resource(r *model.Resource) bool { return f.whole(r) || anyOf(r, f.asked) }

// listed reports whether the list of resources has r: it was asked for, and is not active on other nodes alone.
func (f *Filter) listed(r *model.Resource) bool {
	return f.resource(r) && (f.Nodes == nil || !active(r, false) || slices.ContainsFunc(locations(r), f.node))
}

// history reports whether the operations of r are shown. Those of an anonymous instance are recorded under the name
// that all instances have, and a bundle is shown with those of all its parts.
func (f *Filter) history(r *model.Resource) bool {
	if top := r.Top(true); top.Bundle != nil {
		return f.resource(top)
	}
	return f.resource(r) || !r.Unique && anyOf(r.Top(false), func(x *model.Resource) bool { return x.ConfigID == r.ConfigID && f.resource(x) })
}

// parts returns what is shown of a replica of a bundle.
func (f *Filter) parts(replica *model.Replica) []*model.Resource {
	if f.Nodes != nil && active(replica.Container, false) && !slices.ContainsFunc(replica.Container.Active, f.node) {
		return nil
	}
	all := []*model.Resource{replica.IP, replica.Inner, replica.Container, replica.Connection}
	return slices.DeleteFunc(all, func(x *model.Resource) bool { return x == nil || !f.resource(x) })
}
