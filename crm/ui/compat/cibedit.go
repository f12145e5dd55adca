package compat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib/xmltree"
)

// changeFile carries a changing command of cibadmin out on a file.
func (o *cibadminOptions) changeFile(path string, given *xmltree.Element, where *xmltree.XPath) error {
	file, err := toolFile(path)
	if err != nil {
		return err
	}
	edit := func(root *xmltree.Element) error {
		switch o.what {
		case "patch":
			if err := checkVersion(root, given); err != nil {
				return err
			}
			return applyPatch(root, given, nil)
		case "upgrade":
			return o.upgrade(root)
		case "erase":
			root.Children = nil
			for _, child := range emptyCIB("", 0).Children {
				root.Add(child)
			}
			raise(root, "admin_epoch", 1)
			return nil
		}
		old := xmltree.Element{Attrs: slices.Clone(root.Attrs)}
		err := o.change(root, given, where)
		if o.force && slices.Compare(versionOf(root), versionOf(&old)) < 0 {
			for _, name := range versionNames {
				root.Set(name, attrOf(&old, name))
			}
		}
		return err
	}
	return unopened(file.Rewrite(func(text []byte) ([]byte, error) { return changeText(text, o.withoutNewTypos(edit), countChange) }), false)
}

// sectionParent names the section that holds another.
func sectionParent(name string) string {
	switch name {
	case "configuration", "status":
		return "cib"
	case "tickets":
		return "status"
	}
	return "configuration"
}

// section returns the element of a section; nil = there is none.
func section(root *xmltree.Element, name string) *xmltree.Element {
	if name == "" || name == "all" || name == "cib" {
		return root
	}
	if parent := section(root, sectionParent(name)); parent != nil {
		return parent.Child(name)
	}
	return nil
}

// needSection is section, which is made if there is none.
func needSection(root *xmltree.Element, name string) *xmltree.Element {
	e := section(root, name)
	if e == nil {
		e = xmltree.New(name)
		needSection(root, sectionParent(name)).Add(e)
	}
	return e
}

// change carries a changing command out on the tree. given is left as it is.
func (o *cibadminOptions) change(root, given *xmltree.Element, path *xmltree.XPath) error {
	if path != nil {
		return o.changeMatches(root, given, path)
	}
	if given != nil {
		// Of a whole document, or of its configuration, the section that is named counts.
		if given.Name == "configuration" && sectionParent(o.scope) == "configuration" && section(root, o.scope) != root {
			whole := xmltree.New("cib")
			whole.Add(given.Copy())
			given = whole
		}
		if given.Name == "cib" && o.what != "delete" {
			if given = section(given, o.scope); given == nil {
				return coded(exitNoSuch, "the XML has no section %s", o.scope)
			}
		}
		given = given.Copy()
	}
	switch o.what {
	case "create":
		return create(needSection(root, o.scope), given)
	case "modify":
		return o.modify(root, given)
	case "replace":
		target := same(needSection(root, o.scope), given)
		if target == nil {
			return noSuchObject(given)
		}
		replaceContent(target, given)
	case "delete", "delete-all":
		if place := section(root, o.scope); place != nil {
			return o.deleteLike(place, given)
		}
	case "erase":
		for _, name := range []string{"crm_config", "resources", "constraints", "rsc_defaults", "op_defaults", "acls", "fencing-topology", "tags", "alerts"} {
			if e := section(root, name); e != nil {
				e.Children = nil
			}
		}
	case "bump":
		raise(root, "epoch", 1)
	}
	return nil
}

// changeMatches carries a command out on the first element that a path finds, or deletes all of them.
func (o *cibadminOptions) changeMatches(root, given *xmltree.Element, path *xmltree.XPath) error {
	found, err := path.Find(root)
	if err != nil {
		return &codeError{exitUsage, err}
	}
	if o.what != "delete-all" && len(found) > 1 {
		found = found[:1]
	}
	if o.what == "delete" || o.what == "delete-all" {
		for _, e := range found {
			if err := o.remove(e); err != nil {
				return err
			}
		}
		return nil
	}
	if len(found) == 0 {
		return coded(exitNoSuch, "nothing matches %s", o.path)
	}
	target := found[0]
	switch o.what {
	case "create":
		target.Add(given.Copy())
	case "replace":
		replaceContent(target, given.Copy())
	case "modify":
		if _, hasID := given.Attr("id"); hasID || target.Name != given.Name {
			if target = same(target, given); target == nil {
				return noSuchObject(given)
			}
		}
		return merge(target, given.Copy())
	default:
		return coded(exitUsage, "--%s does not go with --xpath", o.what)
	}
	return nil
}

func attrOf(e *xmltree.Element, name string) string {
	value, _ := e.Attr(name)
	return value
}

func noSuchObject(given *xmltree.Element) error {
	return coded(exitNoSuch, "there is no <%s id=%q>", given.Name, attrOf(given, "id"))
}

// deleteLike deletes the first element below place that has the name and all attributes of given. Of a section with
// objects in it, it deletes these.
func (o *cibadminOptions) deleteLike(place, given *xmltree.Element) (err error) {
	if given.Name == place.Name && place.Parent != nil {
		for _, child := range given.Children {
			if err := o.deleteLike(place, child); err != nil {
				return err
			}
		}
		return nil
	}
	place.Each(func(e *xmltree.Element) bool {
		differs := func(a xmltree.Attr) bool {
			value, ok := e.Attr(a.Name)
			return !ok || value != a.Value
		}
		if e == place || e.Name != given.Name || e.Name == xmltree.CommentName || slices.ContainsFunc(given.Attrs, differs) {
			return true
		}
		err = o.remove(e)
		return false
	})
	return err
}

// remove deletes an element. A section that every document has stays; --force empties it.
func (o *cibadminOptions) remove(e *xmltree.Element) error {
	empty := section(emptyCIB("", 0), e.Name)
	switch {
	case empty == nil || e.Name == "status" || e.Parent == nil || e.Parent.Name != sectionParent(e.Name):
		e.Remove()
	case o.force:
		replaceContent(e, empty)
	default:
		return coded(exitConfig, "<%s> cannot be deleted; --force empties it", e.Name)
	}
	return nil
}

// sameObject reports whether two elements are versions of one object: they have one name and id, or are equal comments.
func sameObject(a, b *xmltree.Element) bool {
	return a.Name == b.Name && attrOf(a, "id") == attrOf(b, "id") && attrOf(a, "id-ref") == attrOf(b, "id-ref") &&
		(a.Name != xmltree.CommentName || a.Text == b.Text)
}

// same finds the object in place that given means; nil = there is none.
func same(place, given *xmltree.Element) (found *xmltree.Element) {
	place.Each(func(e *xmltree.Element) bool {
		if sameObject(e, given) {
			found = e
		}
		return found == nil
	})
	return found
}

// existsError says that an object cannot be created since it is there.
type existsError struct{ object *xmltree.Element }

func (e *existsError) Error() string {
	return fmt.Sprintf("<%s id=%q> is there already", e.object.Name, attrOf(e.object, "id"))
}

// failedCreation is what cibadmin prints of an object that it could not create.
func failedCreation(object *xmltree.Element, reason string) *xmltree.Element {
	update := xmltree.New("failed_update", "id", attrOf(object, "id"), "object_type", object.Name,
		"operation", "cib_create", "reason", reason)
	update.Add(object.Copy())
	failed := xmltree.New("failed")
	failed.Add(update)
	return failed
}

// create adds an object, or what is in a section, to a section.
func create(place, given *xmltree.Element) error {
	_, hasID := given.Attr("id")
	switch {
	case hasID && same(place, given) != nil:
		return &existsError{given}
	case place.Parent == nil:
		return coded(exitUsage, "name the section that <%s> belongs to with --scope", given.Name)
	case !hasID && place.Name == "configuration" && place.Child(given.Name) != nil && given.Name != xmltree.CommentName:
		return create(place.Child(given.Name), given)
	case given.Name != place.Name:
		place.Add(given)
		return nil
	}
	for _, child := range given.Children {
		if err := create(place, child); err != nil {
			return err
		}
	}
	return nil
}

func (o *cibadminOptions) modify(root, given *xmltree.Element) error {
	place := needSection(root, o.scope)
	target := same(place, given)
	switch {
	case target != nil:
		return merge(target, given)
	case !o.create:
		return noSuchObject(given)
	}
	return create(place, given)
}

// merge updates target with the attributes and, by id, with the children of given.
func merge(target, given *xmltree.Element) error {
	for _, a := range given.Attrs {
		value, err := countedUp(a.Name, a.Value, attrOf(target, a.Name))
		if err != nil {
			return err
		}
		target.Set(a.Name, value)
	}
	for _, child := range given.Children {
		i := slices.IndexFunc(target.Children, func(e *xmltree.Element) bool { return sameObject(e, child) })
		if i < 0 {
			target.Add(child)
		} else if err := merge(target.Children[i], child); err != nil {
			return err
		}
	}
	return nil
}

// countedUp returns the value that an XML attribute gets: NAME++ and NAME+=N add to the old one.
func countedUp(name, value, old string) (string, error) {
	by := 1
	if step, ok := strings.CutPrefix(value, name+"+="); ok {
		var err error
		if by, err = strconv.Atoi(step); err != nil {
			return "", coded(exitUsage, "%s=%q: %q is no number", name, value, step)
		}
	} else if value != name+"++" {
		return value, nil
	}
	n, _ := strconv.Atoi(old) // what is no number counts as 0
	return strconv.Itoa(n + by), nil
}

// replaceContent makes target what given is, in its place.
func replaceContent(target, given *xmltree.Element) {
	children := given.Children
	target.Name, target.Attrs, target.Children, target.Text = given.Name, given.Attrs, nil, given.Text
	for _, child := range children {
		target.Add(child)
	}
}
