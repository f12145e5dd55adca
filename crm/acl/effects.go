package acl

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule"
)

// effects collects the rights that a change needs for what it does to the effective configuration. It compares two
// documents and takes no word of the changes: a reference, a template, a tag or a second set can alter what no change names.
type effects struct {
	before, after *effective
	sealed        map[string]bool // see Difference
	private       cib.Private
	bundles       bool // what bundles give their containers counts

	open  map[string][]Object // see openSecrets; nil until it is needed
	needs []explained
}

// explained is a need with its cause, for the refusal.
type explained struct {
	Need
	why string
}

func (x *effects) need(verb Verb, object Object, why string) {
	x.needs = append(x.needs, explained{Need{verb, object}, why})
}

// effectVerbs are all that effects ask for.
var effectVerbs = []Verb{ConfigWrite, ResourceStart, ResourceStop, ResourceMove, ResourceManage, NodeStandby, NodeMaintenance,
	ClusterMaintenance, FenceRequest, MemberStop, SecretRefer, AgentConfigure}

func allowed(grants []Grant, n Need) bool {
	return slices.ContainsFunc(grants, func(g Grant) bool { return g.covers(n.Verb, n.Object) })
}

// judgeEffects returns a *DeniedError unless the grants cover all effects of going from d.Before to after.
func (p *Policy) judgeEffects(id Identity, grants []Grant, d *Difference, after *cib.Document) error {
	if p.Literal {
		return nil
	}
	if !slices.ContainsFunc(effectVerbs, func(v Verb) bool { return !allowed(grants, Need{Verb: v}) }) {
		return nil // no effect needs more than he has
	}
	if problem := cmp.Or(cib.CheckSize(after), cib.CheckSize(d.Before)); problem != nil {
		return &DeniedError{Identity: id, Verb: ConfigWrite, Detail: problem.String()}
	}
	x := effects{before: newEffective(d.Before), after: newEffective(after), sealed: d.Sealed, private: p.Private, bundles: !p.LiteralBundles}
	x.objects(p.written)
	x.resources()
	x.constraints()
	for _, n := range x.needs {
		if !allowed(grants, n.Need) {
			return &DeniedError{Identity: id, Verb: n.Verb, Object: n.Object, Detail: n.why}
		}
	}
	return nil
}

// objects goes through the objects that differ once references are resolved.
func (x *effects) objects(written valuesFunc) {
	d := Difference{Before: x.before.doc, After: x.after.doc, Sealed: x.sealed}
	for _, c := range cib.Diff(d.Before, d.After) {
		c.Place = cib.PlaceKeep // which of two objects has moved is for the changes to say
		before, _ := cib.FindObject(&d.Before.Config, c.Kind, c.ID)
		after, _ := cib.FindObject(&d.After.Config, c.Kind, c.ID)
		for _, n := range d.needs(&c, written) {
			x.need(n.Verb, n.Object, "the change alters "+c.Kind+" "+c.ID)
		}
		switch c.Kind {
		case cib.KindNode:
			x.node(c.ID, cmp.Or(before.Node, &cib.Node{}), cmp.Or(after.Node, &cib.Node{}))
		case cib.KindResourceDefaults, cib.KindOpDefaults:
			x.defaults(c.Kind, before.Set, after.Set)
		}
	}
}

// NodeOrders are the attributes of nodes that are orders to the cluster, with the right to give each.
var NodeOrders = map[string]Verb{"standby": NodeStandby, "maintenance": NodeMaintenance, "terminate": FenceRequest, "shutdown": MemberStop}

func (x *effects) node(name string, before, after *cib.Node) {
	object := Object{"node:" + name}
	for _, attribute := range (settings{}).sets(after.Attributes).changedFrom(settings{}.sets(before.Attributes)) {
		x.need(cmp.Or(NodeOrders[attribute], ConfigWrite), object, "the change alters its attribute "+attribute)
	}
}

func (x *effects) defaults(kind string, before, after *cib.AttributeSet) {
	of := func(set *cib.AttributeSet) settings {
		if set == nil {
			return nil
		}
		return settings{}.sets([]cib.AttributeSet{*set})
	}
	is := of(after)
	for _, name := range is.changedFrom(of(before)) {
		const owner = "the defaults"
		switch {
		case kind == cib.KindOpDefaults:
			x.operationNeeds(owner, "", name, possible(is[name]))
		case name == targetRole:
			x.need(ResourceStart, nil, "a default counts for all resources")
			x.need(ResourceStop, nil, "a default counts for all resources")
		case name == isManaged || name == inhand:
			x.need(ResourceManage, nil, "a default counts for all resources")
		default:
			x.metaNeeds(owner, name, possible(is[name]))
		}
	}
}

func (x *effects) resources() {
	for _, id := range x.after.order {
		if !x.untouched(id) {
			x.resource(id)
		}
	}
	for _, id := range x.before.order {
		if x.after.resources[id] == nil {
			x.need(ConfigWrite, x.before.within(id), "the change removes it")
			x.servesOthers(x.before.own(id))
		}
	}
}

// untouched reports whether the top-level object of a resource and its template are what they were.
func (x *effects) untouched(id string) bool {
	was, is := x.before.lineage(id), x.after.lineage(id)
	if len(was) != len(is) {
		return false
	}
	same := func(a, b *cib.Resource) bool { return (&cib.Object{Resource: a}).Equal(&cib.Object{Resource: b}) }
	if was[len(was)-1] == is[len(is)-1] && is[0].Template == "" {
		return true
	}
	return slices.EqualFunc(was, is, func(a, b *cib.Resource) bool { return same(x.before.own(a.ID), x.after.own(b.ID)) })
}

// resource compares what a resource and its template say. What it inherits is judged where it is written: a right on a
// group or clone is one on what is in it.
func (x *effects) resource(id string) {
	was, is := x.before.own(id), x.after.own(id)
	existed, object := was.ID != "", x.after.within(id)
	meta := metaOf(is)
	rewritten := !sameButMeta(was, is)
	for _, name := range meta.changedFrom(metaOf(was)) {
		switch {
		case !existed: // who may make a resource says in which state
		case name == targetRole:
			x.targetRole(id)
		case name == isManaged || name == inhand:
			x.need(ResourceManage, object, "the change alters its "+name)
		default:
			rewritten = true
		}
		x.metaNeeds(id, name, possible(meta[name]))
	}
	if old := x.before.within(id); existed && !slices.Equal(old, object) {
		x.need(ConfigWrite, old, "the change moves it into or out of another resource")
		rewritten = true
	}
	if rewritten {
		x.need(ConfigWrite, object, "the change alters it")
		x.servesOthers(was)
		x.servesOthers(is)
	}
	for _, name := range (settings{}).sets(is.Params).changedFrom(settings{}.sets(was.Params)) {
		x.parameterNeeds(id, name)
	}
	if x.ranked() && len(settings{}.sets(is.Utilization).changedFrom(settings{}.sets(was.Utilization))) > 0 {
		x.need(ConfigWrite, nil, "the utilization of "+id+" takes the place of other resources")
	}
	if !slices.EqualFunc(was.Unknown, is.Unknown, func(a, b cib.Unknown) bool { return a.XML == b.XML }) {
		x.need(ConfigWrite, nil, "an unknown element of "+id+" can mean anything once it is read from XML")
	}
	x.operations(was, is)
	x.bundle(was, is)
	x.secrets(id)
}

// sameButMeta reports whether two values of a resource differ in meta-attributes at most.
func sameButMeta(was, is *cib.Resource) bool {
	a, b := *was, *is
	a.Meta, a.Layout, b.Meta, b.Layout = nil, "", nil, ""
	return (&cib.Object{Resource: &a}).Equal(&cib.Object{Resource: &b})
}

// targetRole asks for the right to stop if the resource can be wanted less than before, and for that to start otherwise.
func (x *effects) targetRole(id string) {
	span := func(e *effective) (least, most int) {
		least = 2
		for _, value := range possible(e.inherited(id)[targetRole]) {
			rank := 2
			if oneOf(value, "Stopped") {
				rank = 0
			} else if oneOf(value, "Unpromoted", "Slave") {
				rank = 1
			}
			least, most = min(least, rank), max(most, rank)
		}
		return least, most
	}
	wasLeast, wasMost := span(x.before)
	least, most := span(x.after)
	const why = "the change alters its target-role"
	if least < wasMost || most == 0 {
		x.need(ResourceStop, x.after.within(id), why)
	}
	if most > wasLeast || least >= wasMost && most > 0 {
		x.need(ResourceStart, x.after.within(id), why)
	}
}

// servesOthers asks for what it takes to write a resource on which others rely although no constraint says so.
func (x *effects) servesOthers(r *cib.Resource) {
	switch {
	case strings.EqualFold(r.Class, "stonith"):
		x.need(FenceRequest, nil, r.ID+" is a fence device")
	case strings.EqualFold(r.Class, "ocf") && r.Provider == "pacemaker" && r.Type == "remote", len(metaOf(r)["remote-node"]) > 0:
		x.need(ConfigWrite, nil, r.ID+" is a node for other resources")
	}
}

// operations compares each operation with the one in its place among those of its name and interval, since the first counts.
func (x *effects) operations(was, is *cib.Resource) {
	old := map[[2]string][]*cib.Operation{}
	for i := range was.Operations.List {
		op := &was.Operations.List[i]
		key := [2]string{op.Name, op.Interval}
		old[key] = append(old[key], op)
	}
	for i := range is.Operations.List {
		op, before := &is.Operations.List[i], &cib.Operation{}
		if key := [2]string{op.Name, op.Interval}; len(old[key]) > 0 {
			before, old[key] = old[key][0], old[key][1:]
		}
		options := optionsOf(op)
		for _, name := range options.changedFrom(optionsOf(before)) {
			x.operationNeeds(is.ID, cmp.Or(op.Name, "?"), name, possible(options[name]))
		}
		for _, name := range (settings{}).sets(op.Params).changedFrom(settings{}.sets(before.Params)) {
			x.parameterNeeds(is.ID, name)
		}
	}
	if stopIsHarmless(was) && !stopIsHarmless(is) {
		x.need(FenceRequest, nil, "a failed stop of "+is.ID+" would have its node fenced")
	}
}

// delivery is a value that an agent gets under a name.
type delivery struct {
	agent, name, value string
	pair               string // the id of the pair; "" for a reference, which means the same wherever it stands
}

// deliveries lists what the agent of a resource is given, by the resource, its template and what it is part of.
func (x *effects) deliveries(e *effective, id string) (list []delivery) {
	r := e.own(id)
	agent := r.Class + ":" + r.Provider + ":" + r.Type
	if x.bundles {
		if parent := e.parents[id]; parent != nil {
			agent += containerOf(parent.Bundle)
		}
		for _, t := range bundleTexts(r.Bundle) {
			list = append(list, delivery{agent: containerOf(r.Bundle), name: t.name, value: t.value})
		}
	}
	add := func(prefix string, s settings) {
		for _, name := range slices.Sorted(maps.Keys(s)) {
			for _, c := range s[name] {
				if cib.IsReference(c.value) {
					c.pair = ""
				}
				list = append(list, delivery{agent, prefix + name, c.value, c.pair})
			}
		}
	}
	for _, up := range e.lineage(id) {
		up = e.own(up.ID)
		add("", settings{}.sets(up.Params))
		add("CRM_meta_", metaOf(up))
	}
	for i := range r.Operations.List {
		add("", settings{}.sets(r.Operations.List[i].Params))
		add("CRM_meta_", optionsOf(&r.Operations.List[i]))
	}
	return list
}

// secrets asks for the right to each secret that an agent gets and did not get under that name. A secret that is meant
// for the parameter password is not for the one that names a file.
func (x *effects) secrets(id string) {
	had := map[delivery]bool{}
	for _, d := range x.deliveries(x.before, id) {
		had[d] = true
	}
	for _, d := range x.deliveries(x.after, id) {
		if had[d] {
			continue
		}
		name, refers := strings.CutPrefix(d.value, cib.ReferencePrefix)
		if stored, ok := strings.CutPrefix(name, "store:"); refers && (!ok || !x.sealed[stored]) {
			x.need(SecretRefer, Object{name}, "the agent of "+id+" would get it as "+d.name)
		}
		for _, holder := range x.openSecrets()[d.pair] {
			x.need(ConfigWrite, holder, "the agent of "+id+" would get its password as "+d.name)
		}
	}
}

// openSecrets returns the objects that have a password in the open, as their own or borrowed, by the id of its pair.
// Ids are compared and never values: a refusal must not confirm a guess.
func (x *effects) openSecrets() map[string][]Object {
	if x.open != nil {
		return x.open
	}
	x.open = map[string][]Object{}
	c := &x.before.doc.Config
	secrets := cib.NewSecrets(c, x.private)
	cib.Objects(c, func(kind, id string, o cib.Object) {
		for _, s := range secrets.In(&o) {
			holder := Object{kind + ":" + id}
			if kind == cib.KindResource {
				holder = x.before.within(s.Owner)
			}
			if s.Pair() != "" {
				x.open[s.Pair()] = append(x.open[s.Pair()], holder)
			}
		}
	})
	return x.open
}

func (x *effects) constraints() {
	old := map[string]*cib.Constraint{}
	for i := range x.before.doc.Config.Constraints {
		k := &x.before.doc.Config.Constraints[i]
		old[k.ID] = k
	}
	for i := range x.after.doc.Config.Constraints {
		k := &x.after.doc.Config.Constraints[i]
		x.constraint(old[k.ID], k)
		delete(old, k.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(old)) {
		x.constraint(old[id], nil)
	}
}

// constraint asks for the rights to the resources that a constraint is about, if it or what its names stand for differs.
func (x *effects) constraint(before, after *cib.Constraint) {
	was, is := x.before.named(before), x.after.named(after)
	same := (&cib.Object{Constraint: before}).Equal(&cib.Object{Constraint: after})
	if same && slices.Equal(was, is) {
		return
	}
	k := cmp.Or(after, before)
	concerned := slices.Concat(was, is)
	if same && (k.Kind == cib.Location || k.Kind == cib.Ticket) { // these say nothing of one resource against another
		concerned = difference(was, is)
	}
	verb := ConfigWrite
	if (before == nil || before.IsMove()) && (after == nil || plainMove(after)) {
		verb = ResourceMove
	}
	for _, id := range concerned {
		e := x.after
		if e.resources[id] == nil {
			e = x.before
		}
		x.need(verb, e.within(id), "the constraint "+k.ID+" is about it")
	}
	if before != nil && before.Pattern != "" || k.Pattern != "" {
		x.need(ConfigWrite, nil, "the pattern of "+k.ID+" may mean any resource")
	}
	if after != nil && oneOf(after.LossPolicy, "fence") {
		x.need(FenceRequest, nil, "loss-policy=fence of "+k.ID+" has nodes fenced")
	}
	if after != nil && !slices.Equal(cmp.Or(before, &cib.Constraint{}).Extra, after.Extra) {
		x.need(ConfigWrite, nil, "an unknown attribute of "+k.ID+" can mean anything once it is read from XML")
	}
}

// difference lists the ids that are in one of the lists only.
func difference(a, b []string) (out []string) {
	in := map[string]int{}
	for i, list := range [][]string{a, b} {
		for _, id := range list {
			in[id] |= 1 << i
		}
	}
	return slices.DeleteFunc(slices.Concat(a, b), func(id string) bool { return in[id] == 3 })
}

// plainMove reports whether a constraint is a move or ban that says no more than a node, a role and a time. A rule on
// attributes or parameters would tell their values by where the resource goes.
func plainMove(k *cib.Constraint) bool {
	var plain func(r rule.Rule) bool
	plain = func(r rule.Rule) bool {
		return r.ScoreAttribute == "" && !slices.ContainsFunc(r.Conditions, func(c rule.Condition) bool {
			if c.Rule != nil {
				return !plain(*c.Rule)
			}
			return c.Attribute != nil && (c.Attribute.Attribute != "#uname" || !oneOf(c.Attribute.ValueSource, "", "literal"))
		})
	}
	return k.IsMove() && k.Discovery == "" && !slices.ContainsFunc(slices.Concat(k.Rules, k.Lifetime), func(r rule.Rule) bool { return !plain(r) })
}
