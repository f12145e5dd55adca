package admin

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/policy/model"
)

// FindResource returns the configured resource of an id, or a *NotFoundError.
func FindResource(doc *cib.Document, id string) (*cib.Resource, error) {
	r, _, ok := cibcrm.Find(&doc.Config, id)
	if ok && r.Kind != cib.Template {
		return r, nil
	}
	missing := &NotFoundError{Kind: "resource", Name: id}
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) { missing.Known = append(missing.Known, r.ID) })
	return nil, missing
}

// FindNode returns the node of a name, in any case, or a *NotFoundError. A remote node may have no entry in the document, so who
// sets an attribute passes the result to cib.Configuration.Enter.
func FindNode(doc *cib.Document, name string) (*cib.Node, error) {
	for i := range doc.Config.Nodes {
		n := &doc.Config.Nodes[i]
		if name != "" && strings.EqualFold(n.Name, name) {
			return n, nil
		}
	}
	if remote := doc.Config.RemoteNode(name); remote != nil {
		return remote.Entry(), nil
	}
	return nil, &NotFoundError{Kind: "node", Name: name, Known: NodeNames(doc)}
}

// NodeNames names the configured nodes, and then those that resources provide.
func NodeNames(doc *cib.Document) (names []string) {
	listed := map[string]bool{}
	for i := range doc.Config.Nodes {
		names = append(names, doc.Config.Nodes[i].Name)
		listed[doc.Config.Nodes[i].Name] = true
	}
	for _, n := range doc.Config.RemoteNodes() {
		if !listed[n.Name] {
			names = append(names, n.Name)
		}
	}
	return names
}

// Primitives returns the primitives that a resource is or has in it. The id is that of the configuration or of an instance.
func Primitives(c *model.Cluster, id string) (list []*model.Resource) {
	for _, r := range c.All {
		for x := r; x != nil && r.Kind == cib.Primitive; x = x.Parent {
			if x.ConfigID == id || x.ID == id {
				list = append(list, r)
				break
			}
		}
	}
	return list
}

// ActiveNodes returns the sorted names of the nodes that run any part of a resource.
func ActiveNodes(c *model.Cluster, id string) (names []string) {
	for _, r := range Primitives(c, id) {
		for _, n := range r.Active {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// WhyUnmanaged says why the cluster does nothing with a primitive that is not managed.
func WhyUnmanaged(r *model.Resource) string {
	if r.Blocked && r.Failed {
		return "blocked after a failure"
	}
	return "unmanaged or in maintenance"
}
