package cib

import (
	"github.com/quorate/quorate/crm/rule"
)

// WithoutSecrets returns the document with Hidden in place of passwords and keys; a copy, unless there are none.
func WithoutSecrets(doc *Document, private Private) *Document {
	return WithoutSecretsBut(doc, private, nil)
}

// WithoutSecretsBut is WithoutSecrets that leaves the objects as they are for which kept is true; nil = none.
func WithoutSecretsBut(doc *Document, private Private, kept func(kind, id string) bool) *Document {
	if doc == nil || len(valuesToMask(doc, private, kept)) == 0 {
		return doc
	}
	out := doc.Clone()
	for _, value := range valuesToMask(out, private, kept) {
		*value = Hidden
	}
	return out
}

// WithoutNamed returns a copy of a document in which all values are masked for whose names hide is true, and these values.
func WithoutNamed(doc *Document, hide func(name string) bool) (masked *Document, values []string) {
	masked = doc.Clone()
	visit := func(x Setting) {
		if *x.Value != "" && *x.Value != Hidden && hide(x.Name) {
			values = append(values, *x.Value)
			*x.Value = Hidden
		}
	}
	each := func(o Object) {
		eachSetting(&o, visit)
		eachText(&o, visit)
	}
	Objects(&masked.Config, func(_, _ string, o Object) { each(o) })
	for _, o := range statusObjects(masked) {
		each(o)
	}
	return masked, values
}

// statusObjects gives the attributes of nodes and tickets the form of objects. They point into the document.
func statusObjects(doc *Document) (list []Object) {
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		list = append(list, Object{Node: &Node{Attributes: n.Attributes, Utilization: n.Utilization}})
	}
	for i := range doc.Status.Tickets {
		list = append(list, Object{Node: &Node{Extra: doc.Status.Tickets[i].Extra}})
	}
	return list
}

// valuesToMask points to the secrets in configuration and status.
func valuesToMask(doc *Document, private Private, kept func(kind, id string) bool) (list []*string) {
	s := NewSecrets(&doc.Config, private)
	add := func(found []Setting) {
		for _, x := range found {
			list = append(list, x.Value)
		}
	}
	Objects(&doc.Config, func(kind, id string, o Object) {
		if found := s.masked(&o); len(found) > 0 && (kept == nil || !kept(kind, id)) {
			add(found)
		}
	})
	for _, o := range statusObjects(doc) {
		add(s.masked(&o))
	}
	return list
}

// eachText visits the texts of an object that eachSetting leaves out, because no secret is sealed there or warned of:
// descriptions, attributes of XML elements, options of containers, utilization, and what rules compare with.
func eachText(o *Object, visit func(Setting)) {
	t := texts{owner: o.ID(), visit: visit}
	switch {
	case o.Set != nil:
		t.ruleList(o.Set.Rules)
	case o.Node != nil:
		t.text("", "description", &o.Node.Description)
		t.attributes("", o.Node.Extra)
		t.sets(o.Node.Attributes, o.Node.Utilization)
		t.pairs(o.Node.Utilization)
	case o.Constraint != nil:
		t.attributes("", o.Constraint.Extra)
		t.ruleList(o.Constraint.Rules)
		t.ruleList(o.Constraint.Lifetime)
	case o.Alert != nil:
		t.text("", "description", &o.Alert.Description)
		t.sets(o.Alert.Params, o.Alert.Meta)
		for i := range o.Alert.Recipients {
			r := &o.Alert.Recipients[i]
			t.text(r.ID, "description", &r.Description)
		}
	case o.Resource != nil:
		EachResource(&Configuration{Resources: []*Resource{o.Resource}}, func(r, _ *Resource) {
			texts{owner: r.ID, visit: visit}.resource(r)
		})
	}
}

type texts struct {
	owner string
	visit func(Setting)
}

func (t texts) text(part, name string, value *string) {
	if *value != "" {
		t.visit(Setting{Owner: t.owner, Name: name, Value: value, part: part, within: [4]string{1: "#text"}})
	}
}

func (t texts) attributes(part string, list []Attr) {
	for i := range list {
		t.text(part, list[i].Name, &list[i].Value)
	}
}

func (t texts) pairs(sets []AttributeSet) {
	for i := range sets {
		for j := range sets[i].Pairs {
			p := &sets[i].Pairs[j]
			t.text(p.ID, p.Name, &p.Value)
		}
	}
}

func (t texts) sets(lists ...[]AttributeSet) {
	for _, list := range lists {
		for i := range list {
			t.ruleList(list[i].Rules)
		}
	}
}

func (t texts) ruleList(list []rule.Rule) {
	for i := range list {
		t.rule(&list[i], 0)
	}
}

func (t texts) rule(r *rule.Rule, depth int) {
	for _, c := range r.Conditions {
		if c.Attribute != nil {
			t.text(c.Attribute.ID, c.Attribute.Attribute, &c.Attribute.Value)
		} else if c.Rule != nil && depth < rule.MaxDepth {
			t.rule(c.Rule, depth+1)
		}
	}
}

func (t texts) resource(r *Resource) {
	t.text("", "description", &r.Description)
	t.attributes("", r.Extra)
	t.sets(r.Params, r.Meta, r.Utilization)
	t.pairs(r.Utilization)
	if r.Bundle != nil {
		t.attributes("container", r.Bundle.Attributes)
	}
	for i := range r.Operations.List {
		op := &r.Operations.List[i]
		t.attributes(op.ID, op.Extra)
		t.sets(op.Params, op.Meta)
	}
}
