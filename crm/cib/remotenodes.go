package cib

import (
	"slices"
	"strconv"
	"strings"
)

// RemoteNode is a node that a resource provides: a remote node, a guest, or the container of a bundle with a primitive.
type RemoteNode struct {
	Name string
	// Launcher is the resource that runs a guest or a container. It is empty for a machine of its own.
	Launcher string
	// Container says that it is a replica of a bundle.
	Container bool
}

// maxContainers bounds the replicas of one bundle that count as nodes.
const maxContainers = 1024

// RemoteNodes lists the nodes that resources provide, in the order of the configuration.
func (c *Configuration) RemoteNodes() []RemoteNode { return appendRemoteNodes(nil, c.Resources) }

func appendRemoteNodes(found []RemoteNode, list []*Resource) []RemoteNode {
	for _, r := range list {
		guest, _ := Value(r.Meta, "remote-node")
		switch {
		case r.Kind == Group:
			found = appendRemoteNodes(found, r.Members)
		case r.Kind == Bundle && r.Bundle != nil && len(r.Members) > 0:
			for replica := range r.Bundle.replicas() {
				number := "-" + strconv.Itoa(replica)
				found = append(found, RemoteNode{Name: r.ID + number, Launcher: r.ID + "-" + r.Bundle.Engine + number, Container: true})
			}
		case r.Kind != Primitive:
		case IsConnectionAgent(r.Class, r.Provider, r.Type):
			found = append(found, RemoteNode{Name: r.ID})
		case guest != "":
			found = append(found, RemoteNode{Name: guest, Launcher: r.ID})
		}
	}
	return found
}

// replicas is the number of containers of a bundle (docs/policy/inputs.md).
func (b *BundleSpec) replicas() int {
	for _, name := range [...]string{"replicas", "promoted-max", "masters"} {
		if at := slices.IndexFunc(b.Attributes, func(a Attr) bool { return a.Name == name }); at >= 0 {
			if n, err := strconv.Atoi(b.Attributes[at].Value); err == nil && n > 0 {
				return min(n, maxContainers)
			}
		}
	}
	return 1
}

// RemoteNode returns the node of that name, in any case, that a resource provides, or nil.
func (c *Configuration) RemoteNode(name string) *RemoteNode {
	return at(c.RemoteNodes(), func(n *RemoteNode) bool { return strings.EqualFold(n.Name, name) })
}

// Entry is the node as the list of nodes has it while it has no attributes. It gets an entry there only with its first permanent one.
func (n *RemoteNode) Entry() *Node { return &Node{ID: n.Name, Name: n.Name, Type: "remote"} }

// Enter returns the entry of the configuration that has the name of n, and adds n if there is none.
func (c *Configuration) Enter(n *Node) *Node {
	if c.Node(n.Name) == nil {
		c.Nodes = append(slices.Clip(c.Nodes), *n)
	}
	return c.Node(n.Name)
}
