// Package options says which value of an option counts, and where it comes from. It is the one reader of cluster
// properties, defaults, node attributes, and of the meta-attributes, parameters, utilization and operations of resources
// (docs/policy/inputs.md 4.1, 6.2, 6.3, 6.7, 7 and 9.2).
//
// The policy fills a Table for each of its objects. All others ask a Reader, which fills the same tables from a document
// as it is written. Set and Delete change a document, and check the effect with a Reader. The package is pure.
package options

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule"
)

// Table gathers the options of one object. A value that it has stays, so what has precedence is added first.
type Table struct {
	// Input is what rules see.
	Input  rule.Input
	Values map[string]string
	// Rules has the problems of the rules that were evaluated, and the times at which their results change.
	Rules rule.Result

	// sources is nil for the policy, which does not ask where a value comes from.
	sources map[string]Source
	// names returns all names of an option, the one with precedence first. It is nil if each option has one name.
	names func(name string) []string
	// everyRule has all rules pass.
	everyRule bool
}

// Source is the place in which a value is written.
type Source struct {
	// Owner is the id of the resource or the name of the node that has the set. It is empty for properties and defaults.
	Owner string
	// Set is nil for an attribute of the XML element.
	Set *cib.AttributeSet
	// Pair is the id of the name/value pair.
	Pair string
}

// Ruled reports whether the value depends on a rule.
func (s Source) Ruled() bool { return s.Set != nil && len(s.Set.Rules) > 0 }

// String names the set, and its rule if it has one.
func (s Source) String() string {
	switch {
	case s.Set == nil:
		return "the element of " + s.Owner
	case s.Ruled():
		return strings.TrimSpace(fmt.Sprintf("the set %s with the rule %s", s.Set.ID, s.Set.Rules[0].ID))
	}
	return "the set " + s.Set.ID
}

// Value is a value that counts.
type Value struct {
	// Name is the name under which it is written, which may be an older one.
	Name, Text string
	Source
}

// Get returns the value of an option, under any of its names.
func (t *Table) Get(name string) (Value, bool) {
	names := []string{name}
	if t.names != nil {
		names = t.names(name)
	}
	for _, n := range names {
		if text, ok := t.Values[n]; ok {
			return Value{n, text, t.sources[n]}, true
		}
	}
	return Value{}, false
}

// Lookup is Get for callers that need the text only.
func (t *Table) Lookup(name string) (string, bool) {
	v, ok := t.Get(name)
	return v.Text, ok
}

// Text returns the value of an option. It is empty if the option is not set.
func (t *Table) Text(name string) string {
	v, _ := t.Get(name)
	return v.Text
}

// Add adds the sets of one owner: the highest score first, and of equal scores the later one first. A set whose rule
// does not pass is left out. The value #default removes what was gathered for its name. References must be resolved.
func (t *Table) Add(owner string, sets []cib.AttributeSet) { t.add(owner, sets, "") }

// AddProperties adds the sets of cluster properties. The set cib-bootstrap-options comes first whatever the scores.
func (t *Table) AddProperties(sets []cib.AttributeSet) { t.add("", sets, cib.BootstrapSet) }

func (t *Table) add(owner string, sets []cib.AttributeSet, first string) {
	if len(sets) == 1 {
		t.addSet(owner, &sets[0])
		return
	}
	for _, s := range ByPrecedence(sets, first) {
		t.addSet(owner, s)
	}
}

// ByPrecedence returns sets in the order in which they count. The set with the id first, if that is not empty, precedes all others.
func ByPrecedence(sets []cib.AttributeSet, first string) []*cib.AttributeSet {
	rank := func(s *cib.AttributeSet) int64 {
		switch {
		case first != "" && s.ID == first:
			return int64(cib.Infinity) + 1
		case s.Score == "":
			return 0
		}
		score, _ := cib.ParseScore(s.Score) // one that cannot be read is 0
		return int64(score)
	}
	order := make([]*cib.AttributeSet, len(sets))
	for i := range sets {
		order[len(sets)-1-i] = &sets[i]
	}
	slices.SortStableFunc(order, func(a, b *cib.AttributeSet) int { return cmp.Compare(rank(b), rank(a)) })
	return order
}

func (t *Table) addSet(owner string, s *cib.AttributeSet) {
	if len(s.Rules) > 0 && !t.everyRule {
		result := rule.Evaluate(&s.Rules[0], t.Input)
		t.Rules.Add(result)
		if !result.Pass {
			return
		}
	}
	for i := range s.Pairs {
		switch p := &s.Pairs[i]; {
		case p.Name == "" || p.NoValue:
		case isReset(p.Value):
			delete(t.Values, p.Name)
		default:
			t.put(p.Name, p.Value, Source{owner, s, p.ID})
		}
	}
}

func isReset(value string) bool {
	return len(value) == len("#default") && strings.EqualFold(value, "#default")
}

func (t *Table) put(name, value string, from Source) {
	if _, set := t.Values[name]; set {
		return
	}
	t.Values[name] = value
	if t.sources != nil {
		t.sources[name] = from
	}
}

// addElement adds attributes of an XML element: the named ones unless they are empty, and then the others.
func (t *Table) addElement(owner string, others []cib.Attr, named ...cib.Attr) {
	for _, a := range named {
		if a.Value != "" {
			t.put(a.Name, a.Value, Source{Owner: owner})
		}
	}
	for _, a := range others {
		t.put(a.Name, a.Value, Source{Owner: owner})
	}
}

// AddMeta adds the meta-attributes of a resource: the attributes of its element, its sets, those of what it is part of,
// the defaults, and then whatever else its parent has. lineage is the resource and its ancestors, the nearest first.
func (t *Table) AddMeta(lineage []*cib.Resource, defaults []cib.AttributeSet, parent *Table) {
	r := lineage[0]
	if len(defaults) > 0 || slices.ContainsFunc(lineage, func(x *cib.Resource) bool { return HasRules(x.Meta) }) {
		t.Input.Resource = agentOf(r)
	}
	t.addElement(r.ID, r.Extra, cib.Attr{Name: "id", Value: r.ID}, cib.Attr{Name: "class", Value: r.Class},
		cib.Attr{Name: "provider", Value: r.Provider}, cib.Attr{Name: "type", Value: r.Type},
		cib.Attr{Name: "template", Value: r.Template}, cib.Attr{Name: "description", Value: r.Description})
	for _, x := range lineage {
		t.Add(x.ID, x.Meta)
	}
	t.Add("", defaults)
	for name, value := range parent.Values {
		t.put(name, value, parent.sources[name])
	}
}

// AddParameters adds the parameters of a resource, and then those of its ancestors.
func (t *Table) AddParameters(lineage []*cib.Resource) {
	for _, x := range lineage {
		t.Add(x.ID, x.Params)
	}
}

// AddOperation adds the attributes and meta-attributes of a configured operation, which precede the defaults.
func (t *Table) AddOperation(owner string, op *cib.Operation) {
	t.addElement(owner, op.Extra, cib.Attr{Name: "name", Value: op.Name}, cib.Attr{Name: "interval", Value: op.Interval})
	t.Add(owner, op.Meta)
}

// agentOf is a resource as rules see it. A group, clone or bundle has no agent.
func agentOf(r *cib.Resource) *rule.Resource {
	if r.Class == "" && r.Type == "" {
		return nil
	}
	return &rule.Resource{Class: r.Class, Provider: r.Provider, Type: r.Type}
}

// HasRules reports whether one of the sets depends on a rule.
func HasRules(sets []cib.AttributeSet) bool {
	for i := range sets {
		if len(sets[i].Rules) > 0 {
			return true
		}
	}
	return false
}

// WithTemplate returns a primitive merged with its template. An operation of the primitive hides all those of the
// template that have its name and role.
func WithTemplate(r, template *cib.Resource) *cib.Resource {
	x := *r
	x.Class, x.Provider, x.Type = template.Class, template.Provider, template.Type
	x.Description = cmp.Or(r.Description, template.Description)
	x.Params, x.Meta = slices.Concat(template.Params, r.Params), slices.Concat(template.Meta, r.Meta)
	x.Utilization = slices.Concat(template.Utilization, r.Utilization)
	x.Operations.List = slices.Clone(r.Operations.List)
	for _, op := range template.Operations.List {
		if !slices.ContainsFunc(r.Operations.List, func(own cib.Operation) bool { return hides(&own, &op) }) {
			x.Operations.List = append(x.Operations.List, op)
		}
	}
	return &x
}

// hides compares the names and roles of two operations. No role, Started and Unpromoted count as the same.
func hides(own, inherited *cib.Operation) bool {
	role := func(op *cib.Operation) (role cib.Role) {
		if at := slices.IndexFunc(op.Extra, func(a cib.Attr) bool { return a.Name == "role" }); at >= 0 {
			role, _ = cib.ParseRole(op.Extra[at].Value) // one that cannot be read is none
		}
		if role == cib.RoleStarted || role == cib.RoleUnpromoted {
			return cib.RoleUnknown
		}
		return role
	}
	return own.Name == inherited.Name && role(own) == role(inherited)
}
