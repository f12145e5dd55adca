package compat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/values"
)

// constraints shows the locations of r, and its colocations with the locations of the others.
func (o *resourceOptions) constraints(v *model.Cluster, r *model.Resource) {
	if o.xml != nil {
		o.xml.Open("constraints")
		defer o.xml.Close("constraints")
	}
	o.locations(v, r, 0)
	for _, dependent := range []bool{false, true} {
		o.colocated(v, r, dependent, 0, map[*model.Resource]bool{r: true})
	}
}

// colocated lists the resources that r is placed with (dependent), or that are placed with r.
func (o *resourceOptions) colocated(v *model.Cluster, r *model.Resource, dependent bool, depth int, seen map[*model.Resource]bool) {
	title, roleWord := "Resources colocated with "+r.ID+":", "needs"
	if dependent {
		title, roleWord = "Resources "+r.ID+" is colocated with:", "with"
	}
	for _, k := range v.Colocations {
		from, to := k.Dependent, k.Primary
		if !dependent {
			from, to = to, from
		}
		if from != r || to == nil || !k.Explicit {
			continue
		}
		if title != "" {
			o.item(depth, title)
			title = ""
		}
		o.colocationXML(k)
		if seen[to] {
			o.item(depth+1, fmt.Sprintf("%s (id=%s - loop)", to.ID, k.ID))
			continue
		}
		role := ""
		if k.PrimaryRole > model.RoleStarted {
			role = fmt.Sprintf(" %s role=%s,", roleWord, k.PrimaryRole)
		}
		o.item(depth+1, fmt.Sprintf("%s (score=%s,%s id=%s)", to.ID, cib.Score(k.Score), role, k.ID))
		o.locations(v, to, depth+2)
		if o.recursive {
			seen[to] = true
			o.colocated(v, to, dependent, depth+2, seen)
		}
	}
}

func (o *resourceOptions) colocationXML(k *model.Colocation) {
	if o.xml == nil {
		return
	}
	a := []string{"id", k.ID, "rsc", k.Dependent.ID, "with-rsc", k.Primary.ID, "score", cib.Score(k.Score).String()}
	if k.Attribute != "" && k.Attribute != "#uname" {
		a = append(a, "node-attribute", k.Attribute)
	}
	if k.DependentRole != model.RoleUnknown {
		a = append(a, "rsc-role", k.DependentRole.String())
	}
	if k.PrimaryRole != model.RoleUnknown {
		a = append(a, "with-rsc-role", k.PrimaryRole.String())
	}
	o.xml.Empty("rsc_colocation", a...)
}

func (o *resourceOptions) item(depth int, text string) {
	if depth > 0 {
		text = strings.Repeat("  ", depth) + "* " + text
	}
	o.printf("%s\n", text)
}

func (o *resourceOptions) locations(v *model.Cluster, r *model.Resource, depth int) {
	var list []string
	for _, l := range v.Locations {
		if l.Resource != r || l.Health {
			continue
		}
		for _, n := range l.Nodes {
			score := cib.Score(n.Score).String()
			list = append(list, fmt.Sprintf("Node %s (score=%s, id=%s, rsc=%s)", n.Node.Name, score, l.ID, r.ID))
			if o.xml != nil {
				o.xml.Empty("rsc_location", "node", n.Node.Name, "rsc", r.ID, "id", l.ID, "score", score)
			}
		}
	}
	if len(list) == 0 {
		return
	}
	slices.Sort(list)
	o.item(depth, "Locations:")
	for _, text := range list {
		o.item(depth+1, text)
	}
}

// why says of each resource whether it runs, and what in the configuration keeps it from it.
func (o *resourceOptions) why(v *model.Cluster, r *model.Resource) {
	list := v.Resources
	var node *model.Node
	if o.node != "" {
		node = v.NodeByName(o.node)
	}
	switch {
	case r != nil:
		list = []*model.Resource{r}
	case node != nil:
		list = node.Running
	}
	if o.xml != nil && r == nil {
		o.xml.Open("reason")
		o.xml.Open("resources")
		defer o.xml.Close("reason")
		defer o.xml.Close("resources")
	}
	for _, x := range list {
		running := false
		eachPrimitive(x, func(p *model.Resource) {
			running = running || len(p.Active) > 0 && (node == nil || slices.Contains(p.Active, node))
		})
		word, place := "not running", ""
		if running {
			word = "running"
		}
		if node != nil {
			place = " on host " + node.Name
		}
		o.printf("Resource %s is %s%s\n", x.ID, word, place)
		check := []string{"id", x.Top(false).ID}
		for _, h := range hindrances(v, x, node) {
			o.printf("%s\n", h.text)
			check = append(check, h.attribute, h.value)
		}
		if o.xml == nil {
			continue
		}
		element, a := "reason", []string{"running", strconv.FormatBool(running)}
		switch {
		case r == nil && node != nil:
			element, a = "resource", append([]string{"id", x.ID}, append(a, "host", node.Name)...)
		case r == nil:
			element, a = "resource", append([]string{"id", x.ID}, a...)
		case node != nil && running:
			a = []string{"running_on", node.Name}
		case node != nil:
			a = nil
		}
		o.xml.Open(element, a...)
		o.xml.Empty("check", check...)
		o.xml.Close(element)
	}
}

// hindrance is a setting that keeps a resource from its full role, as a sentence and as an attribute of the XML output.
type hindrance struct{ text, attribute, value string }

// hindrances returns what keeps a resource from its full role on a node, or with nil on any.
func hindrances(v *model.Cluster, x *model.Resource, node *model.Node) (list []hindrance) {
	add := func(attribute, value, format string, a ...any) {
		list = append(list, hindrance{fmt.Sprintf(format, a...), attribute, value})
	}
	switch role, top := cib.RoleOf(x.TargetRole), x.Top(false); {
	case role == model.RoleStopped:
		add("remain_stopped", "true", "Configuration specifies '%s' should remain stopped", x.ID)
	case role == model.RoleUnpromoted && top.Clone != nil && top.Clone.Promotable:
		add("promotable", "false", "Configuration specifies '%s' should not be promoted", x.ID)
	}
	if x.LockNode != nil {
		add("locked-to", x.LockNode.Name, "Resource '%s' is locked to node %s due to shutdown", x.ID, x.LockNode.Name)
	}
	if managed, set := values.Bool(x.Meta["is-managed"]); x.Maintenance || set && !managed { // not what is blocked by a failure
		add("unmanaged", "true", "Configuration prevents cluster from stopping or starting unmanaged '%s'", x.ID)
	}
	nodes := v.Nodes
	if node != nil {
		nodes = []*model.Node{node}
	}
	if !x.AllowUnhealthy && len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n *model.Node) bool { return n.Health > -model.Infinity }) {
		add("unhealthy", "true", "'%s' cannot run on unhealthy nodes due to node-health-strategy='%s'", x.ID, cmp.Or(v.Options.HealthStrategy, "none"))
	}
	return list
}
