package cib

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/rule"
)

// Resolve returns the document with every id-ref replaced by what it names (docs/policy/inputs.md 2.9), or doc itself
// when it has none. A reference to nothing stays, which means a block without pairs or a rule that fails. A pair that
// was borrowed has the id of the pair that lends its value.
//
// What is named several times is resolved once and shared, so the cost is that of the document as it is written. A walk
// over the result can cost far more: see CheckSize.
func Resolve(doc *Document) *Document {
	out, _ := resolve(doc)
	return out
}

// resolve is Resolve, and returns the first problem that has kept a reference from being resolved.
func resolve(doc *Document) (*Document, *Problem) {
	// Most documents have no reference, so a first walk that only looks saves the tables and the copy.
	var x referable
	x.configuration(&doc.Config)
	if !x.referred {
		return doc, nil
	}
	x = referable{
		sets: map[string]*AttributeSet{}, pairs: map[string]*NVPair{}, rules: map[string]*rule.Rule{},
		resourceSets: map[string]*ResourceSet{}, blocks: map[string]*Operations{}, operations: map[string]*Operation{},
	}
	x.configuration(&doc.Config)
	r := resolver{
		named: x, sets: map[*AttributeSet]AttributeSet{}, rules: map[*rule.Rule]*rule.Rule{},
		blocks: map[*Operations][]Operation{}, operations: map[*Operation]Operation{},
	}
	resolved := *doc
	r.configuration(&resolved.Config)
	return &resolved, r.problem
}

// referable has the elements that others may stand for, by id. With nil tables it only notes whether any does.
type referable struct {
	sets         map[string]*AttributeSet
	pairs        map[string]*NVPair
	rules        map[string]*rule.Rule
	resourceSets map[string]*ResourceSet
	blocks       map[string]*Operations
	operations   map[string]*Operation
	referred     bool
}

// note enters the first element of an id into its table, unless that element is a reference itself.
func note[T any](x *referable, table map[string]*T, id, ref string, element *T) {
	if ref != "" {
		x.referred = true
	} else if table != nil && id != "" && table[id] == nil {
		table[id] = element
	}
}

func (x *referable) configuration(c *Configuration) {
	x.attributeSets(c.Properties)
	x.attributeSets(c.ResourceDefaults)
	x.attributeSets(c.OpDefaults)
	for i := range c.Nodes {
		x.attributeSets(c.Nodes[i].Attributes)
		x.attributeSets(c.Nodes[i].Utilization)
	}
	for _, r := range c.Resources {
		x.resource(r)
	}
	for i := range c.Constraints {
		k := &c.Constraints[i]
		x.ruleList(k.Rules)
		x.ruleList(k.Lifetime)
		for j := range k.Sets {
			note(x, x.resourceSets, k.Sets[j].ID, k.Sets[j].IDRef, &k.Sets[j])
		}
	}
}

func (x *referable) resource(r *Resource) {
	if r == nil {
		return
	}
	x.attributeSets(r.Params)
	x.attributeSets(r.Meta)
	x.attributeSets(r.Utilization)
	note(x, x.blocks, r.Operations.ID, r.Operations.IDRef, &r.Operations)
	for i := range r.Operations.List {
		op := &r.Operations.List[i]
		note(x, x.operations, op.ID, op.IDRef, op)
		x.attributeSets(op.Params)
		x.attributeSets(op.Meta)
	}
	for _, m := range r.Members {
		x.resource(m)
	}
}

func (x *referable) attributeSets(list []AttributeSet) {
	for i := range list {
		s := &list[i]
		note(x, x.sets, s.ID, s.IDRef, s)
		for j := range s.Pairs {
			note(x, x.pairs, s.Pairs[j].ID, s.Pairs[j].IDRef, &s.Pairs[j])
		}
		x.ruleList(s.Rules)
	}
}

func (x *referable) ruleList(list []rule.Rule) {
	for i := range list {
		x.rule(&list[i])
	}
}

func (x *referable) rule(r *rule.Rule) {
	note(x, x.rules, r.ID, r.IDRef, r)
	for i := range r.Conditions {
		if inner := r.Conditions[i].Rule; inner != nil {
			x.rule(inner)
		}
	}
}

// resolver makes the resolved copy. Its tables hold what it has made of an element of the original.
type resolver struct {
	named      referable
	sets       map[*AttributeSet]AttributeSet
	rules      map[*rule.Rule]*rule.Rule // nil while the rule is being resolved
	blocks     map[*Operations][]Operation
	operations map[*Operation]Operation
	copied     int // operations
	problem    *Problem
}

// mapped returns what f makes of each element; nil for none.
func mapped[T any](list []T, f func(*T) T) []T {
	if len(list) == 0 {
		return nil
	}
	out := make([]T, len(list))
	for i := range list {
		out[i] = f(&list[i])
	}
	return out
}

func (r *resolver) configuration(c *Configuration) {
	c.Properties = mapped(c.Properties, r.set)
	c.ResourceDefaults = mapped(c.ResourceDefaults, r.set)
	c.OpDefaults = mapped(c.OpDefaults, r.set)
	c.Nodes = mapped(c.Nodes, func(n *Node) Node {
		out := *n
		out.Attributes, out.Utilization = mapped(n.Attributes, r.set), mapped(n.Utilization, r.set)
		return out
	})
	c.Resources = r.resources(c.Resources)
	c.Constraints = mapped(c.Constraints, func(k *Constraint) Constraint {
		out := *k
		out.Rules, out.Lifetime = mapped(k.Rules, r.topRule), mapped(k.Lifetime, r.topRule)
		out.Sets = mapped(k.Sets, func(s *ResourceSet) ResourceSet { return *cmp.Or(r.named.resourceSets[s.IDRef], s) })
		return out
	})
}

func (r *resolver) resources(list []*Resource) (out []*Resource) {
	for _, written := range list {
		if written == nil {
			continue
		}
		x := *written
		x.Params, x.Meta = mapped(x.Params, r.set), mapped(x.Meta, r.set)
		x.Utilization = mapped(x.Utilization, r.set)
		x.Operations.List = r.block(&written.Operations)
		x.Members = r.resources(x.Members)
		out = append(out, &x)
	}
	return out
}

func (r *resolver) block(o *Operations) []Operation {
	list, done := r.blocks[o]
	if done {
		return list
	}
	list = mapped(o.List, r.operation)
	if lender := r.named.blocks[o.IDRef]; lender != nil && len(list) == 0 {
		list = r.block(lender)
	} else if lender != nil {
		// A list that has operations beside its reference cannot be shared. What is past the limit is refused, and not copied.
		r.copied += len(lender.List)
		if r.copied <= MaxSettings/8 {
			list = slices.Concat(r.block(lender), list)
		} else {
			list = r.block(lender)
			r.problem = cmp.Or(r.problem, &Problem{Severity: Error, Where: "operations " + o.IDRef, Text: "too many resources add operations to them"})
		}
	}
	r.blocks[o] = list
	return list
}

func (r *resolver) operation(op *Operation) Operation {
	op = cmp.Or(r.named.operations[op.IDRef], op)
	out, done := r.operations[op]
	if !done {
		out = *op
		out.Params, out.Meta = mapped(op.Params, r.set), mapped(op.Meta, r.set)
		r.operations[op] = out
	}
	return out
}

func (r *resolver) set(written *AttributeSet) AttributeSet {
	s := cmp.Or(r.named.sets[written.IDRef], written)
	out, done := r.sets[s]
	if !done {
		out = *s
		out.Pairs, out.Rules = mapped(s.Pairs, r.pair), mapped(s.Rules, r.topRule)
		r.sets[s] = out
	}
	out.Pos = written.Pos
	return out
}

func (r *resolver) pair(p *NVPair) NVPair {
	lender := r.named.pairs[p.IDRef]
	if lender == nil {
		return *p
	}
	return NVPair{ID: lender.ID, Name: cmp.Or(p.Name, lender.Name), Value: lender.Value, NoValue: lender.NoValue, Pos: p.Pos}
}

// topRule resolves a rule that stands in a constraint or set. Role and score beside a reference count.
func (r *resolver) topRule(written *rule.Rule) rule.Rule {
	out := *r.rule(written, 0)
	out.Role = cmp.Or(written.Role, out.Role)
	out.Score = cmp.Or(written.Score, out.Score)
	out.ScoreAttribute = cmp.Or(written.ScoreAttribute, out.ScoreAttribute)
	return out
}

func (r *resolver) rule(written *rule.Rule, depth int) *rule.Rule {
	x := cmp.Or(r.named.rules[written.IDRef], written)
	out, begun := r.rules[x]
	if out != nil {
		return out
	}
	if begun || depth > rule.MaxDepth {
		r.problem = cmp.Or(r.problem, &Problem{Severity: Error, Where: "rule " + x.ID, Hint: "write it without the reference",
			Text: fmt.Sprintf("it contains itself, or rules are nested more than %d deep", rule.MaxDepth)})
		return &rule.Rule{IDRef: cmp.Or(x.ID, x.IDRef, "?")} // which fails
	}
	r.rules[x] = nil
	resolved := *x
	resolved.Conditions = mapped(x.Conditions, func(c *rule.Condition) rule.Condition {
		if c.Rule == nil {
			return *c
		}
		return rule.Condition{Rule: r.rule(c.Rule, depth+1)}
	})
	r.rules[x] = &resolved
	return &resolved
}
