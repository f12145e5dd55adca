package compat

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// selection chooses values from sets of attributes. What is empty restricts nothing.
type selection struct {
	name    string
	names   cib.Names // of options that have several
	pattern *regexp.Regexp
	id, set string
	// owner is the place of the sets. It is nil for transient attributes.
	owner *options.Place
}

// byName reports whether the option is chosen by its name alone. Then the value that counts is meant.
func (s *selection) byName() bool {
	return s.owner != nil && s.name != "" && s.pattern == nil && s.id == "" && s.set == ""
}

func (s *selection) setPattern(text string) (err error) {
	s.pattern, err = regexp.Compile(text)
	return err
}

func (s *selection) matches(set *cib.AttributeSet, p *cib.NVPair) bool {
	return p.IDRef == "" && (s.set == "" || set.ID == s.set) && (s.id == "" || p.ID == s.id) &&
		(s.name == "" || p.Name == s.name || s.names != nil && s.names.Same(p.Name, s.name)) &&
		(s.pattern == nil || s.pattern.MatchString(p.Name))
}

// find returns the values that are chosen.
func (s *selection) find(sets []cib.AttributeSet) (found []*cib.NVPair) {
	for i := range sets {
		for j := range sets[i].Pairs {
			if s.matches(&sets[i], &sets[i].Pairs[j]) {
				found = append(found, &sets[i].Pairs[j])
			}
		}
	}
	return found
}

// remove deletes the values that are chosen, and returns them.
func (s *selection) remove(doc *cib.Document, sets []cib.AttributeSet) (removed []cib.NVPair, err error) {
	for _, p := range s.find(sets) {
		removed = append(removed, *p)
	}
	if s.byName() && len(sets) > 0 && !options.SelfContained(doc) {
		return removed, options.Delete(doc, time.Now(), *s.owner, s.name)
	}
	for i := range sets {
		set := &sets[i]
		set.Pairs = slices.DeleteFunc(set.Pairs, func(p cib.NVPair) bool { return s.matches(set, &p) })
	}
	return removed, nil
}

// stored says where a value was put; set is empty unless the value is new.
type stored struct{ id, set, name string }

// store gives the chosen value a new content, or adds it; a new set gets setID. With counting, value++ and value+=N add
// to the old content. A name that is there several times is an error; a pattern means all that it matches.
func (s *selection) store(doc *cib.Document, sets *[]cib.AttributeSet, setID, value string, counting bool) (stored, error) {
	content := func(old string) (string, error) {
		if !counting {
			return value, nil
		}
		return countedUp("value", value, old)
	}
	found := s.find(*sets)
	if s.pattern == nil && len(found) > 1 && slices.ContainsFunc(found[1:], func(p *cib.NVPair) bool { return p.Name == found[0].Name }) {
		return stored{}, &ambiguousError{s.name, found}
	}
	if now := time.Now(); s.byName() && (len(found) == 0 || !slices.Contains(found, options.Winner(doc, now, *s.owner, s.name))) {
		place := *s.owner
		place.SetID = setID
		value, err := content(options.At(doc, now).Read(place).Text(s.name))
		if err == nil {
			err = options.Set(doc, now, place, s.name, value)
		}
		at := stored{name: s.name}
		if v, _ := options.At(doc, now).Read(place).Get(s.name); v.Set != nil {
			at = stored{v.Pair, v.Set.ID, v.Name}
		}
		return at, err
	}
	c := &doc.Config
	for _, p := range found {
		next, err := content(p.Value)
		if err != nil {
			return stored{}, err
		}
		p.Value, p.NoValue = next, false
	}
	switch {
	case s.pattern != nil:
		return stored{}, nil
	case len(found) > 0:
		return stored{id: found[0].ID, name: found[0].Name}, nil
	}
	value, err := content("")
	if err != nil {
		return stored{}, err
	}
	var set *cib.AttributeSet
	switch at := slices.IndexFunc(*sets, func(set cib.AttributeSet) bool { return set.ID == s.set }); {
	case s.set == "":
		set = cib.SetFor(c, sets, s.names, setID, s.name)
	case at >= 0:
		set = &(*sets)[at]
	default:
		*sets = append(*sets, cib.AttributeSet{ID: s.set})
		set = &(*sets)[len(*sets)-1]
	}
	// The id that is free comes from a set that holds nothing else.
	fresh := []cib.AttributeSet{{ID: set.ID}}
	cib.SetValue(c, &fresh, setID, s.name, value)
	pair := fresh[0].Pairs[0]
	pair.ID = cmp.Or(s.id, pair.ID)
	set.Pairs = append(set.Pairs, pair)
	return stored{pair.ID, set.ID, s.name}, nil
}

// ambiguousError says that a name is there several times.
type ambiguousError struct {
	name  string
	found []*cib.NVPair
}

func (e *ambiguousError) Error() string {
	return fmt.Sprintf("%s is there %d times: name the id of the value or of its set", e.name, len(e.found))
}

// list is how the tools show the values.
func (e *ambiguousError) list() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Multiple attributes match name=%s\n", e.name)
	for _, p := range e.found {
		fmt.Fprintf(&b, "  Value: %s \t(id=%s)\n", p.Value, p.ID)
	}
	return b.String()
}
