package acl

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Difference is what changes make of a configuration.
type Difference struct {
	Before, After *cib.Document
	Changes       []cib.Change // that lead from the one to the other
	// Sealed names secrets that come with the changes and are for the changed resources alone: who may write a parameter may have its
	// value sealed.
	Sealed map[string]bool
}

// Need is a right that a request asks for.
type Need struct {
	Verb   Verb
	Object Object
}

// judge answers for a change of the configuration: each object that it changes is allowed by the rights that this change of it
// needs, or by permissions for elements of the XML.
func (p *Policy) judge(id Identity, d *Difference) (rule string, err error) {
	if !p.Literal {
		d = d.withRemoteEntries()
	}
	grants := p.Grants(id)
	var refused []int // changes
	for i := range d.Changes {
		var denied error
		for _, n := range d.needs(&d.Changes[i], p.written) {
			at := slices.IndexFunc(grants, func(g Grant) bool { return g.covers(n.Verb, n.Object) })
			if at >= 0 {
				rule = cmp.Or(rule, grants[at].String())
				continue
			}
			no := &DeniedError{Identity: id, Verb: n.Verb, Object: n.Object}
			if denied == nil {
				denied = no
			}
			if n.Verb == ACLWrite {
				return "", no // nobody gives himself rights by a permission to write
			}
		}
		if denied != nil {
			refused = append(refused, i)
			err = cmp.Or(err, denied)
		}
	}
	if err == nil {
		err = p.judgeEffects(id, grants, d, d.After)
		if err == nil {
			return rule, nil
		}
	}
	permissions := p.permissions(id)
	if len(permissions) == 0 {
		return "", err
	}
	// What rights allow is taken as done, so that permissions answer for the rest.
	before := d.Before
	if len(refused) > 0 && len(refused) < len(d.Changes) {
		var granted []cib.Change
		for i := range d.Changes {
			if !slices.Contains(refused, i) {
				granted = append(granted, d.Changes[i])
			}
		}
		done, applyErr := cib.Apply(d.Before, granted)
		if applyErr != nil {
			return "", err
		}
		if p.judgeEffects(id, grants, d, done) == nil {
			before = done
		}
	}
	path, problem := mayChange(permissions, before, d.After)
	if problem != nil {
		return "", problem
	}
	if path != "" {
		return "", &DeniedError{Identity: id, Verb: ConfigWrite, Detail: "no permission to write " + path}
	}
	return "permissions of " + id.Name(), nil
}

// withRemoteEntries returns the difference as if each remote node that gets an entry in the list of nodes had had an empty one. Its first
// attribute then needs the same rights as any later one.
func (d *Difference) withRemoteEntries() *Difference {
	out := d
	for i := range d.Changes {
		c := &d.Changes[i]
		if c.Kind != cib.KindNode || c.Object == nil || c.Object.Node == nil || d.Before.Config.Node(c.ID) != nil {
			continue
		}
		remote := d.Before.Config.RemoteNode(c.ID)
		if remote == nil || remote.Name != c.ID || len(c.Object.Node.Attributes) == 0 {
			continue
		}
		if out == d {
			before := *d.Before
			out = &Difference{Before: &before, After: d.After, Changes: slices.Clone(d.Changes), Sealed: d.Sealed}
		}
		out.Before.Config.Enter(remote.Entry())
		out.Changes[i].Place, out.Changes[i].After = cib.PlaceKeep, ""
	}
	return out
}

// needs says which rights one change asks for: the smallest ones that cover all that it really changes.
func (d *Difference) needs(c *cib.Change, written valuesFunc) []Need {
	before, had := cib.FindObject(&d.Before.Config, c.Kind, c.ID)
	after, has := cib.FindObject(&d.After.Config, c.Kind, c.ID)
	name := c.Kind + ":" + c.ID
	if had && before.Equal(&after) && c.Place == cib.PlaceKeep {
		return nil
	}
	kept := had && has && c.Place == cib.PlaceKeep
	write := []Need{{ConfigWrite, Object{name}}}
	switch c.Kind {
	case cib.KindACLRole, cib.KindACLUser, cib.KindACLTarget, cib.KindACLGroup:
		return []Need{{ACLWrite, Object{name}}}
	case cib.KindResource:
		if kept {
			if list := operated(before.Resource, after.Resource, written); list != nil {
				return list
			}
		}
		write[0].Object = Object{c.ID}
		return append(write, d.configured(before, after)...)
	case cib.KindConstraint:
		return d.constraint(before.Constraint, after.Constraint, name)
	case cib.KindNode:
		var list []Need
		if kept {
			list = marked(written, before.Node.Attributes, after.Node.Attributes, map[string]Need{
				"standby": {NodeStandby, Object{name}}, "maintenance": {NodeMaintenance, Object{name}}})
			a, b := before.Node.Clone(), after.Node.Clone()
			a.Attributes, b.Attributes = without(a.Attributes, "standby", "maintenance"), without(b.Attributes, "standby", "maintenance")
			a.Layout, b.Layout = "", ""
			if x, y := (cib.Object{Node: &a}), (cib.Object{Node: &b}); x.Equal(&y) && len(list) > 0 {
				return list
			}
		}
		if fencedBy(before.Node) != fencedBy(after.Node) {
			write = append(write, Need{FenceRequest, Object{name}})
		}
		return append(write, list...)
	case cib.KindProperties:
		if aclSwitch(d.Before) != aclSwitch(d.After) {
			write = append(write, Need{ACLWrite, Object{name}})
		}
		a, b := cib.AttributeSet{}, cib.AttributeSet{}
		if had {
			a = *before.Set
		}
		if has {
			b = *after.Set
		}
		a.ID = b.ID // the first property makes the set
		list := marked(written, []cib.AttributeSet{a}, []cib.AttributeSet{b}, map[string]Need{"maintenance-mode": {ClusterMaintenance, nil}})
		if has && len(list) > 0 {
			x, y := a.Clone(), b.Clone()
			x.Pairs, y.Pairs = withoutPairs(x.Pairs, "maintenance-mode"), withoutPairs(y.Pairs, "maintenance-mode")
			if x, y := (cib.Object{Set: &x}), (cib.Object{Set: &y}); x.Equal(&y) {
				return list
			}
		}
		return write
	case cib.KindAlert:
		return append(write, d.configured(before, after)...)
	}
	return write
}

// aclSwitch is the property enable-acl as it is written.
func aclSwitch(doc *cib.Document) string {
	value, _ := cib.Property(doc, "enable-acl")
	return value
}

func fencedBy(n *cib.Node) string {
	if n == nil {
		return ""
	}
	value, _ := cib.Value(n.Attributes, "terminate")
	return value
}

// The options of resources by which they are operated.
const (
	targetRole = "target-role"
	isManaged  = "is-managed"
	inhand     = "maintenance"
)

// valuesFunc lists the values that sets have for an option.
type valuesFunc func(sets []cib.AttributeSet, name string) []string

// written is the valuesFunc of a policy. It lists all values, since any of them may be the one that counts.
func (p *Policy) written(sets []cib.AttributeSet, name string) (values []string) {
	for i := range sets {
		if value, ok := cib.Value(sets[i:i+1], name); ok && (!p.FirstValues || len(values) == 0) {
			values = append(values, value)
		}
	}
	return values
}

// roleVerbs returns the verbs for a change of the values of target-role. A new value says what is meant. Where values
// only go or move, each one that is left may come to count.
func roleVerbs(before, after []string) (verbs []Verb) {
	meant := slices.Clone(after)
	for _, old := range before {
		if at := slices.Index(meant, old); at >= 0 {
			meant = slices.Delete(meant, at, at+1)
		}
	}
	if len(meant) == 0 {
		meant = append(slices.Clone(after), "")
	}
	stops := func(role string) bool { return strings.EqualFold(role, "Stopped") }
	if slices.ContainsFunc(meant, stops) {
		verbs = append(verbs, ResourceStop)
	}
	if len(slices.DeleteFunc(meant, stops)) > 0 {
		verbs = append(verbs, ResourceStart)
	}
	return verbs
}

// operated returns what a change of a resource needs that only starts, stops and manages it or parts of it; nil = it does more.
func operated(before, after *cib.Resource, written valuesFunc) (out []Need) {
	a, b := before.Clone(), after.Clone()
	type state struct{ role, managed, maintenance []string }
	strip := func(top *cib.Resource, visit func(r *cib.Resource, in Object, s state)) {
		var walk func(r *cib.Resource, in Object)
		walk = func(r *cib.Resource, in Object) {
			in = append(Object{r.ID}, in...)
			visit(r, in, state{written(r.Meta, targetRole), written(r.Meta, isManaged), written(r.Meta, inhand)})
			r.Meta, r.Layout = without(r.Meta, targetRole, isManaged, inhand), ""
			for _, m := range r.Members {
				walk(m, in)
			}
		}
		walk(top, nil)
	}
	differ := func(a, b []string) bool { return strings.Join(a, "\x00") != strings.Join(b, "\x00") } // an empty value is like none
	was := map[string]state{}
	strip(a, func(r *cib.Resource, _ Object, s state) { was[r.ID] = s })
	strip(b, func(r *cib.Resource, in Object, s state) {
		old := was[r.ID]
		if differ(old.role, s.role) {
			for _, verb := range roleVerbs(old.role, s.role) {
				out = append(out, Need{verb, in})
			}
		}
		if differ(old.managed, s.managed) || differ(old.maintenance, s.maintenance) {
			out = append(out, Need{ResourceManage, in})
		}
	})
	if x, y := (cib.Object{Resource: a}), (cib.Object{Resource: b}); !x.Equal(&y) {
		return nil
	}
	return out
}

// without returns the sets without the named pairs, and without sets that have none left. A pair that stands elsewhere is not
// taken for what its name says.
func without(sets []cib.AttributeSet, names ...string) (out []cib.AttributeSet) {
	for _, s := range sets {
		s.Pairs = withoutPairs(s.Pairs, names...)
		if len(s.Pairs) > 0 || s.IDRef != "" {
			out = append(out, s)
		}
	}
	return out
}

func withoutPairs(list []cib.NVPair, names ...string) (out []cib.NVPair) {
	for _, p := range list {
		if p.IDRef != "" || !slices.Contains(names, p.Name) {
			out = append(out, p)
		}
	}
	return out
}

// marked returns the needs of those names whose values differ.
func marked(written valuesFunc, before, after []cib.AttributeSet, names map[string]Need) (out []Need) {
	for _, name := range []string{"standby", "maintenance", "maintenance-mode"} {
		n, ok := names[name]
		if !ok {
			continue
		}
		if !slices.Equal(written(before, name), written(after, name)) {
			out = append(out, n)
		}
	}
	return out
}

// constraint says what a change of a constraint needs: to move the resource, where it is one that "crm resource move" and its
// like make, else to write all resources that it names.
func (d *Difference) constraint(before, after *cib.Constraint, name string) []Need {
	moved := ""
	moves := true
	var all []string
	for _, k := range []*cib.Constraint{before, after} {
		if k == nil {
			continue
		}
		byHand := k.Kind == cib.Location && k.Pattern == "" && len(k.Sets) == 0 &&
			(k.ID == "cli-prefer-"+k.Resource || strings.HasPrefix(k.ID, "cli-ban-"+k.Resource+"-on-")) && (moved == "" || moved == k.Resource)
		moves, moved = moves && byHand, k.Resource
		part := cib.Configuration{Constraints: []cib.Constraint{*k}}
		cib.EachReference(&part, func(r cib.Reference) {
			if r.Target == cib.ToResource && !slices.Contains(all, r.To) {
				all = append(all, r.To)
			}
		})
		if k.Pattern != "" {
			all = append(all, name) // a pattern names none, and may mean any
		}
	}
	if moves && moved != "" {
		return []Need{{ResourceMove, d.within(moved)}}
	}
	var out []Need
	for _, id := range all {
		out = append(out, Need{ConfigWrite, d.within(id)})
	}
	if out == nil {
		out = []Need{{ConfigWrite, Object{name}}}
	}
	return out
}

// within names a resource and what it is part of.
func (d *Difference) within(id string) Object { return Within(d.After, id) }

// Within names a resource and what it is part of.
func Within(doc *cib.Document, id string) Object {
	base := cib.WithoutInstance(id) // an instance of a clone
	out := Object{base}
	if doc == nil {
		return out
	}
	parents := map[string]string{}
	cib.EachResource(&doc.Config, func(r, parent *cib.Resource) {
		if parent != nil && parents[r.ID] == "" {
			parents[r.ID] = parent.ID
		}
	})
	for up := parents[base]; up != "" && !slices.Contains(out, up); up = parents[up] {
		out = append(out, up)
	}
	return out
}

// configured says which agents will run by a new value of a resource or alert, and to which secrets it refers that it did not.
func (d *Difference) configured(before, after cib.Object) (out []Need) {
	agents, secrets := map[string]bool{}, map[string]bool{}
	references := func(o cib.Object, visit func(name string)) {
		sets := func(list []cib.AttributeSet) {
			for i := range list {
				for _, p := range list[i].Pairs {
					if rest, ok := strings.CutPrefix(p.Value, cib.ReferencePrefix); ok {
						visit(rest)
					}
				}
			}
		}
		if o.Resource != nil {
			cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{o.Resource}}, func(r, _ *cib.Resource) {
				sets(r.Params)
				for i := range r.Operations.List {
					sets(r.Operations.List[i].Params)
				}
			})
		}
		if o.Alert != nil {
			sets(o.Alert.Params)
			for i := range o.Alert.Recipients {
				sets(o.Alert.Recipients[i].Params)
			}
		}
	}
	references(before, func(name string) { secrets[name] = true })
	add := func(verb Verb, name string, seen map[string]bool) {
		if !seen[name] {
			seen[name] = true
			out = append(out, Need{verb, Object{name}})
		}
	}
	if after.Resource != nil {
		cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{after.Resource}}, func(r, _ *cib.Resource) {
			switch {
			case r.Template != "":
				add(AgentConfigure, "template:"+r.Template, agents)
			case r.Bundle != nil:
				add(AgentConfigure, "container:"+r.Bundle.Engine, agents)
			case r.Type != "":
				name := r.Class + ":" + r.Type
				if r.Provider != "" {
					name = r.Class + ":" + r.Provider + ":" + r.Type
				}
				add(AgentConfigure, name, agents)
			}
		})
	}
	if after.Alert != nil {
		add(AgentConfigure, "alert:"+after.Alert.Path, agents)
	}
	references(after, func(name string) {
		if stored, ok := strings.CutPrefix(name, "store:"); !ok || !d.Sealed[stored] {
			add(SecretRefer, name, secrets)
		}
	})
	return out
}
