package cibxml

import (
	"fmt"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// Flaw is a part of an object that XML cannot hold. Write leaves it out, or gives a text that is not well-formed.
type Flaw struct {
	Problem string
	// Value is what the part holds. It may be a password, and so is not in Problem.
	Value string
}

// Flaws lists the parts of an object that XML cannot hold.
func Flaws(kind string, o cib.Object) []Flaw {
	w := writer{check: &check{written: map[elementAttribute]bool{}}}
	w.object(kind, o)
	return w.check.flaws
}

// check collects the flaws of what a writer is given. A nil check collects nothing.
type check struct {
	flaws    []Flaw
	elements int // how many have been started
	written  map[elementAttribute]bool
}

type elementAttribute struct {
	element int
	name    string
}

func (c *check) note(problem, value string) {
	if c != nil {
		c.flaws = append(c.flaws, Flaw{problem, value})
	}
}

func (c *check) startElement() {
	if c != nil {
		c.elements++
	}
}

func (c *check) attribute(name, value string) {
	if c == nil {
		return
	}
	key := elementAttribute{c.elements, name}
	if c.written[key] {
		c.note(fmt.Sprintf("the attribute %q is given twice", bounded(name)), value)
	}
	c.written[key] = true
}

func (c *check) unknownElement(text string) {
	if c == nil {
		return
	}
	if _, err := xmltree.Parse([]byte(text)); err != nil {
		c.note("an unknown element is not well-formed XML", text)
	}
}

// canName reports whether XML can have the name, and notes a flaw if it cannot.
func (w *writer) canName(name, value string) bool {
	valid := validXMLName(name)
	if !valid {
		w.check.note(fmt.Sprintf("%q cannot be the name of an attribute or element", bounded(name)), value)
	}
	return valid
}
