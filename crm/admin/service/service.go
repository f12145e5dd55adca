// Package service describes how a resource is configured: its parameters, operations and constraints, the moves and
// bans that pin it, and what it depends on. It asks nobody and prints nothing.
package service

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/values"
	"github.com/quorate/quorate/crm/rule/iso8601"
)

// Description is one resource of the configuration.
type Description struct {
	Text        string       `json:"description,omitempty"`
	Parameters  []Setting    `json:"parameters"`
	Meta        []Setting    `json:"meta"`
	Operations  []Setting    `json:"operations"`
	Constraints []Constraint `json:"constraints"`
	FailCounts  []FailCount  `json:"fail_counts"`
	Graph       Graph        `json:"graph"`
}

// Setting is a name with its value.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Constraint is one that applies to the resource, to what it is in, or to what is in it.
type Constraint struct {
	ID   string `json:"id"`
	Kind string `json:"kind"`
	// Text is the statement of "crm configure".
	Text string `json:"text"`
}

// FailCount is how often a primitive has failed on a node. At Threshold it may not run there.
type FailCount struct {
	Resource  string `json:"resource"`
	Node      string `json:"node"`
	Count     int32  `json:"count"`
	Threshold int32  `json:"threshold"`
}

// Pin is a move or a ban that is in force.
type Pin struct {
	Resource string `json:"resource"`
	Node     string `json:"node"`
	Ban      bool   `json:"ban,omitempty"`
	Promoted bool   `json:"promoted,omitempty"`
	// Until is zero if it lasts until it is cleared.
	Until time.Time `json:"until,omitzero"`
}

// Pins lists the moves and bans that have not ended.
func Pins(doc *cib.Document, now time.Time) []Pin {
	pins := []Pin{}
	for i := range doc.Config.Constraints {
		p, ok := doc.Config.Constraints[i].Placement()
		if !ok {
			continue
		}
		pin := Pin{Resource: p.Resource, Node: p.Node, Ban: p.Ban, Promoted: p.Promoted}
		if end, err := iso8601.ParseDate(p.End, now, time.Local); p.End != "" && err == nil {
			pin.Until = end.Local()
		}
		if pin.Until.IsZero() || pin.Until.After(now) {
			pins = append(pins, pin)
		}
	}
	return pins
}

// Addresses returns, by resource, the address under which users reach it.
func Addresses(doc *cib.Document) map[string]string {
	addresses, reader := map[string]string{}, options.At(doc, time.Now())
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		parameters := reader.Parameters(r.ID, nil)
		for _, name := range []string{"ip", "ipv6addr", "address", "listen"} {
			if value := parameters.Text(name); value != "" && !cib.IsReference(value) {
				addresses[r.ID] = value
				return
			}
		}
	})
	return addresses
}

// Describe describes a resource. secret says which parameters must not be shown.
func Describe(v *admin.View, id string, secret func(r *cib.Resource, parameter string) bool, now time.Time) (*Description, error) {
	config, err := admin.FindResource(v.Document, id)
	if err != nil {
		return nil, err
	}
	in := v.Input(now)
	in.WithoutGraph = true
	decision, err := policy.Decide(in) // which expands the sets and tags of order constraints
	if err != nil {
		return nil, err
	}
	c := decision.Cluster
	primitives := admin.Primitives(c, id)
	reader := options.At(v.Document, now)
	config = cmp.Or(reader.Resource(id), config)
	var attributes map[string]string
	if len(primitives) == 1 && len(primitives[0].Active) == 1 {
		attributes = primitives[0].Active[0].Attributes
	}
	d := &Description{Text: config.Description, Operations: operations(config), FailCounts: failCounts(c, primitives),
		Parameters:  settings(reader.Parameters(id, attributes), config.Params, func(name string) bool { return secret(config, name) }),
		Meta:        settings(reader.Meta(id), config.Meta, cib.SecretName),
		Constraints: constraints(v.Document, primitives), Graph: dependencies(c, primitives)}
	return d, nil
}

// settings lists the values that count, those of the resource's own sets first and in their order. It also lists those
// that a rule gives at other times or on other nodes.
func settings(table *options.Table, own []cib.AttributeSet, secret func(name string) bool) []Setting {
	list := []Setting{}
	add := func(name, note, value string) {
		if secret(name) && !cib.IsReference(value) {
			value = cib.Hidden
		}
		if s := (Setting{Name: name + note, Value: value}); !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	addCounting := func(name string) {
		switch v, set := table.Get(name); {
		case !set || v.Set == nil:
		case v.Ruled():
			add(v.Name, " (by a rule)", v.Text)
		default:
			add(v.Name, "", v.Text)
		}
	}
	for _, set := range own {
		for _, p := range set.Pairs {
			addCounting(p.Name)
			if v, _ := table.Get(p.Name); len(set.Rules) > 0 && v.Pair != p.ID {
				add(p.Name, " (by a rule, not in effect)", p.Value)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(table.Values)) {
		addCounting(name)
	}
	return list
}

func operations(r *cib.Resource) []Setting {
	list := []Setting{}
	for _, op := range r.Operations.List {
		text := ""
		if values.IntervalMS(op.Interval) > 0 {
			text = ", every " + op.Interval
		}
		for _, a := range op.Extra {
			text += ", " + a.Name + " " + a.Value
		}
		list = append(list, Setting{Name: op.Name, Value: cmp.Or(text, ", defaults")[len(", "):]})
	}
	return list
}

func failCounts(c *model.Cluster, primitives []*model.Resource) []FailCount {
	list := []FailCount{}
	for _, r := range primitives {
		for _, n := range c.Nodes {
			count, _ := values.FailCount(c, r, n, values.Failures{Effective: true})
			one := FailCount{Resource: cmp.Or(r.ConfigID, r.ID), Node: n.Name, Count: count, Threshold: r.MigrationThreshold}
			if count > 0 && !slices.Contains(list, one) { // instances of a clone share theirs
				list = append(list, one)
			}
		}
	}
	return list
}

// constraints finds those that name the primitives or what they are in, also by a tag or a pattern.
func constraints(doc *cib.Document, primitives []*model.Resource) []Constraint {
	names, ids := map[string]bool{}, map[string]bool{}
	for _, p := range primitives {
		for r := p; r != nil; r = r.Parent {
			names[r.ConfigID] = true
			for _, l := range r.Locations {
				ids[l.ID] = true
			}
		}
		if p.Config != nil {
			names[p.Config.Template] = true
		}
	}
	delete(names, "")
	named := func(name string) bool { return names[name] }
	tags := map[string]bool{}
	for _, tag := range doc.Config.Tags {
		tags[tag.ID] = slices.ContainsFunc(tag.Refs, named)
	}
	maps.Copy(names, tags)
	list := []Constraint{}
	for _, k := range doc.Config.Constraints {
		inSet := slices.ContainsFunc(k.Sets, func(s cib.ResourceSet) bool { return slices.ContainsFunc(s.Refs, named) })
		if !ids[k.ID] && !inSet && !slices.ContainsFunc([]string{k.Resource, k.With, k.First, k.Then}, named) {
			continue
		}
		for _, item := range cibcrm.Items(&cib.Configuration{Constraints: []cib.Constraint{k}}, cibcrm.PrintOptions{}) {
			list = append(list, Constraint{ID: k.ID, Kind: item.Keyword, Text: item.Text})
		}
	}
	return list
}
