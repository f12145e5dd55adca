package verify

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// withoutEffect names what is accepted, since configurations have it, and changes nothing here.
func withoutEffect(doc *cib.Document) []cib.Problem {
	var out []cib.Problem
	for i := range doc.Config.Properties {
		for _, p := range doc.Config.Properties[i].Pairs {
			o := cib.PropertyOption(p.Name)
			if o == nil || o.Internal || o.NoEffect == "" || p.Value == o.Default || o.Default == "false" && cib.IsFalse(p.Value) {
				continue
			}
			out = append(out, problem(cib.Warning, p.Pos, cib.PropertiesPlace, "", "%s=%s is kept and has no effect: %s", p.Name, p.Value, o.NoEffect))
		}
	}
	if ms, _ := cib.ParseInterval(cib.EffectiveProperty(doc, "shutdown-escalation")); ms > 0 && !cib.IsTrue(cib.EffectiveProperty(doc, "fencing-enabled")) {
		out = append(out, problem(cib.Warning, cib.Pos{}, cib.PropertiesPlace, "", "shutdown-escalation has no effect while fencing is off: a node that is stopped waits for its services"))
	}
	c := &doc.Config
	cib.EachResource(c, func(r, _ *cib.Resource) {
		if r.Kind == cib.Clone {
			out = append(out, uniqueWithoutEffect(r)...)
		}
	})
	for i := range c.Roles {
		if r := &c.Roles[i]; len(r.Permissions) > 0 && !cib.IsTrue(cib.EffectiveProperty(doc, "enable-acl")) {
			out = append(out, problem(cib.Warning, r.Pos, "role "+r.ID, "set enable-acl=true, or allow what the role is for: \"crm acl show\"",
				"its permissions to read and write are not applied: they allow nobody anything"))
		}
	}
	if len(c.Users) > 0 {
		out = append(out, problem(cib.Warning, cib.Pos{}, "access rules", "use role and acl_target", "users with permissions of their own are kept and have no rights"))
	}
	return out
}

// uniqueWithoutEffect says where globally-unique=true leaves a clone anonymous.
func uniqueWithoutEffect(clone *cib.Resource) (out []cib.Problem) {
	unique := func(r *cib.Resource) bool {
		value, _ := cib.Value(r.Meta, "globally-unique")
		return cib.IsTrue(value)
	}
	for _, child := range clone.Members {
		for _, r := range append([]*cib.Resource{child}, child.Members...) {
			switch class := strings.ToLower(r.Class); {
			case unique(r) && !unique(clone):
				out = append(out, problem(cib.Warning, r.Pos, r.Kind.String()+" "+r.ID, "set it for the clone "+clone.ID, "globally-unique has no effect here"))
			case unique(clone) && !slices.Contains([]string{"", "ocf", "stonith"}, class):
				out = append(out, problem(cib.Warning, clone.Pos, "clone "+clone.ID, "remove it",
					"globally-unique has no effect: %s is of class %s, which cannot tell instances apart", r.ID, class))
			}
		}
	}
	return out
}
