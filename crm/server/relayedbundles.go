package server

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// The agents of replicated services coordinate through the cluster: galera and pgsql write attributes of the other nodes, and redis,
// mysql and OVN a property. All of these are named after the resource. A container may write those of its primitive without a role.

// primitiveIn returns the primitive that a node runs as the container of a bundle, or nil.
func primitiveIn(st *command.State, node string) *cib.Resource {
	at := strings.LastIndexByte(node, '-')
	if at < 0 || st.Remote(node) == nil || !st.IsContainer(node) {
		return nil
	}
	for _, r := range st.Document.Config.Resources {
		if r.Kind == cib.Bundle && r.ID == node[:at] && len(r.Members) > 0 {
			return r.Members[0]
		}
	}
	return nil
}

// namedAfter reports whether an attribute or property belongs to a primitive by its name. The primitive may be nil.
func namedAfter(r *cib.Resource, name string) bool {
	if r == nil {
		return false
	}
	rest, found := strings.CutPrefix(name, r.ID)
	return found && (strings.HasPrefix(rest, "-") || strings.HasPrefix(rest, "_")) ||
		name == "master-"+r.ID || name == "OVN_REPL_INFO" && r.Type == "ovndb-servers"
}

// changesOwnProperties reports whether a change of a set of properties concerns only those of a primitive, and no option of the cluster.
func changesOwnProperties(st *command.State, r *cib.Resource, c *cib.Change) bool {
	if r == nil || c.Object == nil || c.Object.Set == nil || c.Place != cib.PlaceKeep {
		return false
	}
	before := &cib.AttributeSet{ID: c.ID}
	sets := st.Document.Config.Properties
	if at := slices.IndexFunc(sets, func(set cib.AttributeSet) bool { return set.ID == c.ID }); at >= 0 {
		before = &sets[at]
	}
	rest := func(set *cib.AttributeSet) *cib.Object {
		o := cib.Object{Set: set}.Clone()
		o.Set.Pairs = slices.DeleteFunc(o.Set.Pairs, func(p cib.NVPair) bool {
			return p.IDRef == "" && namedAfter(r, p.Name) && cib.PropertyOption(p.Name) == nil
		})
		if len(o.Set.Pairs) == 0 {
			o.Set.Pairs = nil
		}
		return &o
	}
	return rest(before).Equal(rest(c.Object.Set))
}
