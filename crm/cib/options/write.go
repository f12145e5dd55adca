package options

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// Kind says which options of an object are meant.
type Kind uint8

// The kinds of options that can be changed by name.
const (
	Properties Kind = iota
	ResourceDefaults
	OperationDefaults
	Meta
	Parameters
	Utilization
	NodeAttributes
	NodeUtilization
)

// Place is one kind of options of one object.
type Place struct {
	Kind Kind
	// ID is the id of the resource, or the name of the node as it is configured.
	ID string
	// SetID is the id that a new set gets. If it is empty, the id is the one that crmsh would choose.
	SetID string
	// Names tells which parameters mean the same to the agent. Other kinds have the older names of their tables.
	Names cib.Names
}

// Read returns the options of a place. Parameters are read without a node, and node attributes are the permanent ones.
func (r *Reader) Read(p Place) *Table {
	switch p.Kind {
	case Properties:
		return r.Properties()
	case ResourceDefaults:
		return r.tableOf("", r.config().ResourceDefaults, cib.MetaOption)
	case OperationDefaults:
		return r.tableOf("", r.config().OpDefaults, cib.OperationOption)
	case Meta:
		return r.Meta(p.ID)
	case Parameters:
		return r.Parameters(p.ID, nil).WithNames(p.Names)
	case Utilization:
		return r.Utilization(p.ID)
	case NodeAttributes:
		return r.Permanent(p.ID)
	case NodeUtilization:
	}
	return r.tableOf(p.ID, r.node(p.ID).Utilization, nil)
}

// WithNames lets a table of parameters find a value under each name that means the same to the agent.
func (t *Table) WithNames(names cib.Names) *Table {
	if names != nil {
		t.names = func(name string) (same []string) {
			for other := range t.Values {
				if names.Same(other, name) {
					same = append(same, other)
				}
			}
			slices.Sort(same)
			return append([]string{names(name)}, same...)
		}
	}
	return t
}

// edit has the sets of a place as they are written.
type edit struct {
	Place
	doc  *cib.Document
	sets *[]cib.AttributeSet
	// lent has the ids of the sets and pairs that something refers to. A change of them would change that, too.
	lent map[string]bool
}

func newEdit(doc *cib.Document, p Place) (*edit, error) {
	c, e := &doc.Config, &edit{Place: p, doc: doc, lent: map[string]bool{}}
	var r *cib.Resource
	cib.EachResource(c, func(x, _ *cib.Resource) {
		if x.ID == p.ID {
			r = x
		}
	})
	use := func(sets *[]cib.AttributeSet, setID string, names cib.Names) {
		e.sets, e.SetID, e.Names = sets, cmp.Or(p.SetID, setID), names
	}
	switch n := c.Node(p.ID); {
	case p.Kind == Properties:
		use(&c.Properties, cib.BootstrapSet, cib.CanonicalProperty)
	case p.Kind == ResourceDefaults:
		use(&c.ResourceDefaults, "rsc-options", cib.CanonicalMeta)
	case p.Kind == OperationDefaults:
		use(&c.OpDefaults, "op-options", nil)
	case p.Kind == Meta && r != nil:
		use(&r.Meta, r.ID+"-meta_attributes", cib.CanonicalMeta)
	case p.Kind == Parameters && r != nil:
		use(&r.Params, r.ID+"-instance_attributes", p.Names)
	case p.Kind == Utilization && r != nil:
		use(&r.Utilization, r.ID+"-utilization", nil)
	case p.Kind == NodeAttributes && n != nil:
		use(&n.Attributes, "nodes-"+n.ID, nil)
	case p.Kind == NodeUtilization && n != nil:
		use(&n.Utilization, n.Name+"-utilization", nil)
	default:
		return nil, fmt.Errorf("%s is not in the configuration", p.ID)
	}
	cib.EachReference(c, func(ref cib.Reference) {
		if ref.Target == cib.ToSet || ref.Target == cib.ToPair {
			e.lent[ref.To] = true
		}
	})
	return e, nil
}

// free reports whether a set counts always, and for this object alone.
func (e *edit) free(s *cib.AttributeSet) bool {
	return s.IDRef == "" && len(s.Rules) == 0 && !e.lent[s.ID]
}

// owns reports whether a pair is a value of the option that nothing borrows.
func (e *edit) owns(p *cib.NVPair, name string) bool {
	return p.IDRef == "" && !e.lent[p.ID] && e.Names.Same(p.Name, name)
}

// store writes a value to each free set that has the option, under the given name alone. If none has it, the first free
// set gets it, or a new one.
func (e *edit) store(name, value string) {
	stored := false
	for i := range *e.sets {
		s := &(*e.sets)[i]
		owned := func(p cib.NVPair) bool { return e.owns(&p, name) }
		if at := slices.IndexFunc(s.Pairs, owned); at >= 0 && e.free(s) {
			p := &s.Pairs[at]
			p.Name, p.Value, p.NoValue, stored = name, value, false, true
			s.Pairs = s.Pairs[:at+1+len(slices.DeleteFunc(s.Pairs[at+1:], owned))]
		}
	}
	if !stored {
		e.add(slices.IndexFunc(*e.sets, func(s cib.AttributeSet) bool { return e.free(&s) }), "", name, value)
	}
}

// add adds a pair to the set of that number. If the number is negative, it appends a set with the score.
func (e *edit) add(at int, score, name, value string) {
	if at < 0 {
		at = len(*e.sets)
		*e.sets = append(*e.sets, cib.AttributeSet{ID: cib.FreeID(&e.doc.Config, e.SetID), Score: score})
	}
	s := &(*e.sets)[at]
	s.Pairs = append(s.Pairs, cib.NVPair{ID: cib.FreeID(&e.doc.Config, s.ID+"-"+name), Name: name, Value: value})
}

// remove removes the option from the chosen sets, and the sets that it leaves empty. It reports whether there was one.
func (e *edit) remove(name string, from func(*cib.AttributeSet) bool) (found bool) {
	var kept []cib.AttributeSet
	for _, s := range *e.sets {
		before := len(s.Pairs)
		if from(&s) {
			s.Pairs = slices.DeleteFunc(slices.Clone(s.Pairs), func(p cib.NVPair) bool {
				return e.owns(&p, name) || p.IDRef != "" && e.Names.Same(p.Name, name)
			})
		}
		found = found || len(s.Pairs) < before
		if len(s.Pairs) == before || len(s.Pairs)+len(s.Rules) > 0 {
			kept = append(kept, s)
		}
	}
	*e.sets = kept
	return found
}

// OverriddenError says that a change would have no effect, because another value counts.
type OverriddenError struct {
	// Object is the resource or node. It is empty for properties and defaults.
	Object string
	// By is the value that counts. Its text is empty for a parameter, which may be a secret.
	By Value
}

// Error implements error.
func (e *OverriddenError) Error() string {
	what := e.By.Name
	if e.By.Text != "" {
		what += "=" + e.By.Text
	}
	if e.Object != "" {
		what += " of " + e.Object
	}
	if e.By.Set == nil && e.By.Owner == "" {
		return what + " is taken back by the value #default in another set"
	}
	return fmt.Sprintf("%s comes from %s", what, e.By.Source)
}

func (p Place) overridden(by Value) *OverriddenError {
	if p.Kind == Parameters || cib.SecretName(by.Name) {
		by.Text = ""
	}
	return &OverriddenError{p.ID, by}
}

// means reports whether a value has the wanted effect.
func (p Place) means(text, want string) bool {
	return text == want || p.Kind != Parameters && (cib.IsTrue(text) && cib.IsTrue(want) || cib.IsFalse(text) && cib.IsFalse(want))
}

// overrider returns the value that counts instead of the wanted one, if there is one.
func (e *edit) overrider(now time.Time, name, want string) (Value, bool) {
	v, set := At(e.doc, now).Read(e.Place).Get(name)
	if !set {
		return Value{Name: name}, !isReset(want)
	}
	return v, !e.means(v.Text, want) && !isReset(want) && (e.Kind != Parameters || !v.Ruled() || !v.Set.Rules[0].ReadsNode())
}

// Set gives an option a value that counts now. It never changes a set that has a rule or is shared with another object.
// If a shared set or a template would override the value, it adds a set that precedes them. If a set with a rule would,
// it returns an *OverriddenError and changes nothing. Parameters that a rule sets for some nodes are no such case.
func Set(doc *cib.Document, now time.Time, p Place, name, value string) error {
	e, err := newEdit(doc, p)
	if err != nil {
		return err
	}
	original := *e.sets
	begin := func() {
		*e.sets = nil
		for i := range original {
			*e.sets = append(*e.sets, original[i].Clone())
		}
	}
	begin()
	e.store(name, value)
	by, lost := e.overrider(now, name, value)
	if lost && by.Set != nil && !by.Ruled() {
		begin()
		e.remove(name, e.free)
		e.add(-1, by.Set.Score, by.Name, value) // of equal scores the last set counts
		by, lost = e.overrider(now, name, value)
	}
	if lost {
		*e.sets = original
		return p.overridden(by)
	}
	return nil
}

// Caveat names a set whose rule makes it override a value at other times or on some nodes. It is empty if there is none.
func Caveat(doc *cib.Document, p Place, name, value string) string {
	v, _ := (&Reader{written: doc, everyRule: true}).Read(p).Get(name)
	if !v.Ruled() || p.means(v.Text, value) {
		return ""
	}
	return p.overridden(v).Error() + " whenever that rule applies"
}

// Follow makes a member have the value that its parent was given. It removes the member's own value, and calls Set only
// if the member does not inherit the value then.
func Follow(doc *cib.Document, now time.Time, p Place, name, value string) error {
	e, err := newEdit(doc, p)
	if err != nil {
		return err
	}
	e.remove(name, e.free)
	if _, lost := e.overrider(now, name, value); lost {
		return Set(doc, now, p, name, value)
	}
	return nil
}

// Delete removes an option from the sets of an object that no other object shares. What it inherits counts then.
// If there is nothing to remove and a shared set or the template has the option, Delete returns an *OverriddenError.
func Delete(doc *cib.Document, now time.Time, p Place, name string) error {
	e, err := newEdit(doc, p)
	if err != nil {
		return err
	}
	v, set := At(doc, now).Read(p).Get(name)
	found := e.remove(name, func(s *cib.AttributeSet) bool { return !e.lent[s.ID] })
	for i := range *e.sets { // a pair that is borrowed without a name
		s := &(*e.sets)[i]
		borrows := func(p cib.NVPair) bool { return set && p.IDRef != "" && p.IDRef == v.Pair && p.Name == "" }
		if !e.lent[s.ID] && slices.ContainsFunc(s.Pairs, borrows) {
			s.Pairs, found = slices.DeleteFunc(s.Pairs, borrows), true
		}
	}
	if set && !found && v.Owner == p.ID {
		return p.overridden(v)
	}
	return nil
}

// Winner returns the pair that gives an option its value now, if it is the object's own and nothing else shares it.
// Otherwise it returns nil.
func Winner(doc *cib.Document, now time.Time, p Place, name string) *cib.NVPair {
	v, _ := At(doc, now).Read(p).Get(name)
	e, err := newEdit(doc, p)
	if err != nil || v.Set == nil || v.Owner != p.ID {
		return nil
	}
	for _, s := range ByPrecedence(*e.sets, "") {
		at := slices.IndexFunc(s.Pairs, func(p cib.NVPair) bool { return p.ID == v.Pair && e.owns(&p, name) })
		if at >= 0 && s.ID == v.Set.ID && !e.lent[s.ID] {
			return &s.Pairs[at]
		}
	}
	return nil
}

// SelfContained reports whether the options of each resource and node can be changed without the rest of a configuration.
// That is so if nothing is borrowed by an id-ref, and no default takes values back.
func SelfContained(doc *cib.Document) bool {
	return cib.Resolve(doc) == doc && !slices.ContainsFunc(doc.Config.ResourceDefaults, func(s cib.AttributeSet) bool {
		return slices.ContainsFunc(s.Pairs, func(p cib.NVPair) bool { return isReset(p.Value) })
	})
}
