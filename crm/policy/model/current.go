package model

import "slices"

// Current returns the node where a primitive counts as active now: the source of a partial migration if it
// is listed; else, for a resource that does not require fencing, the first active node that is online and
// clean; else the first active node; nil = active nowhere (docs/policy/state.md 9.7).
func (r *Resource) Current() *Node {
	if r.PartialSource != nil {
		for _, n := range r.Active {
			if n == r.PartialSource {
				return n
			}
		}
	}
	if len(r.Active) == 0 {
		return nil
	}
	if r.Requires != RequiresFencing {
		for _, n := range r.Active {
			if n.Online && !n.Unclean {
				return n
			}
		}
	}
	return r.Active[0]
}

// CurrentRole is the present role of a primitive, or of a collective the highest among its children
// (docs/policy/state.md 9.8).
func (r *Resource) CurrentRole() Role {
	if len(r.Children) == 0 {
		return r.Role
	}
	highest := RoleUnknown
	for _, child := range r.Children {
		highest = max(highest, child.CurrentRole())
	}
	return highest
}

// ActiveOn reports whether r is believed active on n.
func (r *Resource) ActiveOn(n *Node) bool { return slices.Contains(r.Active, n) }

// KnownOn reports whether the state of r on n is known from the history.
func (r *Resource) KnownOn(n *Node) bool { return n.Index < len(r.Known) && r.Known[n.Index] }

// AnyActive reports whether r, or something in it, is active anywhere.
func (r *Resource) AnyActive() bool {
	return len(r.Active) > 0 || slices.ContainsFunc(r.Children, (*Resource).AnyActive)
}

// InPromotable reports whether r is a promotable clone or part of one. A bundle around that is neither.
func (r *Resource) InPromotable() bool {
	top := r.Top(false)
	return top.Clone != nil && top.Clone.Promotable
}

// InClone returns the clone that r is an instance of, or in an instance of; nil = none.
func (r *Resource) InClone() *Resource {
	for p := r.Parent; p != nil; p = p.Parent {
		if p.Clone != nil {
			return p
		}
	}
	return nil
}
