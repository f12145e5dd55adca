package command

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// From level 4 on no change brings what XML cannot hold. Below it older nodes apply such a change, so all do.
func TestApply_WhatXMLCannotHold(t *testing.T) {
	t.Parallel()
	web := func(edit func(r *cib.Resource)) *Entry {
		r := &cib.Resource{ID: "web", Class: "ocf", Provider: "heartbeat", Type: "Dummy"}
		edit(r)
		return change(cib.KindResource, "web", &cib.Object{Resource: r})
	}
	attribute := func(name, value string) *Entry {
		return web(func(r *cib.Resource) { r.Extra = []cib.Attr{{Name: name, Value: value}} })
	}
	element := func(text string) *Entry {
		return web(func(r *cib.Resource) { r.Unknown = []cib.Unknown{{XML: text}} })
	}
	const badName = "cannot be the name of an attribute"
	for _, row := range []struct {
		name    string
		entry   *Entry
		refusal string
	}{
		{"letters of any script", attribute("größe", "x"), ""},
		{"all other characters of names", attribute(":x:y-z.1_", "x"), ""},
		{"a blank", attribute("a <", "x"), badName},
		{"no name", attribute("", "x"), badName},
		{"a digit in front", attribute("1st", "x"), badName},
		{"in an operation", web(func(r *cib.Resource) {
			r.Operations.List = []cib.Operation{{ID: "o", Name: "start", Interval: "0", Extra: []cib.Attr{{Name: "a b"}}}}
		}), badName},
		{"a second type", attribute("type", "Other"), "given twice"},
		{"an unknown element", element(`<x a="1"><y/></x>`), ""},
		{"the end of another element", element(`</primitive><primitive id="db">`), "not well-formed"},
		{"a comment without an end", element(`<x/><!--`), "not well-formed"},
	} {
		for _, level := range []uint32{Level3, Level4} {
			s := *secured(t)
			s.Feature = level
			_, out := applied(t, &s, row.entry)
			refused := row.refusal != "" && level == Level4
			if (out.Err != nil) != refused || refused && !strings.Contains(out.Err.Error(), row.refusal) {
				t.Errorf("%s at level %d: %v, want %q", row.name, level, out.Err, row.refusal)
			}
		}
	}
	kindless := change(cib.KindConstraint, "k", &cib.Object{Constraint: &cib.Constraint{Kind: 9, ID: "k"}})
	if _, out := applied(t, secured(t), kindless); out.Err == nil || !strings.Contains(out.Err.Error(), "no such kind") {
		t.Errorf("a constraint of an unknown kind: %v", out.Err)
	}
}

// What an older version has stored does not hold up other changes, and is no licence for more.
func TestCheckWritable_WhatIsStored(t *testing.T) {
	t.Parallel()
	with := func(list ...cib.Attr) *cib.Resource { return &cib.Resource{ID: "web", Extra: list} }
	old := cib.Attr{Name: "a b", Value: "1"}
	s := &State{Document: &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{with(old)}}}}
	for _, row := range []struct {
		name     string
		resource *cib.Resource
		want     bool
	}{
		{"another attribute beside it", with(old, cib.Attr{Name: "c"}), true},
		{"another value", with(cib.Attr{Name: "a b", Value: "2"}), false},
		{"a second one", with(old, old), false},
	} {
		err := s.CheckWritable([]cib.Change{{Kind: cib.KindResource, ID: "web", Object: &cib.Object{Resource: row.resource}}})
		if (err == nil) != row.want {
			t.Errorf("%s: CheckWritable() = %v, want accepted %v", row.name, err, row.want)
		}
	}
}
