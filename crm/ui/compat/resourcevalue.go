package compat

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
)

// valueChange is one run of crm_resource --set-parameter or --delete-parameter on a document.
type valueChange struct {
	*resourceOptions
	selection
	doc  *cib.Document
	said strings.Builder
}

// setParameter sets or deletes one value of a resource, and with --recursive of those that are placed with it.
func (o *resourceOptions) setParameter(c *cluster, v *model.Cluster, r *model.Resource) error {
	ids := []string{o.id}
	if o.recursive && o.meta && o.what == "set" {
		for _, dependent := range dependents(v, r)[1:] {
			ids = append(ids, dependent.ConfigID)
		}
	}
	var change *valueChange
	err := c.change(o.message()+" "+o.argument, func(doc *cib.Document) error {
		change = &valueChange{resourceOptions: o, doc: doc, selection: selection{name: o.argument, id: o.nvpair, set: o.set}}
		if o.meta {
			change.names = cib.CanonicalMeta
		}
		for _, id := range ids {
			if err := change.apply(id); err != nil {
				return err
			}
		}
		return nil
	})
	var several *ambiguousError
	switch {
	case errors.As(err, &several):
		o.printf("%s\n", several.list())
		return &codeError{exitMultiple, err}
	case err == nil && !o.quiet:
		o.printf("%s", change.said.String())
	}
	return err
}

// dependents returns r and the resources that are placed with it, also by way of others.
func dependents(v *model.Cluster, r *model.Resource) []*model.Resource {
	list := []*model.Resource{r}
	for i := 0; i < len(list); i++ {
		for _, k := range v.Colocations {
			if k.Explicit && k.Score > 0 && k.Primary == list[i] && !slices.Contains(list, k.Dependent) {
				list = append(list, k.Dependent)
			}
		}
	}
	return list
}

func (c *valueChange) apply(id string) error {
	r, parent, err := findResource(c.doc, id)
	if err != nil {
		return err
	}
	if c.ownElement {
		return c.setElement(r)
	}
	for _, target := range c.targets(r, parent) {
		if err := c.edit(target); err != nil {
			return err
		}
	}
	if !c.meta || c.force || c.what != "set" || !c.byName() {
		return nil
	}
	// A member that has the meta-attribute from its template or from a shared set would not follow.
	cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{r}}, func(x, _ *cib.Resource) {
		place := options.Place{Kind: options.Meta, ID: x.ID}
		if v, _ := options.At(c.doc, time.Now()).Read(place).Get(c.name); err == nil && x.Kind == cib.Primitive && v.Owner == x.ID && v.Text != c.value {
			err = options.Set(c.doc, time.Now(), place, c.name, c.value)
		}
	})
	return err
}

// targets returns the resources whose value is meant. A meta-attribute is changed where it takes effect: a clone carries
// those of its instances unless these have their own, and members of a group that have their own change with the group.
func (c *valueChange) targets(r, parent *cib.Resource) []*cib.Resource {
	if !c.meta || c.force {
		return []*cib.Resource{r}
	}
	has := func(x *cib.Resource) bool { return len(c.find(x.Meta)) > 0 }
	verb := map[string]string{"set": "update", "delete-parameter": "delete"}[c.what]
	switch {
	case parent != nil && parent.Kind == cib.Clone && !has(r):
		fmt.Fprintf(&c.said, "Performing %s of '%s' on '%s', the parent of '%s'\n", verb, c.name, parent.ID, r.ID)
		return append(slices.DeleteFunc(slices.Clone(r.Members), func(m *cib.Resource) bool { return !has(m) }), parent)
	case parent != nil && parent.Kind == cib.Clone:
		c.noteSeveral(r, parent)
	case r.Kind == cib.Clone && len(r.Members) == 1 && has(r.Members[0]):
		c.noteSeveral(r.Members[0], r)
		fmt.Fprintf(&c.said, "A value for '%s' already exists in child '%s', performing %s on that instead of '%s'\n", c.name, r.Members[0].ID, verb, r.ID)
		return r.Members
	case r.Kind == cib.Group:
		list := append(slices.DeleteFunc(slices.Clone(r.Members), func(m *cib.Resource) bool { return !has(m) }), r)
		c.noteSeveral(list...)
		return list
	}
	return []*cib.Resource{r}
}

// noteSeveral lists the values of the meta-attribute if these resources have more than one.
func (c *valueChange) noteSeveral(list ...*cib.Resource) {
	several := ambiguousError{name: c.name}
	for _, r := range list {
		several.found = append(several.found, c.find(r.Meta)...)
	}
	if len(several.found) > 1 {
		c.said.WriteString(several.list() + "\n")
	}
}

func (c *valueChange) edit(r *cib.Resource) error {
	sets, kind := &r.Params, "instance_attributes"
	c.owner = &options.Place{Kind: options.Parameters, ID: r.ID}
	switch {
	case c.meta:
		sets, kind, c.owner.Kind = &r.Meta, "meta_attributes", options.Meta
	case c.util && c.what == "set" && r.Kind != cib.Primitive:
		return coded(exitConfig, "a %s has no utilization of its own: set it for its primitives", r.Kind)
	case c.util:
		sets, kind, c.owner.Kind = &r.Utilization, "utilization", options.Utilization
	}
	if c.what == "set" {
		at, err := c.store(c.doc, sets, r.ID+"-"+kind, c.value, false)
		if err == nil {
			fmt.Fprintf(&c.said, "Set '%s' option: id=%s %sname=%s value=%s\n", r.ID, at.id, labelled("set", at.set), at.name, c.value)
		}
		return err
	}
	if found := c.find(*sets); len(found) > 1 && found[0].Name == found[1].Name {
		return &ambiguousError{c.name, found}
	}
	removed, err := c.remove(c.doc, *sets)
	for _, p := range removed {
		fmt.Fprintf(&c.said, "Deleted '%s' option: id=%s %sname=%s\n", r.ID, p.ID, labelled("set", c.selection.set), p.Name)
	}
	return err
}

// elementField returns an attribute of the element of a resource; nil = it has none of that name.
func elementField(r *cib.Resource, name string) *string {
	return map[string]*string{"id": &r.ID, "class": &r.Class, "provider": &r.Provider, "type": &r.Type,
		"template": &r.Template, "description": &r.Description}[name]
}

func (c *valueChange) setElement(r *cib.Resource) error {
	field := elementField(r, c.name)
	if field == nil || c.name == "id" {
		return coded(exitUsage, "%q is none of class, provider, type, template, description", c.name)
	}
	if c.what == "set" {
		*field = c.value
		fmt.Fprintf(&c.said, "Set attribute: name=%s value=%s\n", c.name, c.value)
	} else {
		*field = ""
		fmt.Fprintf(&c.said, "Deleted attribute: %s\n", c.name)
	}
	return nil
}
