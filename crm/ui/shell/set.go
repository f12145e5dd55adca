package shell

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
)

func (s *Shell) cmdSet(c *call) error {
	if err := c.want(2, 2); err != nil {
		return err
	}
	return s.edit(c.ctx, func(w *workArea) error { return setPath(w.doc, c.args[0], c.args[1]) })
}

// setPath changes one value that exists already, named ID.[OPERATION.[INTERVAL.]]NAME. Ids and names may hold
// dots, so the longest id that exists is taken.
func setPath(doc *cib.Document, path, value string) error {
	c := &doc.Config
	bad := failf("bad-value", "%q names no value: the form is ID.[OPERATION.[INTERVAL.]]NAME", path)
	for at := len(path); ; {
		at = strings.LastIndexByte(path[:at], '.')
		if at <= 0 {
			break
		}
		id, rest := path[:at], path[at+1:]
		if rest == "" {
			return bad
		}
		if r, _, ok := cibcrm.Find(c, id); ok {
			if found, err := setCounting(doc, id, rest, value, options.Parameters, options.Meta, options.Utilization); found {
				return err
			}
			return setResource(r, rest, value)
		}
		for i := range c.Nodes {
			if c.Nodes[i].Name == id {
				if found, err := setCounting(doc, id, rest, value, options.NodeAttributes, options.NodeUtilization); found {
					return err
				}
				return setPair(id, rest, value, c.Nodes[i].Attributes, c.Nodes[i].Utilization)
			}
		}
		for _, list := range [][]cib.AttributeSet{c.Properties, c.ResourceDefaults, c.OpDefaults} {
			for i := range list {
				if list[i].ID == id {
					return setPair(id, rest, value, list[i:i+1])
				}
			}
		}
	}
	if !strings.Contains(path, ".") {
		return bad
	}
	id, _, _ := strings.Cut(path, ".")
	return noObject(c, id)
}

// noObject says that there is no object of that name, with the one that may have been meant.
func noObject(c *cib.Configuration, id string) error {
	var names []string
	for _, it := range cibcrm.Items(c, cibcrm.PrintOptions{}) {
		names = append(names, it.ID)
	}
	if near := cib.Nearest(id, names); near != "" {
		return notFound("object %s does not exist; did you mean %q?", id, near)
	}
	return notFound("object %s does not exist", id)
}

// setCounting changes the value of a name that counts now, if the object has one of these kinds.
func setCounting(doc *cib.Document, id, name, value string, kinds ...options.Kind) (found bool, err error) {
	for _, kind := range kinds {
		place := options.Place{Kind: kind, ID: id}
		if p := options.Winner(doc, time.Now(), place, name); p != nil {
			p.Value = value
			return true, nil
		}
		if v, _ := options.At(doc, time.Now()).Read(place).Get(name); v.Owner == id && v.Set != nil {
			return true, admin.SetOption(doc, place, name, value)
		}
	}
	return false, nil
}

func setPair(id, name, value string, lists ...[]cib.AttributeSet) error {
	for _, list := range lists {
		for i := range list {
			for j := range list[i].Pairs {
				if p := &list[i].Pairs[j]; p.Name == name && p.IDRef == "" {
					p.Value, p.NoValue = value, false
					return nil
				}
			}
		}
	}
	return notFound("%s has no attribute %s", id, name)
}

func setResource(r *cib.Resource, path, value string) error {
	parts := strings.SplitN(path, ".", 2)
	if len(parts) == 1 || !slices.ContainsFunc(r.Operations.List, func(o cib.Operation) bool { return o.Name == parts[0] }) {
		err := setPair(r.ID, path, value, r.Params, r.Meta, r.Utilization)
		if err != nil && len(parts) == 2 {
			return notFound("%s has no operation %s", r.ID, parts[0])
		}
		return err
	}
	name, rest := parts[0], parts[1]
	interval, attr, has := strings.Cut(rest, ".")
	if !has {
		interval, attr = "", rest
	}
	var found []*cib.Operation
	for i := range r.Operations.List {
		o := &r.Operations.List[i]
		if o.Name == name && (!has || sameTime(o.Interval, interval)) {
			found = append(found, o)
		}
	}
	switch {
	case len(found) == 0:
		return notFound("%s has no operation %s with interval %s", r.ID, name, interval)
	case len(found) > 1:
		return failf("bad-usage", "%s has %d %s operations: say which as %s.%s.INTERVAL.%s", r.ID, len(found), name, r.ID, name, attr)
	}
	o := found[0]
	if attr == "interval" {
		if _, err := cib.ParseInterval(value); err != nil {
			return err
		}
		o.Interval = value
		return nil
	}
	for i := range o.Extra {
		if o.Extra[i].Name == attr {
			o.Extra[i].Value = value
			return nil
		}
	}
	if setPair(r.ID, attr, value, o.Params, o.Meta) == nil {
		return nil
	}
	if !cibcrm.OperationAttribute(attr) {
		return notFound("operation %s of %s has no attribute %s", name, r.ID, attr)
	}
	o.Extra = append(o.Extra, cib.Attr{Name: attr, Value: value})
	return nil
}

// sameTime compares two intervals by what they mean.
func sameTime(a, b string) bool {
	x, errA := cib.ParseInterval(a)
	y, errB := cib.ParseInterval(b)
	return a == b || errA == nil && errB == nil && x == y
}
