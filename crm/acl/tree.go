package acl

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// Permissions are those of Pacemaker's kind that one user has. The tools apply them to a CIB in a file, where there is
// no daemon that knows who calls and no built-in role.
type Permissions []cib.ACLPermission

// PermissionsOf returns what a document gives to a user who is in the groups. enforced is false if enable-acl is not set.
func PermissionsOf(doc *cib.Document, user string, groups []string) (list Permissions, enforced bool) {
	doc, _ = cib.Upgrade(doc) // the oldest form of ACLs becomes targets and roles
	add := func(targets []cib.ACLTarget, names []string) {
		for _, t := range targets {
			if !slices.Contains(names, cmp.Or(t.Name, t.ID)) {
				continue
			}
			for _, role := range doc.Config.Roles {
				if slices.Contains(t.Roles, role.ID) {
					list = append(list, role.Permissions...)
				}
			}
		}
	}
	add(doc.Config.Targets, []string{user})
	add(doc.Config.Groups, groups)
	return list, cib.IsTrue(options.Fixed(doc, "enable-acl"))
}

// Hide removes from a tree what the user may not read; elements around readable ones keep their id alone. It reports
// whether anything is left.
func (p Permissions) Hide(root *xmltree.Element) bool {
	return prune(marks(p, root), root)
}

// Denied returns the path of the first element that a change needs to write and may not; "" = all are allowed.
func (p Permissions) Denied(before, after *xmltree.Element) string {
	return changed(before, after, marks(p, before), marks(p, after))
}

// Access returns "readable", "writable" or "denied" for each element on which there is a permission, and for the root.
func (p Permissions) Access(root *xmltree.Element) map[*xmltree.Element]string {
	access := map[*xmltree.Element]string{root: "denied"}
	for e, m := range marks(p, root) {
		switch {
		case m.deny:
			access[e] = "denied"
		case m.write:
			access[e] = "writable"
		default:
			access[e] = "readable"
		}
	}
	return access
}

// prune removes what is not readable below e, and reports whether anything of e is left.
func prune(m map[*xmltree.Element]mark, e *xmltree.Element) bool {
	seen := readable(m, e)
	e.Children = slices.DeleteFunc(e.Children, func(c *xmltree.Element) bool { return !prune(m, c) })
	if !seen {
		e.Text = ""
		e.Attrs = slices.DeleteFunc(e.Attrs, func(a xmltree.Attr) bool { return a.Name != "id" })
	}
	return seen || len(e.Children) > 0
}
