package acl

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/rule"
)

// candidate is a value that a name has if its rules pass and no candidate before it counts.
type candidate struct {
	value string
	rules []rule.Rule // none = always
	pair  string      // the id of the pair that holds the value
}

// settings has the candidates of each name, in the order in which a decision tries them. Rules are not evaluated: a
// change is judged by what it can do at any time and on any node.
type settings map[string][]candidate

// attributes adds attributes of an XML element, which a decision reads before any set.
func (s settings) attributes(list []cib.Attr) settings {
	for _, a := range list {
		s[a.Name] = append(s[a.Name], candidate{value: a.Value})
	}
	return s
}

// sets adds sets by their scores, and of equal scores the later one first.
func (s settings) sets(list []cib.AttributeSet) settings {
	for _, set := range options.ByPrecedence(list, "") {
		for _, p := range set.Pairs {
			if p.Name != "" && !p.NoValue {
				s[p.Name] = append(s[p.Name], candidate{value: p.Value, rules: set.Rules, pair: p.ID})
			}
		}
	}
	return s
}

// changedFrom lists, sorted, the names whose candidates are not those of old.
func (s settings) changedFrom(old settings) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(s)), maps.Keys(old))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return slices.EqualFunc(s[name], old[name], func(a, b candidate) bool {
			return a.value == b.value && (len(a.rules)+len(b.rules) == 0 || reflect.DeepEqual(a.rules, b.rules))
		})
	})
}

// possible lists the values that a name can come to have; "" stands for none.
func possible(list []candidate) (values []string) {
	// The value #default takes back the values before it, so that each can count.
	reset := slices.ContainsFunc(list, func(c candidate) bool { return strings.EqualFold(c.value, "#default") })
	for _, c := range list {
		values = append(values, c.value)
		if len(c.rules) == 0 && !reset {
			return values
		}
	}
	return append(values, "")
}

// effective is a configuration as a decision reads it: in the newest form, and with references resolved.
type effective struct {
	doc       *cib.Document
	order     []string                 // the ids of resources and templates, at every level
	resources map[string]*cib.Resource // by id
	parents   map[string]*cib.Resource // by the id of the member
	stands    map[string][]string      // the resources that a tag or template stands for in a constraint
}

func newEffective(doc *cib.Document) *effective {
	doc, _ = cib.Upgrade(doc)
	e := &effective{doc: cib.Resolve(doc), resources: map[string]*cib.Resource{}, parents: map[string]*cib.Resource{}, stands: map[string][]string{}}
	cib.EachResource(&e.doc.Config, func(r, parent *cib.Resource) {
		if e.resources[r.ID] != nil {
			return // the change is refused for the id; keeping the first one leaves no cycle among the parents
		}
		e.order = append(e.order, r.ID)
		e.resources[r.ID], e.parents[r.ID] = r, parent
		if _, known := e.stands[r.ID]; r.Kind == cib.Template && !known {
			e.stands[r.ID] = nil
		}
		if r.Template != "" {
			e.stands[r.Template] = append(e.stands[r.Template], r.ID)
		}
	})
	for _, tag := range e.doc.Config.Tags {
		e.stands[tag.ID] = append(e.stands[tag.ID], tag.Refs...)
	}
	return e
}

// lineage lists a resource and what it is part of.
func (e *effective) lineage(id string) (list []*cib.Resource) {
	for r := e.resources[id]; r != nil; r = e.parents[r.ID] {
		list = append(list, r)
	}
	return list
}

// within is Within by the tables.
func (e *effective) within(id string) Object {
	id, _, _ = strings.Cut(id, ":")
	out := Object{id}
	for r := e.parents[id]; r != nil; r = e.parents[r.ID] {
		out = append(out, r.ID)
	}
	return out
}

// own returns a resource with what its template gives it, and without its members. One that is not there is empty.
func (e *effective) own(id string) *cib.Resource {
	r := cib.Resource{}
	if written := e.resources[id]; written != nil {
		r = *written
	}
	r.Members = nil
	if t := e.resources[r.Template]; t != nil {
		r.Class, r.Provider, r.Type = t.Class, t.Provider, t.Type
		r.Params, r.Meta = slices.Concat(t.Params, r.Params), slices.Concat(t.Meta, r.Meta)
		r.Utilization = slices.Concat(t.Utilization, r.Utilization)
		r.Operations.List = slices.Concat(r.Operations.List, t.Operations.List)
	}
	return &r
}

func metaOf(r *cib.Resource) settings { return settings{}.attributes(r.Extra).sets(r.Meta) }

// inherited has the meta-attributes of a resource with those of what it is part of, and the defaults.
func (e *effective) inherited(id string) settings {
	s := metaOf(e.own(id))
	for r := e.parents[id]; r != nil; r = e.parents[r.ID] {
		s.sets(r.Meta)
	}
	return s.sets(e.doc.Config.ResourceDefaults)
}

// named lists the resources that a constraint is about, with tags and templates written out.
func (e *effective) named(k *cib.Constraint) (ids []string) {
	if k == nil {
		return nil
	}
	written := []string{k.Resource, k.With, k.First, k.Then}
	for i := range k.Sets {
		written = append(written, k.Sets[i].Refs...)
	}
	for _, id := range written {
		if list, many := e.stands[id]; many {
			ids = append(ids, list...)
		} else if id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// mayBeOther reports whether a cluster property can have a value other than the given ones.
func (e *effective) mayBeOther(property string, values ...string) bool {
	for i := range e.doc.Config.Properties {
		for _, p := range e.doc.Config.Properties[i].Pairs {
			if p.Name == property && !oneOf(p.Value, values...) {
				return true
			}
		}
	}
	return false
}

// oneOf compares without regard to case, as decisions do.
func oneOf(value string, list ...string) bool {
	return slices.ContainsFunc(list, func(x string) bool { return strings.EqualFold(x, value) })
}
