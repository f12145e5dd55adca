package verify

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// withoutEffect names what is accepted, since configurations have it, and changes nothing here.
func withoutEffect(doc *cib.Document, now time.Time) []cib.Problem {
	reader := options.At(doc, now)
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
	if ms, _ := cib.ParseInterval(options.Property(doc, now, "shutdown-escalation")); ms > 0 && !options.Enabled(doc, now, "fencing-enabled") {
		out = append(out, problem(cib.Warning, cib.Pos{}, cib.PropertiesPlace, "", "shutdown-escalation has no effect while fencing is off: a node that is stopped waits for its services"))
	}
	c := &doc.Config
	cib.EachResource(c, func(r, _ *cib.Resource) {
		if r.Kind == cib.Clone {
			out = append(out, uniqueWithoutEffect(reader, r)...)
		}
	})
	for i := range c.Roles {
		if r := &c.Roles[i]; len(r.Permissions) > 0 && !cib.IsTrue(options.Fixed(doc, "enable-acl")) {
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
func uniqueWithoutEffect(reader *options.Reader, clone *cib.Resource) (out []cib.Problem) {
	unique := func(r *cib.Resource) bool { return cib.IsTrue(reader.Meta(r.ID).Text("globally-unique")) }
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

// unfixed refuses a property that all nodes must agree on where it is given by a rule or a reference.
func unfixed(doc *cib.Document) (out []cib.Problem) {
	written := doc.Config.Properties
	if options.Plain(written) {
		return nil
	}
	for i, set := range cib.Resolve(doc).Config.Properties {
		for j, p := range set.Pairs {
			if options.IsFixed(cib.CanonicalProperty(p.Name)) && (len(set.Rules) > 0 || written[i].IDRef != "" || written[i].Pairs[j].IDRef != "") {
				out = append(out, problem(cib.Error, p.Pos, cib.PropertiesPlace, "write its value in a set without a rule",
					"%s cannot come from a rule or a reference, since all nodes must agree on it at all times", p.Name))
			}
		}
	}
	return out
}

// overridden warns of a property or default that a change writes without a rule, and that another set overrides.
func overridden(before, after *cib.Document, now time.Time) (out []cib.Problem) {
	reader := options.At(after, now)
	check := func(kind options.Kind, old, sets []cib.AttributeSet) {
		for _, set := range sets {
			for _, p := range set.Pairs {
				unchanged := slices.ContainsFunc(old, func(s cib.AttributeSet) bool {
					return s.ID == set.ID && slices.ContainsFunc(s.Pairs, func(q cib.NVPair) bool { return q.Name == p.Name && q.Value == p.Value })
				})
				if unchanged || len(sets) == 1 || len(set.Rules) > 0 || p.IDRef != "" {
					continue
				}
				if v, _ := reader.Read(options.Place{Kind: kind}).Get(p.Name); v.Set != nil && v.Set.ID != set.ID && v.Text != p.Value {
					out = append(out, problem(cib.Warning, p.Pos, "set "+set.ID, "", "%s has no effect now: %v", p.Name, &options.OverriddenError{By: v}))
				}
			}
		}
	}
	check(options.Properties, before.Config.Properties, after.Config.Properties)
	check(options.ResourceDefaults, before.Config.ResourceDefaults, after.Config.ResourceDefaults)
	check(options.OperationDefaults, before.Config.OpDefaults, after.Config.OpDefaults)
	return out
}
