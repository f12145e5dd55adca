package cib

import (
	"cmp"
	"slices"
	"strings"
)

// Hidden stands in place of a secret for who may not see it.
const Hidden = "******"

// Private reports whether the agent of a primitive or template takes a parameter for a password or key. A nil Private knows no agent.
type Private func(agent *Resource, parameter string) bool

// isOpen reports whether a value could be a secret that stands as it is: it is no reference to one, and not masked.
func isOpen(value string) bool { return value != "" && value != Hidden && !IsReference(value) }

// Hides reports whether a value is a secret that stands in the open, as far as it and its name tell. It knows more names
// than SecretName, by which files are refused: the community of SNMP, and numbered ones.
func Hides(name, value string) bool { return hides(name, value, numberedSecretName) }

// HidesUnnumbered is Hides without numbered names. Whether a node may be renamed depends on it, and the nodes of all
// versions must agree on that, so it must never change.
func HidesUnnumbered(name, value string) bool { return hides(name, value, SecretName) }

func hides(name, value string, secretName func(string) bool) bool {
	return isOpen(value) && (secretName(name) || name == "community" || holdsPassword(value, secretName))
}

// numberedSecretName is SecretName that also knows names with a number at their end, such as api_token2.
func numberedSecretName(name string) bool {
	base := strings.TrimRight(name, "0123456789_-")
	return SecretName(name) || base != name && SecretName(base)
}

// HoldsPassword reports whether a text has a password in it: in a URL, or in a list of options such as "user=joe,password=x".
func HoldsPassword(text string) bool { return holdsPassword(text, numberedSecretName) }

func holdsPassword(text string, secretName func(string) bool) bool {
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\n,;&?\"'", r) }) {
		name, value, _ := strings.Cut(word, "=")
		if isOpen(value) && !strings.HasPrefix(value, "/") && secretName(strings.TrimLeft(name, "-")) {
			return true
		}
		_, rest, _ := strings.Cut(word, "://")
		host, _, _ := strings.Cut(rest, "/")
		if user, _, found := strings.Cut(host, "@"); found && strings.Contains(user, ":") {
			return true
		}
	}
	return false
}

// Hides is the function of that name for a parameter of an agent, which is asked, too.
func (p Private) Hides(agent *Resource, name, value string) bool {
	return Hides(name, value) || isOpen(value) && p != nil && agent.Type != "" && p(agent, name)
}

// Setting is a name with its value, somewhere in an object.
type Setting struct {
	Owner string // the id of the resource, alert or set, or the name of the node
	Name  string
	Value *string
	Pos   Pos
	// Parameter says that it is one of an agent. Only there a reference is resolved.
	Parameter bool

	of     *Resource
	part   string    // the operation or recipient; "" = it is of the owner itself
	within [4]string // ids by which others can use it: of the pair, its set, its operation and the list of these
}

// Pair returns the id of the pair that holds the value; "" = it stands in none.
func (s *Setting) Pair() string { return s.within[0] }

// eachSetting visits all settings of an object.
func eachSetting(o *Object, visit func(Setting)) {
	look := func(s Setting, place string, parameter bool, sets ...AttributeSet) {
		for i := range sets {
			for j := range sets[i].Pairs {
				p := &sets[i].Pairs[j]
				s.Name, s.Value, s.Pos, s.Parameter = p.Name, &p.Value, p.Pos, parameter
				s.part, s.within[0], s.within[1] = place, p.ID, sets[i].ID
				visit(s)
			}
		}
	}
	both := func(s Setting, place string, params, meta []AttributeSet) {
		look(s, place, true, params...)
		look(s, place, false, meta...)
	}
	switch {
	case o.Set != nil:
		look(Setting{Owner: o.ID()}, "", false, *o.Set)
	case o.Node != nil:
		look(Setting{Owner: o.ID()}, "", false, o.Node.Attributes...)
	case o.Alert != nil:
		both(Setting{Owner: o.ID()}, "", o.Alert.Params, o.Alert.Meta)
		for i := range o.Alert.Recipients {
			r := &o.Alert.Recipients[i]
			visit(Setting{Owner: o.ID(), Name: "recipient", Value: &r.Value, part: r.ID})
			both(Setting{Owner: o.ID()}, r.ID, r.Params, r.Meta)
		}
	case o.Resource != nil:
		EachResource(&Configuration{Resources: []*Resource{o.Resource}}, func(r, _ *Resource) {
			both(Setting{Owner: r.ID, of: r}, "", r.Params, r.Meta)
			for i := range r.Operations.List {
				if op := &r.Operations.List[i]; len(op.Params)+len(op.Meta) > 0 {
					both(Setting{Owner: r.ID, of: r, within: [4]string{2: op.ID, 3: r.Operations.ID}}, op.Name+"-"+op.Interval, op.Params, op.Meta)
				}
			}
		})
	}
}

// Secrets finds the passwords and keys that stand in the open. It is the one rule for sealing, masking and warning: a value is a secret if it or its name says so,
// wherever it stands, or if any agent that gets it as a parameter says so. An agent gets those of its primitive, template, group, clone and bundle, and what
// these name by id-ref.
type Secrets struct {
	private   Private
	resources []*Resource

	templates map[string]*Resource // nil until the first agent is asked
	borrowers map[string][]borrower
}

// borrower uses a value by id-ref; name "" = under the name that it has.
type borrower struct {
	resource *Resource
	name     string
}

// NewSecrets returns the rule for the objects of a configuration, and for those that changes bring to it.
func NewSecrets(c *Configuration, private Private, changes ...Change) *Secrets {
	s := &Secrets{private: private, resources: slices.Clip(c.Resources)}
	for i := range changes {
		if o := changes[i].Object; o != nil && o.Resource != nil {
			s.resources = append(s.resources, o.Resource)
		}
	}
	return s
}

// In lists the open secrets of an object. They point into it.
func (s *Secrets) In(o *Object) []Setting { return s.New(o, &Object{}) }

// New lists those that the object did not have, at that place and with that value, as it was before.
func (s *Secrets) New(o, was *Object) (list []Setting) {
	type place struct {
		owner, part, name, value string
		parameter                bool
	}
	key := func(x Setting) place { return place{x.Owner, x.part, x.Name, *x.Value, x.Parameter} }
	old := map[place]bool{}
	eachSetting(was, func(x Setting) { old[key(x)] = true })
	eachSetting(o, func(x Setting) {
		if isOpen(*x.Value) && !old[key(x)] && (Hides(x.Name, *x.Value) || x.Parameter && s.marked(x)) {
			list = append(list, x)
		}
	})
	return list
}

func (s *Secrets) marked(x Setting) bool {
	if x.of == nil || s.private == nil {
		return false
	}
	if s.templates == nil {
		s.index()
	}
	if s.markedWithin(x.of, x.Name) {
		return true
	}
	for _, id := range x.within {
		for _, b := range s.borrowers[id] {
			if name := cmp.Or(b.name, x.Name); numberedSecretName(name) || s.markedWithin(b.resource, name) {
				return true
			}
		}
	}
	return false
}

func (s *Secrets) markedWithin(top *Resource, name string) (marked bool) {
	EachResource(&Configuration{Resources: []*Resource{top}}, func(r, _ *Resource) {
		if t := s.templates[r.Template]; t != nil && r.Type == "" {
			r = t
		}
		marked = marked || r.Type != "" && s.private(r, name)
	})
	return marked
}

func (s *Secrets) index() {
	s.templates, s.borrowers = map[string]*Resource{}, map[string][]borrower{}
	EachResource(&Configuration{Resources: s.resources}, func(r, _ *Resource) {
		if r.Kind == Template {
			s.templates[r.ID] = r
		}
		borrow := func(id, name string) {
			if id != "" {
				s.borrowers[id] = append(s.borrowers[id], borrower{r, name})
			}
		}
		look := func(sets []AttributeSet) {
			for i := range sets {
				borrow(sets[i].IDRef, "")
				for j := range sets[i].Pairs {
					borrow(sets[i].Pairs[j].IDRef, sets[i].Pairs[j].Name)
				}
			}
		}
		look(r.Params)
		borrow(r.Operations.IDRef, "")
		for i := range r.Operations.List {
			borrow(r.Operations.List[i].IDRef, "")
			look(r.Operations.List[i].Params)
		}
	})
}

// masked lists what is masked of an object: its open secrets, and texts beside its sets that hold one.
func (s *Secrets) masked(o *Object) []Setting {
	list := s.In(o)
	eachText(o, func(x Setting) {
		if Hides(x.Name, *x.Value) {
			list = append(list, x)
		}
	})
	return list
}

// Hide puts Hidden in place of the open secrets of an object.
func (s *Secrets) Hide(o *Object) {
	for _, x := range s.masked(o) {
		*x.Value = Hidden
	}
}

// Unhide puts the values of stored back into o where Hidden stands for them. It reports whether o has something else in place of a secret.
func (s *Secrets) Unhide(o, stored *Object) (other bool) {
	key := func(x Setting) [5]string { return [5]string{x.Owner, x.part, x.within[0], x.within[1], x.Name} }
	each := func(o *Object, visit func(Setting)) {
		eachSetting(o, visit)
		eachText(o, visit)
	}
	values, secret := map[[5]string]string{}, map[[5]string]bool{}
	each(stored, func(x Setting) { values[key(x)] = *x.Value })
	for _, x := range s.masked(stored) {
		secret[key(x)] = true
	}
	each(o, func(x Setting) {
		// Also what is no secret now: its agent may not have answered when it was shown.
		if value, ok := values[key(x)]; ok && *x.Value == Hidden {
			*x.Value = value
		} else if secret[key(x)] {
			other = true
		}
	})
	return other
}

// OpenSecrets lists those of a whole configuration. They point into it.
func OpenSecrets(c *Configuration, private Private) (list []Setting) {
	s := NewSecrets(c, private)
	for _, section := range sections {
		for _, o := range section.get(c) {
			list = append(list, s.In(&o)...)
		}
	}
	return list
}
