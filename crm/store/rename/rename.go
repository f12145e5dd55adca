// Package rename rewrites a configuration for a node that gets another name, so that services are placed as before and fence devices switch
// the same plugs. What may mean the node and cannot be rewritten with certainty is named, and left alone.
//
// It is pure, and part of applying a log entry: once released, what it does changes only with a feature level.
package rename

import (
	"fmt"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule"
)

// renaming is the work on one configuration.
type renaming struct {
	from, to string
	doubts   []string
}

// Node returns the configuration of doc, which is not changed, with the node renamed. The error says why its fencing would be another one.
func Node(doc *cib.Document, from, to string) (out *cib.Document, doubts []string, err error) {
	r := &renaming{from: from, to: to}
	out = &cib.Document{Head: doc.Head, Config: doc.Config.Clone()}
	c := &out.Config
	if n := c.Node(from); n != nil {
		n.Name = to
	}
	if err := r.topology(c.FencingTopology); err != nil {
		return nil, nil, err
	}
	if err := r.devices(out); err != nil {
		return nil, nil, err
	}
	cib.Objects(c, func(kind, id string, o cib.Object) {
		walk(reflect.ValueOf(o), func(part any) { r.part(cib.ObjectKey(kind, id), part) })
	})
	return out, r.doubts, nil
}

// walk visits each struct within v by its address. Rules and pairs stand in some twenty places.
func walk(v reflect.Value, visit func(part any)) {
	switch v.Kind() {
	case reflect.Pointer:
		walk(v.Elem(), visit)
	case reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i), visit)
		}
	case reflect.Struct:
		if v.CanInterface() && v.CanAddr() {
			visit(v.Addr().Interface())
		}
		for i := range v.NumField() {
			walk(v.Field(i), visit)
		}
	}
}

// part rewrites a part of an object.
func (r *renaming) part(object string, part any) {
	switch p := part.(type) {
	case *cib.Constraint:
		if stem, ban := strings.CutSuffix(p.ID, "-on-"+r.from); ban && p.IsMove() {
			p.ID = stem + "-on-" + r.to // by which it is taken back
		}
		r.name(object, &p.Node)
	case *rule.AttributeExpression:
		switch {
		case p.Attribute != "#uname" || p.ValueSource != "" && p.ValueSource != "literal":
		case p.Operation == "eq" || p.Operation == "ne":
			r.name(object, &p.Value)
		case p.Value != "":
			r.doubt("%s goes by the order of node names", object)
		}
	case *cib.NVPair:
		if !slices.Contains(plugParameters, p.Name) && !cib.IsReference(p.Value) && !cib.HidesUnnumbered(p.Name, p.Value) && r.mentions(p.Value) {
			r.doubt("%s has %s in the value of %s", object, r.from, p.Name)
		}
	case *cib.ACLPermission:
		if r.mentions(p.XPath) {
			r.doubt("%s has a permission that names %s", object, r.from)
		}
	case *cib.ACLRight:
		before, _ := path.Match(p.On, "node:"+r.from)
		if after, _ := path.Match(p.On, "node:"+r.to); before != after {
			r.doubt("%s has a right on %s, which fits only one of the two names", object, p.On)
		}
	}
}

// name rewrites a field that has the name of a node.
func (r *renaming) name(object string, field *string) {
	switch {
	case strings.EqualFold(*field, r.from):
		*field = r.to
	case strings.EqualFold(*field, r.to):
		r.doubt("%s names %s already, and would hold for this node", object, r.to)
	}
}

// mentions reports whether the former name is a word of the text, alone or with a domain.
func (r *renaming) mentions(text string) bool {
	words := strings.FieldsFunc(text, func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("._-", c)
	})
	return slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(strings.ToLower(w)+".", strings.ToLower(r.from)+".") })
}

func (r *renaming) doubt(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(r.doubts, text) && len(r.doubts) < maxDoubts {
		r.doubts = append(r.doubts, text)
	}
}

// maxDoubts keeps the refusal, which is stored, short.
const maxDoubts = 20

// topology rewrites the levels of the node.
func (r *renaming) topology(levels []cib.FencingLevel) error {
	for i := range levels {
		l := &levels[i]
		pattern, err := regexp.Compile("^(?:" + l.TargetPattern + ")$")
		switch {
		case strings.EqualFold(l.Target, r.from):
			l.Target = r.to
		case strings.EqualFold(l.Target, r.to):
			return fmt.Errorf("the fencing topology has a level for %s already: delete it first", r.to)
		case err == nil && pattern.MatchString(r.from) != pattern.MatchString(r.to):
			return fmt.Errorf("the pattern %s of the fencing topology fits only one of %s and %s: have it fit both or neither first", l.TargetPattern, r.from, r.to)
		}
	}
	return nil
}
