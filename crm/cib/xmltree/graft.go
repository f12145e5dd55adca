package xmltree

import (
	"slices"
	"strconv"
)

// Graft makes in e the changes that lead from before to after. before is e as another program has written it again,
// with other attribute order, without some comments, or without parts that it may not see; all that stays in e as it is.
func (e *Element) Graft(before, after *Element) {
	for _, a := range before.Attrs {
		if _, kept := after.Attr(a.Name); !kept {
			e.Unset(a.Name)
		}
	}
	for _, a := range after.Attrs {
		if old, had := before.Attr(a.Name); !had || old != a.Value {
			e.Set(a.Name, a.Value)
		}
	}
	own, was, is := e.childrenByKey(), before.childrenByKey(), after.childrenByKey()
	gone := make(map[*Element]bool)
	for key, old := range was {
		switch {
		case is[key] != nil || own[key] == nil:
		case own[key].isList():
			own[key].Graft(old, &Element{Attrs: old.Attrs})
		default:
			gone[own[key]] = true
		}
	}
	e.Children = slices.DeleteFunc(e.Children, func(c *Element) bool { return gone[c] })

	e.reorder(ChildKeys(before), ChildKeys(after), own)

	// A new child goes before the next one of its name that is there, else to the end. A comment goes with what follows it.
	inFront := make(map[*Element][]*Element)
	next := make(map[string]*Element)
	var following *Element
	keys := ChildKeys(after)
	for i, child := range slices.Backward(after.Children) {
		mine, old := own[keys[i]], was[keys[i]]
		switch {
		case mine != nil:
			if old == nil {
				old = &Element{}
			}
			mine.Graft(old, child)
			next[child.Name], following = mine, mine
		case old == nil || old.String() != child.String():
			if child.Name != CommentName {
				following = next[child.Name]
			}
			inFront[following] = append(inFront[following], child.Copy())
		}
	}
	if len(inFront) == 0 {
		return
	}
	kept := e.Children
	e.Children = nil
	for _, child := range append(kept, nil) {
		for _, added := range slices.Backward(inFront[child]) {
			e.Add(added)
		}
		if child != nil {
			e.Add(child)
		}
	}
}

// reorder gives children of one name the order that they have now, if they had another one before. own has e's children
// by their keys.
func (e *Element) reorder(before, after []string, own map[string]*Element) {
	stays := make(map[string]int) // 2 = it is in both
	for _, key := range slices.Concat(before, after) {
		stays[key]++
	}
	byName := func(keys []string) map[string][]*Element {
		lists := make(map[string][]*Element)
		for _, key := range keys {
			if child := own[key]; child != nil && stays[key] == 2 && child.Name != CommentName {
				lists[child.Name] = append(lists[child.Name], child)
			}
		}
		return lists
	}
	was := byName(before)
	for name, order := range byName(after) {
		if slices.Equal(order, was[name]) {
			continue
		}
		moving := make(map[*Element]bool, len(order))
		for _, child := range order {
			moving[child] = true
		}
		for i, child := range e.Children {
			if moving[child] {
				e.Children[i], order = order[0], order[1:]
			}
		}
	}
}

// isList reports whether e only holds a list, so that it says the same whether it is empty or absent.
func (e *Element) isList() bool {
	switch e.Name {
	case "rsc_defaults", "op_defaults", "acls", "tags", "alerts", "tickets", "transient_attributes":
		return true
	}
	return false
}

// ChildKeys returns for each child of e a key by which it is found in another version of e: its name with its id, or the
// text of a comment, and a count where that is not unique.
func ChildKeys(e *Element) []string {
	keys := make([]string, len(e.Children))
	seen := make(map[string]int, len(e.Children))
	for i, child := range e.Children {
		id, _ := child.Attr("id")
		if child.Name == CommentName {
			id = child.Text
		}
		key := child.Name + "\x00" + id
		keys[i] = key + "\x00" + strconv.Itoa(seen[key])
		seen[key]++
	}
	return keys
}

func (e *Element) childrenByKey() map[string]*Element {
	byKey := make(map[string]*Element, len(e.Children))
	for i, key := range ChildKeys(e) {
		byKey[key] = e.Children[i]
	}
	return byKey
}
