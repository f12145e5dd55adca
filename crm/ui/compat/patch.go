package compat

import (
	"errors"
	"slices"
	"strconv"

	"github.com/quorate/quorate/crm/cib/xmltree"
)

// A patchset is a <diff format="2">: deletions, changed attributes, creations and moves, each with the path of its element.

// versionNames are the attributes of <cib> that count its versions, the most weighty first.
var versionNames = []string{"admin_epoch", "epoch", "num_updates"}

// differences returns the patchset that makes b of a; nil = they are equal. versions says that it carries those of both.
func differences(a, b *xmltree.Element, versions bool) *xmltree.Element {
	var list []*xmltree.Element
	removed(a, b, &list)
	changed(a, b, versions, &list)
	if len(list) == 0 {
		return nil
	}
	diff := xmltree.New("diff", "format", "2")
	if versions {
		v := &xmltree.Element{Name: "version"}
		for _, x := range []struct {
			name string
			root *xmltree.Element
		}{{"source", a}, {"target", b}} {
			e := &xmltree.Element{Name: x.name}
			for _, n := range versionNames {
				e.Set(n, strconv.Itoa(numberOf(x.root, n)))
			}
			v.Add(e)
		}
		diff.Add(v)
	}
	for _, c := range list {
		diff.Add(c)
	}
	return diff
}

func numberOf(e *xmltree.Element, name string) int {
	n, _ := strconv.Atoi(attrOf(e, name)) // 0 where it is none
	return n
}

// counterpart finds the child of another version of the parent that is the same object: of its name and id.
func counterpart(list []*xmltree.Element, e *xmltree.Element) int {
	id, has := e.Attr("id")
	return slices.IndexFunc(list, func(x *xmltree.Element) bool {
		other, had := x.Attr("id")
		return x.Name == e.Name && had == has && other == id
	})
}

func change(operation, path string) *xmltree.Element {
	return xmltree.New("change", "operation", operation, "path", path)
}

// removed lists what a has and b has not.
func removed(a, b *xmltree.Element, list *[]*xmltree.Element) {
	for _, child := range a.Children {
		if i := counterpart(b.Children, child); i >= 0 {
			removed(child, b.Children[i], list)
		} else {
			*list = append(*list, change("delete", child.Path()))
		}
	}
}

// changed lists what is new or otherwise in b.
func changed(a, b *xmltree.Element, versions bool, list *[]*xmltree.Element) {
	attributes := &xmltree.Element{Name: "change-list"}
	note := func(name, operation, value string) {
		if !versions && b.Parent == nil && slices.Contains(versionNames, name) {
			return
		}
		c := xmltree.New("change-attr", "name", name, "operation", operation)
		if operation == "set" {
			c.Set("value", value)
		}
		attributes.Add(c)
	}
	for _, x := range a.Attrs {
		if _, ok := b.Attr(x.Name); !ok {
			note(x.Name, "unset", "")
		}
	}
	for _, x := range b.Attrs {
		if old, ok := a.Attr(x.Name); !ok || old != x.Value {
			note(x.Name, "set", x.Value)
		}
	}
	if len(attributes.Children) > 0 {
		c := change("modify", b.Path())
		c.Add(attributes)
		result := &xmltree.Element{Name: "change-result"}
		result.Add(&xmltree.Element{Name: b.Name, Attrs: slices.Clone(b.Attrs)})
		c.Add(result)
		*list = append(*list, c)
	}
	// now is what the children are after each step, so that positions are right when the steps are taken in turn.
	now := slices.DeleteFunc(slices.Clone(a.Children), func(x *xmltree.Element) bool { return counterpart(b.Children, x) < 0 })
	for i, child := range b.Children {
		if counterpart(now, child) >= 0 {
			continue
		}
		at := min(i, len(now))
		c := change("create", b.Path())
		c.Set("position", strconv.Itoa(at))
		c.Add(child.Copy())
		*list = append(*list, c)
		now = slices.Insert(now, at, child)
	}
	for i, child := range b.Children {
		at := counterpart(now, child)
		if at != i {
			c := change("move", child.Path())
			c.Set("position", strconv.Itoa(i))
			*list = append(*list, c)
			moved := now[at]
			now = slices.Insert(slices.Delete(now, at, at+1), i, moved)
		}
		if old := counterpart(a.Children, child); old >= 0 {
			changed(a.Children[old], child, versions, list)
		}
	}
}

// errOldPatch is what a patch gets that was not made for the present version.
var errOldPatch = &codeError{exitOld, errors.New("the patch was made for an older configuration: Update was older than existing configuration")}

// checkVersion refuses a patchset for another version than the present one. Updates of the status are not counted: they come at
// any time, and a patch is about the configuration.
func checkVersion(root, diff *xmltree.Element) error {
	v := diff.Child("version")
	if v == nil || v.Child("source") == nil || v.Child("target") == nil {
		return nil
	}
	for _, n := range versionNames[:2] {
		if numberOf(v.Child("source"), n) != numberOf(root, n) {
			return errOldPatch
		}
	}
	for _, n := range versionNames {
		if a, b := numberOf(v.Child("source"), n), numberOf(v.Child("target"), n); a != b {
			if b < a {
				return errOldPatch
			}
			break
		}
	}
	return nil
}

// applyPatch takes the steps of a patchset on a tree. What skip names may be absent.
func applyPatch(root, diff *xmltree.Element, skip func(path string) bool) error {
	if diff.Name != "diff" || attrOf(diff, "format") != "2" {
		return coded(exitDataErr, "the patch is no <diff format=\"2\">, as crm_diff writes it")
	}
	for _, c := range diff.Children {
		if c.Name != "change" {
			continue
		}
		operation, path := attrOf(c, "operation"), attrOf(c, "path")
		x, err := xmltree.ParseXPath(path)
		if err != nil {
			return &codeError{exitDataErr, err}
		}
		found, err := x.Find(root)
		if err != nil {
			return &codeError{exitDataErr, err}
		}
		if len(found) == 0 {
			if skip != nil && skip(path) {
				continue
			}
			return coded(exitOld, "the patch does not fit: there is no %s", path)
		}
		if err := applyChange(found[0], c, operation); err != nil {
			return err
		}
	}
	return nil
}

// placeOf is where the nth child stands: comments are not counted, and go with what follows them.
func placeOf(children []*xmltree.Element, n int) int {
	at := 0
	for i, c := range children {
		if c.Name == xmltree.CommentName {
			continue
		}
		if n <= 0 {
			return at
		}
		n, at = n-1, i+1
	}
	return len(children)
}

func applyChange(target, c *xmltree.Element, operation string) error {
	place := func(parent, e *xmltree.Element) {
		at := len(parent.Children)
		if text, ok := c.Attr("position"); ok {
			if n, err := strconv.Atoi(text); err == nil {
				at = placeOf(parent.Children, n)
			}
		}
		e.Parent = parent
		parent.Children = slices.Insert(parent.Children, at, e)
	}
	switch operation {
	case "delete":
		target.Remove()
	case "create":
		if len(c.Children) != 1 {
			return coded(exitDataErr, "a creation in the patch has %d elements instead of one", len(c.Children))
		}
		place(target, c.Children[0].Copy())
	case "move":
		if parent := target.Parent; parent != nil {
			target.Remove()
			place(parent, target)
		}
	case "modify":
		list := c.Child("change-list")
		if list == nil {
			return coded(exitDataErr, "a modification in the patch has no change-list")
		}
		for _, a := range list.Children {
			name := attrOf(a, "name")
			if attrOf(a, "operation") == "unset" {
				target.Attrs = slices.DeleteFunc(target.Attrs, func(x xmltree.Attr) bool { return x.Name == name })
			} else {
				target.Set(name, attrOf(a, "value"))
			}
		}
	default:
		return coded(exitDataErr, "the patch has the unknown operation %q", operation)
	}
	return nil
}
