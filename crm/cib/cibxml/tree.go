package cibxml

import "github.com/quorate/quorate/crm/cib/xmltree"

// Tree reads any XML element as a tree, with its comments. It reads values as Read does, and much faster than
// xmltree.ParseXML, to which it leaves what no CIB has: text in elements, and errors.
func Tree(data []byte) (*xmltree.Element, error) {
	if len(data) > xmltree.MaxSize {
		return xmltree.ParseXML(data, true)
	}
	d := decoder{scanner: *newScanner(data)}
	var root, at *xmltree.Element
	hasText := false
	d.scanner.text = func() { hasText = true }
	d.anyComment = func(text []byte) {
		if at != nil {
			at.Add(&xmltree.Element{Name: xmltree.CommentName, Text: string(text)})
		}
	}
	d.prolog()
	for d.err == nil && !hasText && (root == nil || at != nil) {
		if !d.next() {
			if at == nil {
				break
			}
			at = at.Parent
			continue
		}
		e := &xmltree.Element{Name: d.strings.intern(d.name), Attrs: make([]xmltree.Attr, len(d.attrs))}
		for i := range d.attrs {
			e.Attrs[i] = xmltree.Attr{Name: d.strings.intern(d.attrs[i].name), Value: d.str(&d.attrs[i])}
		}
		if at == nil {
			root = e
		} else {
			at.Add(e)
		}
		at = e
	}
	if d.err == nil && !hasText {
		d.next() // what follows the root
	}
	if d.err != nil || hasText || root == nil {
		return xmltree.ParseXML(data, true)
	}
	return root, nil
}
