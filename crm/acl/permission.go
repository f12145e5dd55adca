package acl

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// Permissions of Pacemaker's kind choose elements of the CIB's XML by id, by type or by XPath, and answer as there:
//
//   - They count while the property enable-acl is true.
//   - To read an element, the nearest one of it and those around it counts on which there is a permission; on one element deny
//     overrides the others. To write also goes by the nearest, but read does not hide a permission to write around it.
//   - A new element needs to be writable, and so does each element in it; one that has nothing but an id may be made by
//     everybody, since it says nothing. Of what is removed the outermost element counts. The order is free.
//
// testdata/pacemaker.txt has the answers of Pacemaker 2.1.5 to questions about each of these. Where an element becomes another
// one by the change, such as an option with another name, Pacemaker looks at the old one (cibadmin --modify) or at the new one
// (--replace); here both must be writable. And roles, users and groups are written with the right acl:write alone.

// mark is what permissions say of one element.
type mark struct{ read, write, deny bool }

// permissions returns those of all roles of id; nil where the configuration does not want them applied.
func (p *Policy) permissions(id Identity) (out []cib.ACLPermission) {
	if p.Document == nil || id.UID == overflowID || !cib.IsTrue(options.Fixed(p.Document, "enable-acl")) {
		return nil
	}
	p.eachRole(id, func(_, _ string, own *cib.ACLRole) {
		if own != nil {
			out = append(out, own.Permissions...)
		}
	})
	return out
}

// marks evaluates permissions on a tree. One whose XPath gives no elements says nothing.
func marks(list []cib.ACLPermission, root *xmltree.Element) map[*xmltree.Element]mark {
	out := map[*xmltree.Element]mark{}
	for i := range list {
		p := &list[i]
		set := func(e *xmltree.Element) {
			m := out[e]
			switch p.Kind {
			case "read":
				m.read = true
			case "write":
				m.write = true
			default:
				m.deny = true
			}
			out[e] = m
		}
		if p.XPath != "" {
			path, err := xmltree.ParseXPath(p.XPath)
			if err != nil {
				continue
			}
			found, _ := path.Find(root) // with an error there are none
			for _, e := range found {
				set(e)
			}
			continue
		}
		root.Each(func(e *xmltree.Element) bool {
			id, _ := e.Attr("id")
			_, has := e.Attr(p.Attribute)
			if p.Reference != "" && id == p.Reference || e.Name == p.ObjectType && (p.Attribute == "" || has) {
				set(e)
			}
			return true
		})
	}
	return out
}

func readable(m map[*xmltree.Element]mark, e *xmltree.Element) bool {
	for ; e != nil; e = e.Parent {
		if x := m[e]; x != (mark{}) {
			return !x.deny
		}
	}
	return false
}

func writable(m map[*xmltree.Element]mark, e *xmltree.Element) bool {
	for ; e != nil; e = e.Parent {
		if x := m[e]; x.deny || x.write {
			return !x.deny
		}
	}
	return false
}

// Filter returns of a CIB as XML what permissions let id read: elements around it keep their id alone. ok = there is something.
func (p *Policy) Filter(id Identity, data []byte) (out []byte, ok bool, err error) {
	if !p.Reads(id) {
		return nil, false, nil
	}
	root, err := xmltree.ParseXML(data, true)
	if err != nil {
		return nil, false, err
	}
	if !p.reduce(id, root) {
		return nil, false, nil
	}
	return []byte(root.String()), true, nil
}

// reduce removes from a tree what id may not read, and reports whether anything is left.
func (p *Policy) reduce(id Identity, root *xmltree.Element) bool {
	m := marks(p.permissions(id), root)
	hideFailures(m, root)
	return prune(m, root)
}

// hideFailures denies the failures that the status tells of resources which are denied: they stand in attributes of nodes.
func hideFailures(m map[*xmltree.Element]mark, root *xmltree.Element) {
	seen := map[string]bool{}
	root.Each(func(e *xmltree.Element) bool {
		switch e.Name {
		case "primitive", "group", "clone", "master", "bundle":
			id, _ := e.Attr("id")
			seen[id] = readable(m, e)
		case "nvpair":
			name, _ := e.Attr("name")
			for _, what := range []string{"fail-count-", "last-failure-"} {
				id, ok := strings.CutPrefix(name, what)
				if !ok {
					continue
				}
				id, _, _ = strings.Cut(id, "#")
				id, _, _ = strings.Cut(id, ":")
				if sees, known := seen[id]; known && !sees {
					m[e] = mark{deny: true}
				}
			}
		}
		return true
	})
}

// Restore puts back what somebody who sees a part of the configuration could not keep when he changed it: after is what came of
// before with his changes made, in which what is hidden from him is missing.
func (p *Policy) Restore(id Identity, before, after *cib.Document) (*cib.Document, error) {
	parse := func(doc *cib.Document) (*xmltree.Element, error) {
		return xmltree.ParseXML(cibxml.Write(doc, cibxml.Options{NoStatus: true, NoDeclaration: true}), true)
	}
	old, err := parse(before)
	if err != nil {
		return nil, err
	}
	new, err := parse(after)
	if err != nil {
		return nil, err
	}
	m := marks(p.permissions(id), old)
	var restore func(old, new *xmltree.Element)
	restore = func(old, new *xmltree.Element) {
		if !readable(m, old) && bare(new) {
			new.Attrs = slices.Clone(old.Attrs)
		}
		for i, child := range old.Children {
			at := slices.IndexFunc(new.Children, func(e *xmltree.Element) bool { return same(e, child) })
			switch {
			case at >= 0:
				restore(child, new.Children[at])
			case !shown(m, child):
				back := child.Copy()
				back.Parent = new
				new.Children = slices.Insert(new.Children, min(i, len(new.Children)), back)
			}
		}
	}
	restore(old, new)
	doc, _, err := cibxml.Read([]byte(new.String()))
	return doc, err
}

// shown reports whether Filter leaves anything of an element.
func shown(m map[*xmltree.Element]mark, e *xmltree.Element) bool {
	return readable(m, e) || slices.ContainsFunc(e.Children, func(c *xmltree.Element) bool { return shown(m, c) })
}

// same reports whether two elements are one in two versions of a document.
func same(a, b *xmltree.Element) bool {
	x, _ := a.Attr("id")
	y, _ := b.Attr("id")
	return a.Name == b.Name && x == y
}

// bare reports whether an element has nothing but an id.
func bare(e *xmltree.Element) bool {
	return len(e.Attrs) == 0 || len(e.Attrs) == 1 && e.Attrs[0].Name == "id"
}

// mayChange returns the path of the first element that a change needs to write and may not; "" = all are allowed.
func mayChange(list []cib.ACLPermission, before, after *cib.Document) (path string, err error) {
	tree := func(doc *cib.Document) (*xmltree.Element, map[*xmltree.Element]mark, error) {
		head := *doc
		head.Head = cib.Document{}.Head // versions change by themselves
		// With comments: settings that Pacemaker has no place for, such as addresses of nodes, are written as such.
		root, err := xmltree.ParseXML(cibxml.Write(&head, cibxml.Options{NoStatus: true, NoDeclaration: true}), true)
		if err != nil {
			return nil, nil, err
		}
		return root, marks(list, root), nil
	}
	a, was, err := tree(before)
	if err != nil {
		return "", err
	}
	b, is, err := tree(after)
	if err != nil {
		return "", err
	}
	return changed(a, b, was, is), nil
}

func changed(a, b *xmltree.Element, was, is map[*xmltree.Element]mark) string {
	if (!slices.Equal(a.Attrs, b.Attrs) || text(a) != text(b)) && !(writable(was, a) && writable(is, b)) {
		return a.Path()
	}
	left := slices.Clone(a.Children)
	for _, child := range b.Children {
		i := slices.IndexFunc(left, func(e *xmltree.Element) bool { return same(e, child) })
		path := ""
		if i < 0 {
			path = created(child, is)
		} else {
			path = changed(left[i], child, was, is)
			left = slices.Delete(left, i, i+1)
		}
		if path != "" {
			return path
		}
	}
	for _, e := range left {
		if !writable(was, e) {
			return e.Path()
		}
	}
	return ""
}

// text is what stands in an element that has no others in it.
func text(e *xmltree.Element) string {
	if len(e.Children) > 0 {
		return ""
	}
	return strings.TrimSpace(e.Text)
}

func created(e *xmltree.Element, is map[*xmltree.Element]mark) string {
	if (!bare(e) || text(e) != "") && !writable(is, e) {
		return e.Path()
	}
	for _, c := range e.Children {
		if path := created(c, is); path != "" {
			return path
		}
	}
	return ""
}

// Permits answers for elements of the configuration that an XPath chooses: may id read, or write, all of them? Who asks and may not read the
// configuration chooses among the elements that permissions let him see: others could tell him a value.
func (p *Policy) Permits(asker, id Identity, write bool, path string) (found int, denied string, err error) {
	x, err := xmltree.ParseXPath(path)
	if err != nil {
		return 0, "", err
	}
	root, err := xmltree.Parse(cibxml.Write(p.Document, cibxml.Options{NoDeclaration: true}))
	if err != nil {
		return 0, "", err
	}
	elements := []*xmltree.Element{}
	if _, no := p.Authorize(asker, ConfigRead, nil, nil); no == nil {
		elements, err = x.Find(root)
	} else if shown := root.Copy(); p.reduce(asker, shown) {
		elements, err = findShown(x, shown, root)
	}
	if err != nil {
		return 0, "", err
	}
	m := marks(p.permissions(id), root)
	may := readable
	if write {
		may = writable
	}
	for _, e := range elements {
		if !may(m, e) {
			return len(elements), e.Path(), nil
		}
	}
	return len(elements), "", nil
}

// findShown returns the elements below root that a path chooses in what somebody sees of it.
func findShown(x *xmltree.XPath, shown, root *xmltree.Element) (out []*xmltree.Element, err error) {
	list, err := x.Find(shown)
	if err != nil {
		return nil, err
	}
	paths := map[string]bool{}
	for _, e := range list {
		paths[e.Path()] = true
	}
	root.Each(func(e *xmltree.Element) bool {
		if paths[e.Path()] {
			out = append(out, e)
		}
		return true
	})
	return out, nil
}
