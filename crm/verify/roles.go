package verify

import (
	"slices"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// roles finds rights that allow nothing, roles that take the place of shipped ones, and users and groups that get nothing by theirs.
func roles(doc *cib.Document) (out []cib.Problem) {
	for i := range doc.Config.Roles {
		r := &doc.Config.Roles[i]
		where := "acl-role " + r.ID
		if slices.Contains(cib.ShippedRoles, r.ID) {
			out = append(out, problem(cib.Warning, r.Pos, where, "give it another name, unless that is what you want",
				"it takes the place of the shipped role %s for everybody who has that", r.ID))
		}
		for _, right := range r.Rights {
			if !slices.Contains(cib.ShippedRoles, right.Verb) && !acl.Allows(right.Verb) {
				out = append(out, problem(cib.Error, r.Pos, where, "docs/operating/roles.md and \"crm acl show\" have the names", "there is nothing to allow that is called %q", right.Verb))
			}
		}
	}
	for i, list := range [][]cib.ACLTarget{doc.Config.Targets, doc.Config.Groups} {
		for j := range list {
			t := &list[j]
			name := acl.TargetName(t)
			where := [...]string{"acl_target ", "acl_group "}[i] + name
			if i == 0 && name == acl.Nobody {
				out = append(out, problem(cib.Warning, t.Pos, where, "give the role to another user", "it has no effect: %s", acl.NobodyHelp))
			} else if role := idle(doc, t); role != "" {
				out = append(out, problem(cib.Warning, t.Pos, where, "\"crm acl show "+role+"\" lists what the role allows",
					"it has no effect: the role %s is one of this cluster's own, and allows nothing", role))
			}
		}
	}
	return out
}

// idle returns the first role of a target whose roles are defined here and allow nothing together; "" = they allow something.
func idle(doc *cib.Document, t *cib.ACLTarget) (first string) {
	for _, name := range t.Roles {
		at := slices.IndexFunc(doc.Config.Roles, func(r cib.ACLRole) bool { return r.ID == name })
		if at < 0 {
			return "" // a shipped one, or none, which is said elsewhere
		}
		r := &doc.Config.Roles[at]
		if len(r.Rights) > 0 || len(r.Permissions) > 0 && cib.IsTrue(options.Fixed(doc, "enable-acl")) {
			return ""
		}
		if first == "" {
			first = name
		}
	}
	return first
}
