package compat

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib/xmltree"
)

// A patchset is a <diff format="2">: deletions, changed attributes, creations and moves, each with the path of its element.
// The position of a creation or a move is that in the result. Comments are children like others, except for those that
// carry Quorate's own settings and the comments of the crm shell: a patch neither names nor counts them, so that it fits
// whether or not the program that edited the document has kept them.

// versionNames are the attributes of <cib> that count its versions, the most weighty first.
var versionNames = []string{"admin_epoch", "epoch", "num_updates"}

// uncounted reports whether e is a comment that patches pass over.
func uncounted(e *xmltree.Element) bool {
	return e.Name == xmltree.CommentName && (strings.HasPrefix(e.Text, "#") || strings.HasPrefix(e.Text, "quorate-"))
}

// patchable returns a copy of a tree without the comments that patches pass over.
func patchable(root *xmltree.Element) *xmltree.Element {
	root = root.Copy()
	root.Each(func(e *xmltree.Element) bool {
		e.Children = slices.DeleteFunc(e.Children, uncounted)
		return true
	})
	return root
}

// patchset collects the steps that make one tree of another.
type patchset struct {
	versions           bool // changes of the version are steps, too
	order              bool // attributes that have changed places are listed, too
	deletions, changes []*xmltree.Element
}

// differences returns the patchset that makes b of a; nil = they are equal. versions says that it carries those of both.
func differences(a, b *xmltree.Element, versions bool) *xmltree.Element {
	return (&patchset{versions: versions}).between(a, b)
}

func (p *patchset) between(a, b *xmltree.Element) *xmltree.Element {
	p.compare(patchable(a), patchable(b))
	if len(p.deletions)+len(p.changes) == 0 {
		return nil
	}
	diff := xmltree.New("diff", "format", "2")
	if p.versions {
		source, target := xmltree.New("source"), xmltree.New("target")
		for _, name := range versionNames {
			source.Set(name, strconv.Itoa(numberOf(a, name)))
			target.Set(name, strconv.Itoa(numberOf(b, name)))
		}
		v := xmltree.New("version")
		v.Add(source)
		v.Add(target)
		diff.Add(v)
	}
	for _, step := range append(p.deletions, p.changes...) {
		diff.Add(step)
	}
	return diff
}

func numberOf(e *xmltree.Element, name string) int {
	n, _ := strconv.Atoi(attrOf(e, name)) // 0 where it is none
	return n
}

func change(operation, path string) *xmltree.Element {
	return xmltree.New("change", "operation", operation, "path", path)
}

func changeAt(operation, path string, position int) *xmltree.Element {
	return xmltree.New("change", "operation", operation, "path", path, "position", strconv.Itoa(position))
}

// compare lists what differs between two versions of an element.
func (p *patchset) compare(a, b *xmltree.Element) {
	p.compareAttributes(a, b)
	oldKeys, newKeys := xmltree.ChildKeys(a), xmltree.ChildKeys(b)
	kept := make(map[string]bool, len(newKeys))
	for _, key := range newKeys {
		kept[key] = true
	}
	var stayers []*xmltree.Element
	rank := make(map[string]int) // among those that stay, in the old order
	for i, child := range a.Children {
		switch {
		case kept[oldKeys[i]]:
			rank[oldKeys[i]] = len(stayers)
			stayers = append(stayers, child)
		case child.Name == xmltree.CommentName:
			p.deletions = append(p.deletions, changeAt("delete", a.Path()+"/comment", len(stayers)))
		default:
			p.deletions = append(p.deletions, change("delete", child.Path()))
		}
	}
	// A child is left where it is if it has its old rank, and no child before it had a later one.
	seen, latest := 0, -1
	for i, child := range b.Children {
		old, stays := rank[newKeys[i]]
		if stays {
			inPlace := old == seen && old > latest
			seen++
			switch {
			case child.Name != xmltree.CommentName:
				p.compare(stayers[old], child)
				if !inPlace {
					p.changes = append(p.changes, changeAt("move", child.Path(), i))
				}
			case !inPlace: // a comment has no path to move it by
				p.deletions = append(p.deletions, changeAt("delete", a.Path()+"/comment", old))
				stays = false
			}
			latest = max(latest, old)
		}
		if !stays {
			step := changeAt("create", b.Path(), i)
			step.Add(child.Copy())
			p.changes = append(p.changes, step)
		}
	}
}

func (p *patchset) compareAttributes(a, b *xmltree.Element) {
	list := xmltree.New("change-list")
	counts := func(name string) bool { return p.versions || b.Parent != nil || !slices.Contains(versionNames, name) }
	kept := slices.DeleteFunc(slices.Clone(a.Attrs), func(x xmltree.Attr) bool { _, has := b.Attr(x.Name); return !has })
	for _, x := range b.Attrs {
		old, had := a.Attr(x.Name)
		moved := false
		if had && len(kept) > 0 {
			moved, kept = p.order && kept[0].Name != x.Name, kept[1:]
		}
		if (!had || old != x.Value || moved) && counts(x.Name) {
			list.Add(xmltree.New("change-attr", "name", x.Name, "operation", "set", "value", x.Value))
		}
	}
	for _, x := range a.Attrs {
		if _, has := b.Attr(x.Name); !has && counts(x.Name) {
			list.Add(xmltree.New("change-attr", "name", x.Name, "operation", "unset"))
		}
	}
	if len(list.Children) == 0 {
		return
	}
	result := xmltree.New("change-result")
	result.Add(&xmltree.Element{Name: b.Name, Attrs: slices.Clone(b.Attrs)})
	step := change("modify", b.Path())
	step.Add(list)
	step.Add(result)
	p.changes = append(p.changes, step)
}

// checkVersion refuses a patchset for another version than the present one. Updates of the status are not counted: they come at
// any time, and a patch is about the configuration.
func checkVersion(root, diff *xmltree.Element) error {
	v := diff.Child("version")
	if v == nil || v.Child("source") == nil || v.Child("target") == nil {
		return nil
	}
	source, target := versionOf(v.Child("source")), versionOf(v.Child("target"))
	if !slices.Equal(source[:2], versionOf(root)[:2]) || slices.Compare(target, source) < 0 {
		return errOlder
	}
	return nil
}

// placement is a child that a patchset creates or moves.
type placement struct {
	parent   *xmltree.Element
	children []*xmltree.Element // the child, after the comments that go with it
	position int
}

// applyPatch takes the steps of a patchset on a tree. What skip names may be absent.
func applyPatch(root, diff *xmltree.Element, skip func(path string) bool) error {
	if diff.Name != "diff" || attrOf(diff, "format") != "2" {
		return coded(exitDataErr, "the patch is no <diff format=\"2\">, as crm_diff writes it")
	}
	// All paths are looked up before anything is taken out, and all is taken out before anything is put in.
	var steps, targets []*xmltree.Element
	for _, step := range diff.Children {
		if step.Name != "change" {
			continue
		}
		path := attrOf(step, "path")
		target, err := patchTarget(root, step, targets)
		switch {
		case err != nil:
			return err
		case target != nil:
			steps, targets = append(steps, step), append(targets, target)
		case skip == nil || !skip(path):
			return coded(exitOld, "the patch does not fit: there is no %s", path)
		}
		if target != nil && attrOf(step, "operation") == "create" {
			// It is put at the end for now, where later steps find it.
			if len(step.Children) != 1 {
				return coded(exitDataErr, "a creation in the patch has %d elements instead of one", len(step.Children))
			}
			targets[len(targets)-1] = step.Children[0].Copy()
			target.Add(targets[len(targets)-1])
		}
	}
	var placements []placement
	for i, step := range steps {
		target := targets[i]
		switch operation := attrOf(step, "operation"); operation {
		case "delete":
			target.Remove()
		case "create", "move":
			position, err := strconv.Atoi(attrOf(step, "position"))
			if err != nil || target.Parent == nil {
				continue // it stays at the end
			}
			again := slices.IndexFunc(placements, func(p placement) bool { return p.children[len(p.children)-1] == target })
			if again >= 0 {
				placements[again].position = position
			} else {
				placements = append(placements, placement{target.Parent, takeOut(target, operation == "move"), position})
			}
		case "modify":
			if err := modifyAttributes(target, step); err != nil {
				return err
			}
		default:
			return coded(exitDataErr, "the patch has the unknown operation %q", operation)
		}
	}
	slices.SortStableFunc(placements, func(a, b placement) int { return cmp.Compare(a.position, b.position) })
	for _, p := range placements {
		p.parent.Children = slices.Insert(p.parent.Children, placeOf(p.parent.Children, p.position), p.children...)
	}
	return nil
}

// patchTarget returns the element that a step names; nil = there is none. taken are those of the steps before.
func patchTarget(root, step *xmltree.Element, taken []*xmltree.Element) (*xmltree.Element, error) {
	path, isComment := strings.CutSuffix(attrOf(step, "path"), "/comment")
	x, err := xmltree.ParseXPath(path)
	if err != nil {
		return nil, &codeError{exitDataErr, err}
	}
	found, err := x.Find(root)
	if err != nil {
		return nil, &codeError{exitDataErr, err}
	}
	if len(found) == 0 {
		return nil, nil
	}
	if !isComment {
		return found[0], nil
	}
	// The comment at the position, or the next one after it: the position does not count what is deleted before it.
	children := found[0].Children
	for _, child := range children[placeOf(children, numberOf(step, "position")):] {
		if child.Name == xmltree.CommentName && !uncounted(child) && !slices.Contains(taken, child) {
			return child, nil
		}
	}
	return nil, nil
}

// takeOut removes an element from its parent and returns it, if wanted after the shell's comments that stand before it.
func takeOut(e *xmltree.Element, withComments bool) []*xmltree.Element {
	siblings := e.Parent.Children
	end := slices.Index(siblings, e) + 1
	if end == 0 {
		return []*xmltree.Element{e}
	}
	begin := end - 1
	for withComments && begin > 0 && uncounted(siblings[begin-1]) && strings.HasPrefix(siblings[begin-1].Text, "#") {
		begin--
	}
	taken := slices.Clone(siblings[begin:end])
	e.Parent.Children = slices.Delete(siblings, begin, end)
	return taken
}

// placeOf is where the nth child stands; comments that are not counted go with what follows them.
func placeOf(children []*xmltree.Element, n int) int {
	at := 0
	for i, c := range children {
		if uncounted(c) {
			continue
		}
		if n <= 0 {
			return at
		}
		n, at = n-1, i+1
	}
	return len(children)
}

func modifyAttributes(target, step *xmltree.Element) error {
	list := step.Child("change-list")
	if list == nil {
		return coded(exitDataErr, "a modification in the patch has no change-list")
	}
	for _, a := range list.Children {
		switch {
		case a.Name != "change-attr":
		case attrOf(a, "operation") == "unset":
			target.Unset(attrOf(a, "name"))
		default:
			target.Set(attrOf(a, "name"), attrOf(a, "value"))
		}
	}
	if result := step.Child("change-result"); result != nil && result.Child(target.Name) != nil {
		order := result.Child(target.Name).Attrs
		rank := func(x xmltree.Attr) uint { // what the result does not have comes last
			return uint(slices.IndexFunc(order, func(y xmltree.Attr) bool { return y.Name == x.Name }))
		}
		slices.SortStableFunc(target.Attrs, func(x, y xmltree.Attr) int { return cmp.Compare(rank(x), rank(y)) })
	}
	return nil
}
