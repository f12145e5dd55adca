package compat

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/values"
	"github.com/quorate/quorate/crm/status"
)

// show answers the queries.
func (o *resourceOptions) show(c *cluster, v *model.Cluster, r *model.Resource) error {
	switch o.what {
	case "", "list":
		o.listAll(v)
	case "list-raw":
		var names []string
		for _, x := range v.Resources {
			eachPrimitive(x, func(p *model.Resource) { names = append(names, p.ID) })
		}
		o.list("resource names", "resource", names)
	case "operations", "all-operations":
		o.operations(c, v, r)
	case "query", "query-raw":
		return o.query(c, v, r)
	case "get":
		return o.get(c, v, r)
	case "locate":
		o.locate(v, r)
	case "constraints":
		o.constraints(v, o.top(r))
	case "why":
		o.why(v, r)
	}
	return nil
}

func (o *resourceOptions) listAll(v *model.Cluster) {
	s := status.Options{Pending: true, NoNodes: true, NoPlaces: true, OldWords: o.f.release().oldWords}
	if o.xml != nil {
		s.Depth = o.xml.Depth()
		o.xml.Raw(status.XML(v, s))
		return
	}
	o.printf("%s", status.Text(v, s))
}

// eachPrimitive calls f for the primitives in r.
func eachPrimitive(r *model.Resource, f func(*model.Resource)) {
	if r.Kind == cib.Primitive {
		f(r)
	}
	for _, child := range r.Children {
		eachPrimitive(child, f)
	}
}

// isPart reports whether x is r or in it; an anonymous instance is meant by its configured name too.
func isPart(x, r *model.Resource) bool {
	for p := x; p != nil; p = p.Parent {
		if p == r || r.Instance < 0 && p.ConfigID == r.ConfigID || p.ConfigID == r.ID {
			return true
		}
	}
	return false
}

func (o *resourceOptions) operations(c *cluster, v *model.Cluster, r *model.Resource) {
	if o.xml != nil {
		o.xml.Open("operations")
		defer o.xml.Close("operations")
	}
	for i := range v.Doc.Status.Nodes {
		st := &v.Doc.Status.Nodes[i]
		n := v.NodeByName(st.Name)
		if o.node != "" && st.Name != o.node || n == nil || !n.Online && !v.Options.FencingEnabled {
			continue
		}
		for j := range st.History {
			h := &st.History[j]
			x := historyResource(v, h.ID, n)
			if r != nil && (x == nil || !isPart(x, r) && x.ConfigID != o.id) {
				continue
			}
			ops := slices.Clone(h.Operations)
			slices.SortStableFunc(ops, func(a, b cib.HistoryOp) int { return cmp.Compare(callOrder(&a), callOrder(&b)) })
			if o.what == "operations" {
				ops = sinceStart(ops)
			}
			for k := range ops {
				o.operationLine(v, x, st.Name, h.ID, &ops[k])
			}
		}
	}
}

// callOrder sorts a history. An operation that is under way has no number yet, and is the newest.
func callOrder(e *cib.HistoryOp) int64 {
	if e.CallID < 0 && e.Status == int(agents.StatusPending) {
		return math.MaxInt64
	}
	return e.CallID
}

// sinceStart returns of the operations of a resource those from its last start on, or none if it has stopped since.
// Where no start is recorded, one that shows the resource as active stands for it.
func sinceStart(ops []cib.HistoryOp) []cib.HistoryOp {
	start, stop, active := -1, -1, -1
	for i := range ops {
		switch e := &ops[i]; {
		case e.Operation == "stop" && e.RC == 0:
			stop = i
		case e.Operation == "start" || e.Operation == "migrate_from":
			start = i
		case e.Operation == "promote" || e.Operation == "demote", e.Operation == "monitor" && active <= stop && (e.RC == 0 || e.RC == 8):
			active = i
		}
	}
	if start < 0 {
		start = active
	}
	if start < stop { // what is under way is listed all the same
		return slices.DeleteFunc(ops, func(e cib.HistoryOp) bool { return e.Status != int(agents.StatusPending) })
	}
	return ops[max(start, 0):]
}

// historyResource is the resource that a name in the history of a node means, of instances the one that is there.
func historyResource(v *model.Cluster, id string, n *model.Node) *model.Resource {
	var found *model.Resource
	for _, x := range v.All {
		if x.Kind != cib.Primitive || x.ID != id && x.ConfigID != id && x.HistoryID != id {
			continue
		}
		if found == nil || slices.Contains(x.Active, n) {
			found = x
		}
	}
	return found
}

func (o *resourceOptions) operationLine(v *model.Cluster, x *model.Resource, node, id string, e *cib.HistoryOp) {
	key := e.Key
	if key == "" {
		key = e.ID
	}
	when := ""
	if e.LastRCChange > 0 {
		when = localTime(e.LastRCChange)
	}
	if o.xml != nil {
		a := []string{"op", key, "node", node, "call", fmt.Sprint(e.CallID), "rc", fmt.Sprint(e.RC)}
		a = append(a, "status", operationStatus(e.Status))
		if x != nil {
			a = append(a, "rsc", id, "agent", x.Class+":"+x.Provider+":"+x.Type)
		}
		if when != "" {
			a = append(a, "last-rc-change", when, "exec-time", fmt.Sprint(max(e.ExecTime, 0)))
		}
		o.xml.Empty("operation", a...)
		return
	}
	what := id
	if x != nil {
		what = status.Line(v, x, false, o.f.release().oldWords)
	}
	if when != "" {
		when = fmt.Sprintf(", last-rc-change='%s', exec=%dms", when, max(e.ExecTime, 0))
	}
	o.printf("%s: %s (node=%s, call=%d, rc=%d%s): %s\n", what, key, node, e.CallID, e.RC, when, operationStatus(e.Status))
}

// operationStatus is the word of the field's tools for a recorded status.
func operationStatus(n int) string {
	words := []string{"pending", "complete", "Cancelled", "Timed Out", "NOT SUPPORTED", "Error", "Error", "Error", "Not installed", "Not connected", "Invalid"}
	if n < -1 || n+1 >= len(words) {
		return "UNKNOWN!"
	}
	return words[n+1]
}

func (o *resourceOptions) query(c *cluster, v *model.Cluster, r *model.Resource) error {
	configured, _, err := findResource(c.doc, o.id)
	if err != nil {
		return err
	}
	if o.what == "query" && r.Config != nil {
		configured = r.Config
	}
	if r.Parent != nil && configured.ID != r.ConfigID {
		configured = r.Parent.Config
	}
	shown := *configured
	if o.what == "query" {
		shown.Template = "" // it is expanded
	}
	text := string(cibxml.WriteObject(cib.KindResource, cib.Object{Resource: &shown}))
	if o.what == "query-raw" || !strings.Contains(text, " template=") && configured.Template == "" {
		root, err := c.configurationTree()
		if err != nil {
			return err
		}
		if e, err := parseTree([]byte(text)); err == nil && same(root, e) != nil {
			text = same(root, e).String() // as it is written
		}
	}
	if o.xml != nil {
		o.xml.Open("resource_config")
		o.xml.Raw(status.ResourceXML(v, r, o.xml.Depth()))
		o.cdata("xml", text)
		o.xml.Close("resource_config")
		return nil
	}
	if oldWords := o.f.release().oldWords; r.Kind == cib.Primitive {
		o.printf("%s\n", status.Line(v, r, true, oldWords))
	} else {
		o.printf("%s", status.Parts(v, r, oldWords))
	}
	o.printf("Resource XML:\n%s", text)
	return nil
}

// get shows one value as it is in force: with the template and with rules, on the node where the resource runs.
func (o *resourceOptions) get(c *cluster, v *model.Cluster, r *model.Resource) error {
	var value string
	var ok bool
	switch {
	case o.ownElement:
		if r.Config != nil && elementField(r.Config, o.argument) != nil {
			value = *elementField(r.Config, o.argument)
			ok = value != ""
		}
	case o.meta:
		if value, ok = metaValue(r, o.argument); !ok && r.Kind == cib.Clone && len(r.Children) > 0 {
			value, ok = metaValue(r.Children[0], o.argument)
		}
	case o.util:
		value, ok = options.At(c.doc, v.Now).Utilization(r.ConfigID).Lookup(o.argument)
	default:
		var node *model.Node
		if len(r.Active) == 1 {
			node = r.Active[0]
		}
		value, ok = values.Params(v, r, node)[o.argument]
	}
	switch {
	case !ok:
		o.warn("Attribute '%s' not found for '%s'", o.argument, o.id)
	case o.xml != nil:
		o.xml.Open("list", "name", "attributes", "count", "1")
		o.element("item", value, "name", o.argument)
		o.xml.Close("list")
	default:
		o.printf("%s\n", value)
	}
	return nil
}

// metaValue is the meta-attribute that is in force, under any of its names.
func metaValue(r *model.Resource, name string) (string, bool) {
	names := []string{name, cib.CanonicalMeta(name)}
	if option := cib.MetaOption(name); option != nil {
		names = append(names, option.Old...)
	}
	for _, n := range names {
		if v, ok := r.Meta[n]; ok {
			return v, true
		}
	}
	return "", false
}

func (o *resourceOptions) locate(v *model.Cluster, r *model.Resource) {
	type place struct{ node, role string }
	var list []place
	parts := []*model.Resource{r}
	if r.ID != o.id { // the configured name of what is cloned means all instances
		parts = slices.DeleteFunc(slices.Clone(v.All), func(x *model.Resource) bool { return x.ConfigID != o.id })
	}
	for _, part := range parts {
		eachPrimitive(part, func(p *model.Resource) {
			for _, n := range p.Active {
				x := place{n.Name, ""}
				if p.Role == model.RolePromoted {
					x.role = " Promoted"
				}
				if !slices.Contains(list, x) {
					list = append(list, x)
				}
			}
		})
	}
	switch {
	case o.xml != nil:
		o.xml.Open("nodes", "resource", o.id)
		for _, x := range list {
			if x.role != "" {
				o.element("node", x.node, "state", "promoted")
			} else {
				o.element("node", x.node)
			}
		}
		o.xml.Close("nodes")
	case len(list) == 0 && !o.quiet:
		o.warn("resource %s is NOT running", o.id)
	case o.quiet:
		for _, x := range list {
			o.printf("%s\n", x.node)
		}
	default:
		for _, x := range list {
			o.printf("resource %s is running on: %s%s\n", o.id, x.node, x.role)
		}
	}
}
