// Package agentstate knows what agents of replicated services record in the configuration: which node has current data.
// A file, a revision or a backup from before a failover has the opposite of the truth there, and to apply that can get
// stale data promoted. The package is pure.
package agentstate

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// records has, by the type of an agent, the names that it writes, as patterns in which ID stands for the resource.
var records = map[string]struct{ attribute, property string }{
	"pgsql":            {attribute: "ID-data-status"},
	"pgsqlms":          {attribute: "master-ID"},
	"db2":              {attribute: "db2hadr_*_fal"},
	"rabbitmq-cluster": {attribute: "rmq-node-attr-last-known-ID"},
	"mysql":            {property: "*_REPL_INFO"},
	"mariadb":          {property: "*_REPL_INFO"},
	"redis":            {property: "*_REPL_INFO"},
}

// drbdPrefix begins the id of the constraint by which DRBD's handler keeps an outdated node from being promoted.
const drbdPrefix = "drbd-fence-by-handler-"

// Difference is something that an agent has recorded, and that another configuration has otherwise.
type Difference struct {
	// Resource is the one whose agent writes it.
	Resource string
	// name is that of an attribute of node, of a property if node is empty, or the id of a constraint.
	name, node string
	constraint bool
}

// String names what differs.
func (d Difference) String() string {
	switch {
	case d.constraint:
		return "the constraint " + d.name
	case d.node != "":
		return fmt.Sprintf("the attribute %s of %s", d.name, d.node)
	}
	return "the property " + d.name
}

// Differences compares what agents have recorded for the resources that both configurations have. That of a new resource
// comes with it, as in an import, and that of a removed one may go with it.
func Differences(now, other *cib.Configuration) (list []Difference) {
	present, wanted := agentTypes(now), agentTypes(other)
	add := func(d Difference) {
		if !slices.ContainsFunc(list, func(x Difference) bool { return x.name == d.name && x.node == d.node }) {
			list = append(list, d)
		}
	}
	var owners []string
	for id, agent := range present {
		if _, writes := records[agent]; writes && wanted[id] == agent {
			owners = append(owners, id)
		}
	}
	slices.Sort(owners)
	for _, id := range owners {
		record := records[present[id]]
		for _, name := range differing(now.Properties, other.Properties, record.property) {
			add(Difference{Resource: id, name: name})
		}
		pattern := strings.ReplaceAll(record.attribute, "ID", id)
		for i := range now.Nodes {
			n := &now.Nodes[i]
			if same := other.Node(n.Name); same != nil {
				for _, name := range differing(n.Attributes, same.Attributes, pattern) {
					add(Difference{Resource: id, name: name, node: n.Name})
				}
			}
		}
	}
	for _, c := range []*cib.Configuration{now, other} {
		for i := range c.Constraints {
			k := &c.Constraints[i]
			if !strings.HasPrefix(k.ID, drbdPrefix) {
				continue
			}
			_, was := present[k.Resource]
			_, stays := wanted[k.Resource]
			a, had := cib.FindObject(now, cib.KindConstraint, k.ID)
			b, has := cib.FindObject(other, cib.KindConstraint, k.ID)
			if was && stays && (had != has || !a.Equal(&b)) {
				add(Difference{Resource: k.Resource, name: k.ID, constraint: true})
			}
		}
	}
	return list
}

// agentTypes has an entry for each resource. It is empty for groups and clones.
func agentTypes(c *cib.Configuration) map[string]string {
	types, templates := map[string]string{}, map[string]string{}
	cib.EachResource(c, func(r, _ *cib.Resource) {
		types[r.ID] = r.Type
		if r.Template != "" {
			templates[r.ID] = r.Template
		}
	})
	for id, template := range templates {
		types[id] = types[template]
	}
	return types
}

func values(sets []cib.AttributeSet) map[string]string {
	all := map[string]string{}
	for _, set := range slices.Backward(sets) {
		for _, p := range set.Pairs {
			all[p.Name] = p.Value
		}
	}
	return all
}

// differing lists the names that match a pattern, and have another value or none in one of two lists.
func differing(a, b []cib.AttributeSet, pattern string) []string {
	if pattern == "" {
		return nil
	}
	inA, inB := values(a), values(b)
	both := maps.Clone(inA)
	maps.Copy(both, inB)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(name string) bool {
		matches, _ := path.Match(pattern, name) // an id has no special characters
		return !matches || inA[name] == inB[name]
	})
}

// Keep returns the wanted document with the agents' records as they are now, and a warning for each that it has put back.
func Keep(now, wanted *cib.Document) (*cib.Document, []string) {
	list := Differences(&now.Config, &wanted.Config)
	if len(list) == 0 {
		return wanted, nil
	}
	out := *wanted
	out.Config = wanted.Config.Clone()
	c := &out.Config
	var warnings []string
	for _, d := range list {
		command := "crm configure"
		switch {
		case d.constraint:
			restoreConstraint(c, &now.Config, d.name)
		case d.node != "":
			restoreValue(&c.Node(d.node).Attributes, now.Config.Node(d.node).Attributes, d.name)
			command = "crm node attribute"
		default:
			restoreValue(&c.Properties, now.Config.Properties, d.name)
		}
		warnings = append(warnings, fmt.Sprintf("%s is left as it is, since it records which data of %s are current; %q can change it",
			d, d.Resource, command))
	}
	return &out, warnings
}

func restoreConstraint(c, now *cib.Configuration, id string) {
	named := func(k cib.Constraint) bool { return k.ID == id }
	c.Constraints = slices.DeleteFunc(c.Constraints, named)
	if at := slices.IndexFunc(now.Constraints, named); at >= 0 {
		c.Constraints = slices.Insert(c.Constraints, min(at, len(c.Constraints)), now.Constraints[at].Clone())
	}
}

// restoreValue gives a name the value that it has now, in the set in which the agent looks for it.
func restoreValue(sets *[]cib.AttributeSet, now []cib.AttributeSet, name string) {
	named := func(p cib.NVPair) bool { return p.Name == name }
	for i := len(*sets) - 1; i >= 0; i-- {
		set := &(*sets)[i]
		if !slices.ContainsFunc(set.Pairs, named) {
			continue
		}
		if set.Pairs = slices.DeleteFunc(set.Pairs, named); len(set.Pairs) == 0 {
			*sets = slices.Delete(*sets, i, i+1)
		}
	}
	for i, set := range now {
		at := slices.IndexFunc(set.Pairs, named)
		if at < 0 {
			continue
		}
		into := slices.IndexFunc(*sets, func(s cib.AttributeSet) bool { return s.ID == set.ID })
		if into < 0 {
			into = min(i, len(*sets))
			empty := set.Clone()
			empty.Pairs = nil
			*sets = slices.Insert(*sets, into, empty)
		}
		pairs := &(*sets)[into].Pairs
		*pairs = slices.Insert(*pairs, min(at, len(*pairs)), set.Pairs[at])
	}
}
