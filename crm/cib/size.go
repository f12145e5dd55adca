package cib

import (
	"cmp"
	"fmt"
	"regexp/syntax"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/rule"
)

// Limits of a configuration as a decision has it: with references, templates, defaults, clones, tags and sets written
// out. A few kilobytes can stand for gigabytes there, and every leader in turn would run out of memory on them.
const (
	// MaxRuleSize bounds the conditions of one rule, with those of the rules that it names.
	MaxRuleSize = 10_000
	// MaxInstances bounds the resources, each instance of a clone and replica of a bundle counted.
	MaxInstances = 50_000
	// MaxSettings bounds the values, operations and conditions that count for all instances and nodes together. A
	// text counts once more for every settingBytes.
	MaxSettings  = 2_000_000
	settingBytes = 64
	// MaxRelations bounds the pairs of resources, and of a resource and a condition, that constraints stand for.
	MaxRelations = 500_000
	// MaxSiblings bounds the squares of the sizes of all clones, groups and bundles, with which the time of a decision
	// grows. A member of a group costs as much as two instances of a clone, and a replica as much as five.
	MaxSiblings = 25_000_000
	// MaxPlacements bounds the instances times the nodes, remote and guest nodes included: each pair has a score.
	MaxPlacements = 25_000_000
	// MaxColocationSteps bounds the work of following colocations, and MaxColocationPaths the paths that a decision
	// follows from one of them.
	MaxColocationSteps = 200_000_000
	MaxColocationPaths = 1 << 16

	// MaxCloneInstances and MaxReplicas are the most that a decision makes of one clone and of one bundle.
	MaxCloneInstances = 2000
	MaxReplicas       = 1000
)

// CheckSize returns an error for a configuration that is past a limit; nil = it is within all. It stops counting at
// the limit, so it takes no longer for what is far beyond.
func CheckSize(doc *Document) *Problem {
	resolved, problem := resolve(doc)
	if problem != nil {
		return problem
	}
	m := meter{c: &resolved.Config}
	m.configuration()
	return m.problem
}

// meter counts the parts of a resolved configuration until it has a problem.
type meter struct {
	c       *Configuration
	problem *Problem

	instances, settings, relations, siblings, placements, steps int

	nodes  int              // of all kinds
	shapes map[string]shape // of groups, clones and bundles, by id

	what, id  string               // the object that is being counted
	pos       Pos                  // and its place
	defaults  int                  // the size of the defaults of resources
	opDefault int                  // and of those of operations
	templates map[string]*Resource // by id
	members   map[string]int       // how many resources a tag or template stands for
}

// shape says of how many parts a resource consists.
type shape struct {
	members   int // of the group that it is, or that each of its instances is
	instances int // of a clone or bundle
}

// add adds to one of the counts, and reports whether counting goes on.
func (m *meter) add(count *int, n, times, limit int, unit string) bool {
	if m.problem != nil {
		return false
	}
	if times > 0 && n > (limit-*count)/times {
		m.problem = &Problem{Severity: Error, Pos: m.pos, Where: m.what + " " + m.id, Hint: "docs/limits.md says how they are counted",
			Text: fmt.Sprintf("with references, templates, clones and sets written out there are more than %d %s", limit, unit)}
		return false
	}
	*count += n * times
	return true
}

func (m *meter) addSettings(n, times int) bool {
	return m.add(&m.settings, n, times, MaxSettings, "settings in the configuration")
}

func (m *meter) addRelations(n, times int) bool {
	return m.add(&m.relations, n, times, MaxRelations, "pairs in the constraints")
}

func (m *meter) configuration() {
	c := m.c
	m.what, m.id = "cluster", "properties and defaults"
	m.sets(c.Properties, 1)
	m.defaults, m.opDefault = m.sets(c.ResourceDefaults, 1), m.sets(c.OpDefaults, 1)
	for i := range c.Nodes {
		m.what, m.id, m.pos = "node", c.Nodes[i].Name, c.Nodes[i].Pos
		m.sets(c.Nodes[i].Attributes, 1)
		m.sets(c.Nodes[i].Utilization, 1)
	}
	m.templates, m.members, m.shapes = map[string]*Resource{}, map[string]int{}, map[string]shape{}
	for _, r := range c.Resources {
		if r != nil && r.Kind == Template {
			m.templates[r.ID] = r
		}
	}
	for i := range c.Tags {
		m.members[c.Tags[i].ID] = len(c.Tags[i].Refs)
	}
	m.nodes = len(c.Nodes)
	for _, r := range c.Resources {
		m.nodes += m.nodesOf(r, 0)
	}
	for _, r := range c.Resources {
		m.resource(r, 1, m.defaults, 0)
	}
	m.what, m.id, m.pos = "cluster", "resources and nodes", Pos{}
	m.add(&m.placements, m.instances, m.nodes, MaxPlacements, "pairs of an instance and a node")
	for i := range c.Constraints {
		m.constraint(&c.Constraints[i])
	}
	m.colocations()
}

// nodesOf counts the remote and guest nodes that a resource and its members make.
func (m *meter) nodesOf(r *Resource, depth int) (n int) {
	switch {
	case r == nil || depth > maxNesting:
		return 0
	case r.Kind == Bundle:
		return min(len(r.Members), 1) * replicas(r.Bundle)
	case r.Kind != Template && (makesNode(r) || makesNode(m.templates[r.Template])):
		return 1
	}
	for _, member := range r.Members {
		n += m.nodesOf(member, depth+1)
	}
	return n
}

func makesNode(r *Resource) bool {
	if r == nil {
		return false
	}
	_, guest := lookup(r.Meta, "remote-node")
	return guest || r.Provider == "pacemaker" && r.Type == "remote"
}

// sets counts sets that are there so many times, and returns the size of one copy.
func (m *meter) sets(list []AttributeSet, times int) (size int) {
	for i := range list {
		n := 1 + m.rules(list[i].Rules)
		for j := range list[i].Pairs {
			n += textSize(list[i].Pairs[j].Name, list[i].Pairs[j].Value)
		}
		size += n
		if !m.addSettings(n, times) {
			break
		}
	}
	return size
}

func textSize(name, value string) int { return 1 + (len(name)+len(value))/settingBytes }

func attrsSize(list []Attr) (size int) {
	for _, a := range list {
		size += textSize(a.Name, a.Value)
	}
	return size
}

// rules returns the size of rules. That of each is bounded, and so is the time to count them.
func (m *meter) rules(list []rule.Rule) (size int) {
	for i := 0; i < len(list) && m.problem == nil && size <= MaxSettings; i++ {
		n := 0
		m.rule(&list[i], &n)
		size += n
	}
	return size
}

func (m *meter) rule(r *rule.Rule, n *int) {
	for i := range r.Conditions {
		if !m.add(n, 1, 1, MaxRuleSize, "conditions in one rule") {
			return
		}
		if inner := r.Conditions[i].Rule; inner != nil {
			m.rule(inner, n)
		}
	}
}

// resource counts a resource that is there so many times, and that inherits settings of the given size.
func (m *meter) resource(r *Resource, times, inherited, depth int) {
	if r == nil || depth > maxNesting || m.problem != nil {
		return
	}
	m.what, m.id, m.pos = r.Kind.String(), r.ID, r.Pos
	m.add(&m.instances, 1, times, MaxInstances, "instances of resources")
	m.addSettings(inherited, times)
	inherited += m.own(r, times)
	if t := m.templates[r.Template]; t != nil {
		m.members[t.ID]++
		m.own(t, times)
	}
	square := func(n int) {
		m.add(&m.siblings, n*n, times, MaxSiblings, "pairs within clones, groups and bundles")
	}
	switch r.Kind {
	case Group:
		square(2 * len(r.Members))
		m.shapes[r.ID] = shape{members: len(r.Members)}
	case Clone:
		n := m.cloneInstances(r)
		square(n)
		m.shapes[r.ID] = shape{instances: n}
		times *= n
	case Bundle:
		const parts = 3 // the address, the container and the connection of a replica
		square(5 * replicas(r.Bundle))
		m.shapes[r.ID] = shape{instances: replicas(r.Bundle)}
		times *= replicas(r.Bundle)
		m.add(&m.instances, parts, times, MaxInstances, "instances of resources")
		if b := r.Bundle; b != nil {
			m.addSettings(parts*inherited+attrsSize(b.Attributes)+len(b.Ports)+len(b.Storage), times)
		}
	default:
	}
	for _, member := range r.Members {
		m.resource(member, times, inherited, depth+1)
		if r.Kind == Clone && member != nil && member.Kind == Group {
			m.clonedGroup(r, member)
		}
	}
}

// clonedGroup counts the instances of a group beyond one for each node. For every member, each of them is compared with
// the others, which takes as long as eight pairs of a clone of a primitive.
func (m *meter) clonedGroup(clone, group *Resource) {
	instances := m.shapes[clone.ID].instances
	m.shapes[clone.ID] = shape{members: len(group.Members), instances: instances}
	more := max(instances-m.nodes, 0)
	m.what, m.id, m.pos = clone.Kind.String(), clone.ID, clone.Pos
	m.add(&m.siblings, 8*more*more, len(group.Members), MaxSiblings, "pairs within clones, groups and bundles")
}

// own counts what is written in a resource, and returns the size of what its members inherit.
func (m *meter) own(r *Resource, times int) (size int) {
	size = textSize("", r.Description) - 1 + attrsSize(r.Extra)
	m.addSettings(size, times)
	size += m.sets(r.Params, times) + m.sets(r.Meta, times)
	m.sets(r.Utilization, times)
	m.addSettings(m.opDefault, times)
	for i := range r.Operations.List {
		op := &r.Operations.List[i]
		m.sets(op.Params, times)
		m.sets(op.Meta, times)
		// An action has the parameters of its resource, and each operation is looked for among the others.
		if !m.addSettings(1+attrsSize(op.Extra)+m.opDefault+i/8+min(i, 1)*size/8, times) {
			break
		}
	}
	return size
}

// cloneInstances is the most instances that a clone can have, whichever of its rules pass.
func (m *meter) cloneInstances(r *Resource) int {
	most := 0
	look := func(text string) {
		n, err := ParseScore(text)
		if err != nil {
			n = MaxCloneInstances // a decision reads more forms than are right
		}
		most = max(most, int(n))
	}
	if text, ok := attrValue(r.Extra, "clone-max"); ok {
		look(text)
	}
	for _, list := range [][]AttributeSet{r.Meta, m.c.ResourceDefaults} {
		for i := 0; i < len(list) && m.problem == nil; i++ {
			for _, p := range list[i].Pairs {
				if p.Name == "clone-max" || p.Name == "clone_max" {
					look(p.Value)
				}
			}
		}
	}
	if _, always := lookup(r.Meta, "clone-max"); !always {
		most = max(most, m.nodes)
	}
	return min(max(most, 1), MaxCloneInstances)
}

func replicas(b *BundleSpec) int {
	most := 1
	if b == nil {
		return most
	}
	for _, a := range b.Attributes {
		if a.Name == "replicas" || a.Name == "promoted-max" || a.Name == "masters" {
			n, err := strconv.Atoi(a.Value)
			if err != nil {
				n = MaxReplicas
			}
			most = max(most, n)
		}
	}
	return min(most, MaxReplicas)
}

func (m *meter) constraint(k *Constraint) {
	if m.problem != nil {
		return
	}
	m.what, m.id, m.pos = k.Kind.String(), k.ID, k.Pos
	count := func(id string) int { return max(m.members[id], 1) }
	each := 1 + m.rules(k.Rules) + m.rules(k.Lifetime)
	switch {
	case k.Pattern != "":
		m.addRelations(each+patternSize(k.Pattern), max(len(m.c.Resources), 1))
	case len(k.Sets) == 0:
		m.addRelations(each*count(cmp.Or(k.Resource, k.First)), count(cmp.Or(k.With, k.Then)))
	}
	previous := 0
	for i := 0; i < len(k.Sets) && m.problem == nil; i++ {
		s := &k.Sets[i]
		n := 0
		for _, id := range s.Refs {
			n += count(id)
		}
		m.addRelations(n, each)
		if k.Kind == Colocation || k.Kind == Order {
			m.addRelations(n, previous)
		}
		// Each keeps away from each other one, or waits for it.
		if keepsApart(k, s) || strings.EqualFold(cmp.Or(s.Kind, k.OrderKind), "Serialize") {
			m.addRelations(n, n/2)
		}
		previous = n
	}
}

// patternSize is the cost of matching a pattern against one name, with its repetitions written out.
func patternSize(pattern string) int {
	const instructionsPerPair = 16
	size := len(pattern) / settingBytes
	if !strings.Contains(pattern, "{") {
		return size
	}
	re, err := syntax.Parse(strings.TrimPrefix(pattern, "!"), syntax.POSIX)
	if err != nil {
		return size // no decision uses it
	}
	program, err := syntax.Compile(re.Simplify())
	if err != nil {
		return size
	}
	return size + len(program.Inst)/instructionsPerPair
}
