package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// unsupported is something in a configuration that decisions on files understand and that a live cluster cannot run.
type unsupported struct {
	key     string // the same as long as it is the same thing, whatever else is changed about it
	problem cib.Problem
}

// Unsupported refuses what a change adds to a live cluster that cannot run there. What before has already stays, so that a stored
// configuration can still be edited; nil = all of after is new. Problems leaves this out, since files and simulations take such resources.
func Unsupported(before, after *cib.Document) []cib.Problem {
	return added(before, after, findUnsupported)
}

// added returns the problems of one document that the one before it does not have.
func added(before, after *cib.Document, find func(*cib.Document) []unsupported) (problems []cib.Problem) {
	found := find(after)
	known := map[string]bool{}
	if len(found) > 0 && before != nil {
		for _, u := range find(before) {
			known[u.key] = true
		}
	}
	for _, u := range found {
		if !known[u.key] {
			problems = append(problems, u.problem)
		}
	}
	return problems
}

// UnsupportedError is the refusal of a change for what Unsupported has found.
type UnsupportedError struct{ Problems []cib.Problem }

// Error implements error.
func (e *UnsupportedError) Error() string {
	var lines []string
	for _, p := range e.Problems {
		p.Pos = cib.Pos{} // of a text that the reader may never have seen
		lines = append(lines, p.String())
	}
	return strings.Join(lines, "\n")
}

// CheckNew returns an *UnsupportedError for the first configuration of a cluster, which may be nil, if something in it cannot run.
func CheckNew(doc *cib.Document) error {
	if doc == nil {
		return nil
	}
	return refusal(Unsupported(nil, doc))
}

// CheckChanges returns an *UnsupportedError for changes of the document of a live cluster that add what cannot run. remoteNodes says that
// all members can run those. Changes that do not apply are left to who applies them.
func CheckChanges(doc *cib.Document, changes []cib.Change, remoteNodes bool) error {
	implied := impliedIDs(doc.Config.RemoteNodes())
	if !slices.ContainsFunc(changes, func(c cib.Change) bool {
		switch o := c.Object; {
		case o == nil:
			return c.Kind == cib.KindNode
		case o.Node != nil:
			return o.Node.Type != "remote" && len(o.Node.Links) == 0
		case o.Constraint != nil:
			return hasPrimitive(doc, o.Constraint.Resource)
		default:
			return o.Resource != nil && suspect(o.Resource, implied)
		}
	}) {
		return nil
	}
	after, err := cib.Apply(doc, changes)
	if err != nil {
		return nil
	}
	problems := Unsupported(doc, after)
	if !remoteNodes {
		for _, p := range added(doc, after, findRemoteNodes) {
			p.Text, p.Hint = p.Text+" cannot run before the upgrade of all members is finished", "crm cluster upgrade status"
			problems = append(problems, p)
		}
	}
	return refusal(problems)
}

func refusal(problems []cib.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	return &UnsupportedError{problems}
}

// suspect reports whether a changed resource has to be looked at with the whole configuration. Most need not.
func suspect(r *cib.Resource, implied map[string]bool) bool {
	_, guest := cib.Value(r.Meta, guestAttribute)
	return guest || r.Kind == cib.Bundle || r.Template != "" || isConnection(r) || isLockManager(r) || implied[r.ID] ||
		slices.ContainsFunc(r.Members, func(member *cib.Resource) bool { return suspect(member, implied) })
}

// guestAttribute is the meta-attribute that makes a virtual machine a node.
const guestAttribute = "remote-node"

func isConnection(r *cib.Resource) bool { return cib.IsConnectionAgent(r.Class, r.Provider, r.Type) }

func isLockManager(r *cib.Resource) bool { return r.Class == "ocf" && r.Type == "controld" }

// hasPrimitive reports whether id is that of a bundle with a primitive.
func hasPrimitive(doc *cib.Document, id string) bool {
	return id != "" && slices.ContainsFunc(doc.Config.Resources, func(r *cib.Resource) bool { return r.Kind == cib.Bundle && r.ID == id && len(r.Members) > 0 })
}

func about(r *cib.Resource, key, hint, text string) unsupported {
	return unsupported{key, problem(cib.Error, r.Pos, fmt.Sprintf("%s %s", r.Kind, r.ID), hint, "%s", text)}
}

func findUnsupported(doc *cib.Document) (found []unsupported) {
	templates := templatesOf(doc)
	nodes, remote := doc.Config.RemoteNodes(), map[string]bool{}
	for _, n := range nodes {
		remote[n.Name] = true
	}
	found = findTakenNames(&doc.Config, nodes)
	cib.EachResource(&doc.Config, func(r, parent *cib.Resource) {
		switch agent := cmp.Or(templates[r.Template], r); {
		case r.Kind != cib.Primitive:
		case isLockManager(agent):
			found = append(found, about(r, "controld "+r.ID, "mount the file system on one node at a time (LVM-activate with system_id, and Filesystem), and share it by NFS",
				"controld cannot run in this cluster: DLM, which GFS2 and OCFS2 need, works with corosync only"))
		case isConnection(agent) && (agent != r || parent != nil && parent.Kind != cib.Group):
			found = append(found, about(r, "connection "+r.ID, "write it as a primitive of the type ocf:pacemaker:remote",
				"the connection to a remote node cannot come from a template, or be part of a clone or a bundle"))
		case isConnection(r) && parent != nil && doc.Config.Node(r.ID) == nil:
			found = append(found, about(r, "grouped "+r.ID, fmt.Sprintf(`add "node %s:remote", or take it out of the group`, r.ID),
				"a connection in a group makes no remote node by itself"))
		}
	})
	for i := range doc.Config.Nodes {
		if n := &doc.Config.Nodes[i]; n.Type != "remote" && remote[n.Name] {
			found = append(found, unsupported{"node " + n.Name, problem(cib.Error, n.Pos, "node "+n.Name,
				fmt.Sprintf(`write "node %s:remote" for the attributes of a remote node, or choose another name`, n.Name),
				"a member and a remote node or guest cannot have the same name")})
		}
	}
	ownContainer := func(k *cib.Constraint) bool { // a location may say in which of its containers a bundle is promoted
		return slices.ContainsFunc(nodes, func(n cib.RemoteNode) bool {
			return n.Container && n.Name == k.Node && n.Name[:strings.LastIndexByte(n.Name, '-')] == k.Resource
		})
	}
	for i := range doc.Config.Constraints {
		k := &doc.Config.Constraints[i]
		if k.Kind == cib.Location && remote[k.Node] && !strings.HasPrefix(k.Score, "-") && hasPrimitive(doc, k.Resource) && !ownContainer(k) {
			found = append(found, unsupported{"bundle " + k.Resource + " " + k.Node, problem(cib.Error, k.Pos, "constraint "+k.ID,
				"place it on members, or leave the primitive out and let the image start the service",
				"a bundle with a primitive cannot run on a remote node or guest, such as %s", k.Node)})
		}
	}
	return found
}

// RemoteNodes lists the resources that are or imply nodes which are no members. The text of each problem says which kind it is, and its hint
// how it comes from Pacemaker to this cluster.
func RemoteNodes(doc *cib.Document) []cib.Problem { return added(nil, doc, findRemoteNodes) }

func findRemoteNodes(doc *cib.Document) (found []unsupported) {
	const join = `; after the move install Quorate on it in place of pacemaker-remote, let it join with "crm cluster join --remote", and `
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		guest, _ := cib.Value(r.Meta, guestAttribute)
		switch {
		case r.Kind == cib.Bundle && len(r.Members) > 0:
			found = append(found, about(r, "bundle "+r.ID, "stop and delete it, which stops its service; after the move add it unchanged, with the same image",
				"a bundle with a primitive"))
		case r.Kind != cib.Primitive:
		case isConnection(r):
			found = append(found, about(r, "remote "+r.ID, "put it in standby, which moves or stops its resources, and delete the connection"+
				join+"add the connection unchanged", "a remote node"))
		case guest != "":
			found = append(found, about(r, "guest "+guest, "put "+guest+" in standby, which moves or stops its resources, and delete remote-node from "+r.ID+
				join+"set remote-node again", "a guest node"))
		}
	})
	return found
}
