// Package values gives the objects of the policy their options, which package options reads, and the
// fail counts that node attributes record (docs/policy/state.md 11).
//
// The package is pure and keeps nothing but the caches in model.Resource and model.Cluster.Monitors; what it returns from
// that cache must not be changed. Rules are evaluated at model.Cluster.Now; the time at which one of them
// would change its result is noted with Cluster.Recheck.
package values

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/rule"
)

// noted returns the values of a table, and notes in c what its rules left.
func noted(c *model.Cluster, t *options.Table) map[string]string {
	c.RuleChanges(&t.Rules)
	for _, p := range t.Rules.Problems {
		c.Messages = append(c.Messages, model.Message{Text: p.Error()})
	}
	return t.Values
}

// Collect adds the values of the blocks to a table that may hold values already, which stay.
func Collect(c *model.Cluster, sets []cib.AttributeSet, in rule.Input, into map[string]string) {
	t := options.Table{Input: in, Values: into}
	t.Add("", sets)
	noted(c, &t)
}

// Properties returns the cluster properties.
func Properties(c *model.Cluster, sets []cib.AttributeSet) map[string]string {
	t := options.Table{Input: rule.Input{Now: c.Now}, Values: map[string]string{}}
	t.AddProperties(sets)
	return noted(c, &t)
}

// lineage appends the configuration of a resource and of its ancestors to a list.
func lineage(list []*cib.Resource, r *model.Resource) []*cib.Resource {
	for ; r != nil; r = r.Parent {
		if r.Config != nil {
			list = append(list, r.Config)
		}
	}
	return list
}

// Meta computes the meta-attributes of a resource whose configuration and parent are set, the parent's being computed already.
func Meta(c *model.Cluster, r *model.Resource) map[string]string {
	t := options.Table{Input: rule.Input{Now: c.Now}, Values: make(map[string]string, 8)}
	var parent options.Table
	if r.Parent != nil {
		parent.Values = r.Parent.Meta
	}
	t.AddMeta(lineage(make([]*cib.Resource, 0, 4), r), c.Doc.Config.ResourceDefaults, &parent)
	return noted(c, &t)
}

// Params returns the instance attributes of r as seen from node (nil = without a node): own blocks first,
// then those of the ancestors. Rules see the node's attributes, or none without a node
// (docs/policy/inputs.md 6.7). The result is shared: do not change it.
func Params(c *model.Cluster, r *model.Resource, node *model.Node) map[string]string {
	if r.Params != nil {
		return r.Params
	}
	if SameParams(r) {
		r.Params = params(c, r, rule.Input{Now: c.Now})
		return r.Params
	}
	at, in := -1, rule.Input{Now: c.Now}
	if node != nil {
		at = node.Index
		in.NodeAttribute = func(name string) (string, bool) { v, ok := node.Attributes[name]; return v, ok }
	}
	p, ok := r.ParamsOnNode[at]
	if !ok {
		p = params(c, r, in)
		if r.ParamsOnNode == nil {
			r.ParamsOnNode = map[int]map[string]string{}
		}
		r.ParamsOnNode[at] = p
	}
	return p
}

// noParams are the instance attributes of a resource without any. It is never changed.
var noParams = map[string]string{}

func params(c *model.Cluster, r *model.Resource, in rule.Input) map[string]string {
	list := lineage(make([]*cib.Resource, 0, 4), r)
	if !slices.ContainsFunc(list, func(x *cib.Resource) bool { return len(x.Params) > 0 }) {
		return noParams
	}
	t := options.Table{Input: in, Values: map[string]string{}}
	t.AddParameters(list)
	return noted(c, &t)
}

// SameParams reports whether the instance attributes of r are the same on every node: no rule is in them.
func SameParams(r *model.Resource) bool {
	for p := r; p != nil; p = p.Parent {
		if p.Config != nil && options.HasRules(p.Config.Params) {
			return false
		}
	}
	return true
}

// NodeAttribute reads a node attribute on behalf of a resource: for a resource with
// container-attribute-target=host on a guest or bundle node the value comes from the node that hosts the
// launcher, the assigned one when assigned is set, else the present one (docs/policy/inputs.md 5.2). A nil
// resource reads the node itself.
func NodeAttribute(node *model.Node, name string, r *model.Resource, assigned bool) (string, bool) {
	if node == nil {
		return "", false
	}
	if r != nil && r.AttributeTargetHost && node.IsGuestKind() && node.Connection != nil && node.Connection.Launcher != nil {
		l := node.Connection.Launcher
		host := l.Current()
		if assigned {
			host = l.Assigned
		}
		if host == nil {
			return "", false
		}
		node = host
	}
	v, ok := node.Attributes[name]
	return v, ok
}
