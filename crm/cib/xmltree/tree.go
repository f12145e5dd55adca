// Package xmltree is the XML form of a configuration as a tree of elements. Unlike the document's model it has a place for
// everything that an XPath can name: cibadmin edits it, and access rules of Pacemaker's kind choose from it.
package xmltree

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Element is a node of an XML tree.
type Element struct {
	Name     string
	Attrs    []Attr
	Children []*Element
	Text     string // where there are no children
	Parent   *Element
}

// New returns an element with attributes, given as names and values in turn.
func New(name string, attributes ...string) *Element {
	e := &Element{Name: name}
	for i := 0; i+1 < len(attributes); i += 2 {
		e.Attrs = append(e.Attrs, Attr{attributes[i], attributes[i+1]})
	}
	return e
}

// CommentName is the name of an element that is a comment; its text is what it says.
const CommentName = "!--"

// Attr is an attribute.
type Attr struct{ Name, Value string }

// Attr returns the value of an attribute, and whether there is one.
func (e *Element) Attr(name string) (string, bool) {
	for _, a := range e.Attrs {
		if a.Name == name {
			return a.Value, true
		}
	}
	return "", false
}

// Set gives an attribute a value.
func (e *Element) Set(name, value string) {
	for i := range e.Attrs {
		if e.Attrs[i].Name == name {
			e.Attrs[i].Value = value
			return
		}
	}
	e.Attrs = append(e.Attrs, Attr{name, value})
}

// Unset removes an attribute.
func (e *Element) Unset(name string) {
	e.Attrs = slices.DeleteFunc(e.Attrs, func(a Attr) bool { return a.Name == name })
}

// Add puts child behind the other children.
func (e *Element) Add(child *Element) {
	child.Parent = e
	e.Children = append(e.Children, child)
}

// Remove takes e out of its parent.
func (e *Element) Remove() {
	if e.Parent != nil {
		e.Parent.Children = slices.DeleteFunc(e.Parent.Children, func(x *Element) bool { return x == e })
	}
}

// Child returns the first child of that name; nil = none.
func (e *Element) Child(name string) *Element {
	for _, c := range e.Children {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// Each calls f for e and everything below it, in document order, until it returns false.
func (e *Element) Each(f func(*Element) bool) bool {
	if !f(e) {
		return false
	}
	for _, c := range slices.Clone(e.Children) {
		if !c.Each(f) {
			return false
		}
	}
	return true
}

// Bounds of XML that a caller gives.
const (
	maxDepth = 200
	// MaxSize is the largest text that is read, in bytes.
	MaxSize = 64 << 20
)

// ReadAsUTF8 reports whether a text that declares this encoding is read as it is. One in UTF-16 was decoded before.
func ReadAsUTF8(encoding string) bool {
	return slices.Contains([]string{"utf-8", "utf8", "us-ascii", "ascii", "utf-16"}, strings.ToLower(encoding))
}

// Parse reads one element with everything in it but comments.
func Parse(data []byte) (*Element, error) { return ParseXML(data, false) }

// ParseXML is Parse, with comments where they are wanted: a document that is written back keeps them.
func ParseXML(data []byte, comments bool) (*Element, error) {
	if len(data) > MaxSize {
		return nil, fmt.Errorf("the XML has %d bytes, at most %d", len(data), MaxSize)
	}
	d := xml.NewDecoder(bytes.NewReader(data))
	d.CharsetReader = func(name string, input io.Reader) (io.Reader, error) {
		if ReadAsUTF8(name) {
			return input, nil
		}
		return nil, errors.New("this encoding is not read; convert the text to UTF-8")
	}
	var root, at *Element
	for depth := 0; ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		switch t := token.(type) {
		case xml.StartElement:
			if depth++; depth > maxDepth {
				return nil, fmt.Errorf("the XML is nested deeper than %d levels", maxDepth)
			}
			e := &Element{Name: t.Name.Local}
			for _, a := range t.Attr {
				e.Attrs = append(e.Attrs, Attr{a.Name.Local, a.Value})
			}
			switch {
			case at != nil:
				at.Add(e)
			case root != nil:
				return nil, fmt.Errorf("a second element <%s> after <%s>", e.Name, root.Name)
			default:
				root = e
			}
			at = e
		case xml.EndElement:
			at, depth = at.Parent, depth-1
		case xml.CharData:
			if at != nil && len(at.Children) == 0 {
				at.Text += string(t)
			}
		case xml.Comment:
			if at != nil && comments {
				at.Add(&Element{Name: CommentName, Text: string(t)})
			}
		}
	}
	if root == nil {
		return nil, errors.New("there is no XML element")
	}
	return root, nil
}

// String returns the element as XML, indented by two blanks per level. Without children it has none of its own.
func (e *Element) String() string {
	var b strings.Builder
	e.Write(&b, 0, true)
	return b.String()
}

// Write appends the element as XML, indented for its depth; deep = with what it has in it.
func (e *Element) Write(b *strings.Builder, depth int, deep bool) {
	indent := strings.Repeat("  ", depth)
	if e.Name == CommentName {
		b.WriteString(indent + "<!--" + e.Text + "-->\n")
		return
	}
	b.WriteString(indent + "<" + e.Name)
	for _, a := range e.Attrs {
		b.WriteString(" " + a.Name + `="` + escaper.Replace(a.Value) + `"`)
	}
	switch {
	case deep && len(e.Children) > 0:
		b.WriteString(">\n")
		for _, c := range e.Children {
			c.Write(b, depth+1, true)
		}
		b.WriteString(indent + "</" + e.Name + ">\n")
	case deep && strings.TrimSpace(e.Text) != "":
		b.WriteString(">" + escaper.Replace(e.Text) + "</" + e.Name + ">\n")
	default:
		b.WriteString("/>\n")
	}
}

var escaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;", "'", "&apos;",
	"\n", "&#10;", "\t", "&#9;", "\r", "&#13;")

// Path is the place of the element, with ids.
func (e *Element) Path() string {
	step := "/" + e.Name
	if id, ok := e.Attr("id"); ok {
		step += "[@id='" + id + "']"
	}
	if e.Parent == nil {
		return step
	}
	return e.Parent.Path() + step
}

// Copy returns the element with all that is in it, outside of any tree.
func (e *Element) Copy() *Element {
	out := &Element{Name: e.Name, Attrs: slices.Clone(e.Attrs), Text: e.Text}
	for _, c := range e.Children {
		out.Add(c.Copy())
	}
	return out
}

// Compact writes the element without blanks between elements: that is what digests are made of.
func (e *Element) Compact(b *strings.Builder) {
	if e.Name == CommentName {
		b.WriteString("<!--" + e.Text + "-->")
		return
	}
	b.WriteString("<" + e.Name)
	for _, a := range e.Attrs {
		b.WriteString(" " + a.Name + `="` + escaper.Replace(a.Value) + `"`)
	}
	if len(e.Children) == 0 && strings.TrimSpace(e.Text) == "" {
		b.WriteString("/>")
		return
	}
	b.WriteString(">")
	if len(e.Children) == 0 {
		b.WriteString(escaper.Replace(e.Text))
	}
	for _, c := range e.Children {
		c.Compact(b)
	}
	b.WriteString("</" + e.Name + ">")
}
