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
func Unsupported(before, after *cib.Document) (problems []cib.Problem) {
	found := findUnsupported(after)
	known := map[string]bool{}
	if len(found) > 0 && before != nil {
		for _, u := range findUnsupported(before) {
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

// CheckChanges returns an *UnsupportedError for changes of the document of a live cluster that add what cannot run. Changes that do not apply
// are left to who applies them.
func CheckChanges(doc *cib.Document, changes []cib.Change) error {
	if !slices.ContainsFunc(changes, func(c cib.Change) bool {
		return c.Object != nil && c.Object.Resource != nil && suspect(c.Object.Resource)
	}) {
		return nil
	}
	if after, err := cib.Apply(doc, changes); err == nil {
		return refusal(Unsupported(doc, after))
	}
	return nil
}

func refusal(problems []cib.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	return &UnsupportedError{problems}
}

// suspect reports whether a changed resource has to be looked at with the whole configuration. Most need not.
func suspect(r *cib.Resource) bool {
	_, guest := cib.Value(r.Meta, guestAttribute)
	return guest || r.Kind == cib.Bundle || r.Template != "" || isConnection(r) || isLockManager(r) || slices.ContainsFunc(r.Members, suspect)
}

// guestAttribute is the meta-attribute that makes a virtual machine a node.
const guestAttribute = "remote-node"

func isConnection(r *cib.Resource) bool { return cib.IsConnectionAgent(r.Class, r.Provider, r.Type) }

func isLockManager(r *cib.Resource) bool { return r.Class == "ocf" && r.Type == "controld" }

func findUnsupported(doc *cib.Document) (found []unsupported) {
	templates := templatesOf(doc)
	var walk func(r *cib.Resource)
	walk = func(r *cib.Resource) {
		add := func(key, hint, text string) {
			found = append(found, unsupported{key, problem(cib.Error, r.Pos, fmt.Sprintf("%s %s", r.Kind, r.ID), hint, "%s", text)})
		}
		agent := cmp.Or(templates[r.Template], r)
		switch {
		case r.Kind == cib.Bundle && len(r.Members) > 0:
			add("bundle "+r.ID, "leave the primitive out and let the image start the service, or use the agent ocf:heartbeat:podman or docker",
				"a bundle with a primitive cannot run in this cluster")
		case r.Kind != cib.Primitive:
		case isConnection(agent):
			add("remote "+r.ID, `make the machine a member with "crm cluster join"; with voter = "no" it has no vote`,
				"remote nodes cannot run in this cluster")
		case isLockManager(agent):
			add("controld "+r.ID, "mount the file system on one node at a time (LVM-activate with system_id, and Filesystem), and share it by NFS",
				"controld cannot run in this cluster: DLM, which GFS2 and OCFS2 need, works with corosync only")
		default:
			if guest, _ := cib.Value(r.Meta, guestAttribute); guest != "" {
				add("guest "+guest, `leave remote-node out, and make the machine a member with "crm cluster join" if it is to run resources`,
					"guest nodes cannot run in this cluster")
			}
		}
		for _, m := range r.Members {
			walk(m)
		}
	}
	for _, r := range doc.Config.Resources {
		walk(r)
	}
	return found
}
