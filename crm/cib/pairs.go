package cib

import (
	"fmt"
	"slices"
	"strings"
)

// Names tells which names mean the same value: it returns the present name of an older one, as CanonicalProperty and
// CanonicalMeta do. A nil Names lets each name stand for itself.
type Names func(name string) string

// Same reports whether two names mean the same value.
func (n Names) Same(a, b string) bool { return a == b || n != nil && n(a) == n(b) }

// SetValue sets a name in the first of the sets that has it and no rule, else in the one that SetFor chooses.
// c is the configuration that holds the sets.
func SetValue(c *Configuration, list *[]AttributeSet, setID, name, value string) {
	SetOption(c, list, nil, setID, name, value)
}

// SetOption is SetValue for a value with several names. What is there under any of them is changed, and one value is left:
// an older name beside a newer one would say nothing.
func SetOption(c *Configuration, list *[]AttributeSet, names Names, setID, name, value string) {
	if Overwrite(*list, names, name, value) {
		return
	}
	set, taken := SetFor(c, list, names, setID, name), takenIDs(c)
	set.Pairs = append(set.Pairs, NVPair{ID: freeID(taken, set.ID+"-"+PartOfID(name)), Name: name, Value: value})
}

// SetFor returns the set in which a new value of that name takes effect: the first without a rule, else a new one with the id
// setID or the first free id after it. If the list has such a value by an id-ref, it gets a new set, since of equal scores the last counts.
func SetFor(c *Configuration, list *[]AttributeSet, names Names, setID, name string) *AttributeSet {
	score, borrows := borrowed(c, *list, names, name)
	at := slices.IndexFunc(*list, func(s AttributeSet) bool { return len(s.Rules) == 0 && s.IDRef == "" })
	if at >= 0 && !borrows {
		return &(*list)[at]
	}
	*list = append(*list, AttributeSet{ID: freeID(takenIDs(c), PartOfID(setID)), Score: score})
	return &(*list)[len(*list)-1]
}

// borrowed reports whether the list has a value of that name by the id-ref of a set or of a pair, and with which score.
func borrowed(c *Configuration, list []AttributeSet, names Names, name string) (score string, found bool) {
	lent := map[string]string{} // the scores of the sets and pairs that have such a value, by their ids
	lend := func(lists ...[]AttributeSet) {
		for _, set := range slices.Concat(lists...) {
			for _, p := range set.Pairs {
				if names.Same(p.Name, name) {
					lent[set.ID], lent[p.ID] = set.Score, set.Score
				}
			}
		}
	}
	refers := func(s AttributeSet) bool {
		return s.IDRef != "" || slices.ContainsFunc(s.Pairs, func(p NVPair) bool { return p.IDRef != "" })
	}
	if !slices.ContainsFunc(list, refers) {
		return "", false
	}
	lend(c.Properties, c.ResourceDefaults, c.OpDefaults)
	for i := range c.Nodes {
		lend(c.Nodes[i].Attributes, c.Nodes[i].Utilization)
	}
	EachResource(c, func(r, _ *Resource) { lend(r.Params, r.Meta, r.Utilization) })
	delete(lent, "")
	for _, set := range list {
		if score, found = lent[set.IDRef]; found {
			return score, true
		}
		for _, p := range set.Pairs {
			if _, same := lent[p.IDRef]; p.IDRef != "" && (same && p.Name == "" || names.Same(p.Name, name)) {
				return set.Score, true
			}
		}
	}
	return "", false
}

// Overwrite changes a value that is there, under any of its names, in all sets without a rule; found says that there was
// one. It has the given name afterwards, so that who looks for what he has set finds it.
func Overwrite(list []AttributeSet, names Names, name, value string) (found bool) {
	for i := range list {
		set := &list[i]
		if len(set.Rules) > 0 {
			continue
		}
		here := false
		set.Pairs = slices.DeleteFunc(set.Pairs, func(p NVPair) bool {
			again := here && p.IDRef == "" && p.Name != name && names.Same(p.Name, name)
			here = here || p.IDRef == "" && names.Same(p.Name, name)
			return again
		})
		for j := range set.Pairs {
			if p := &set.Pairs[j]; p.IDRef == "" && names.Same(p.Name, name) {
				p.Name, p.Value, p.NoValue = name, value, false
				found = true
			}
		}
	}
	return found
}

// NameOf returns the name under which a value is there: the given one, else another that means the same, else the given one.
func NameOf(list []AttributeSet, names Names, name string) string {
	if _, ok := Value(list, name); ok || names == nil {
		return name
	}
	for i := range list {
		for _, p := range list[i].Pairs {
			if names.Same(p.Name, name) {
				return p.Name
			}
		}
	}
	return name
}

// PartOfID makes a name fit to be a part of an id, as the field's tools do: what an id cannot have becomes a dot.
func PartOfID(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '-' || r == '.' || r >= 0x80 && r != 0xfffd {
			return r
		}
		return '.'
	}, name)
}

// FreeID makes an id from base that the configuration does not have.
func FreeID(c *Configuration, base string) string { return freeID(takenIDs(c), PartOfID(base)) }

func takenIDs(c *Configuration) map[string]bool {
	taken := make(map[string]bool)
	EachID(c, func(id, _ string, _ Pos) { taken[id] = true })
	return taken
}

// freeID returns base, or base with the first number that makes it free.
func freeID(taken map[string]bool, base string) string {
	id := base
	for n := 0; taken[id]; n++ {
		id = fmt.Sprintf("%s-%d", base, n)
	}
	taken[id] = true
	return id
}

// DeleteValue removes a name from all sets; found says whether it was there. Sets that become empty stay, as
// the field's tools leave them.
func DeleteValue(list []AttributeSet, name string) (found bool) { return DeleteOption(list, nil, name) }

// DeleteOption is DeleteValue for a value with several names: all of them go.
func DeleteOption(list []AttributeSet, names Names, name string) (found bool) {
	for i := range list {
		n := len(list[i].Pairs)
		list[i].Pairs = slices.DeleteFunc(list[i].Pairs, func(p NVPair) bool { return p.Name != "" && names.Same(p.Name, name) })
		found = found || len(list[i].Pairs) != n
	}
	return found
}

// Value returns the first value of a name.
func Value(list []AttributeSet, name string) (string, bool) {
	for i := range list {
		for _, p := range list[i].Pairs {
			if p.Name == name && !p.NoValue {
				return p.Value, true
			}
		}
	}
	return "", false
}

// OptionValue is Value for a value with several names: the present name counts before older ones.
func OptionValue(list []AttributeSet, names Names, name string) (string, bool) {
	if names == nil {
		return Value(list, name)
	}
	if v, ok := Value(list, names(name)); ok {
		return v, true
	}
	for i := range list {
		for _, p := range list[i].Pairs {
			if names.Same(p.Name, name) && !p.NoValue {
				return p.Value, true
			}
		}
	}
	return "", false
}
