package options

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule"
)

// Reader reads the options of a document at one time. It belongs to one goroutine, and the document must not change
// while it is in use. An object that does not exist has no options.
type Reader struct {
	written   *cib.Document
	now       time.Time
	everyRule bool

	// These are made when they are first needed.
	resolved *cib.Configuration
	lineages map[string][]*cib.Resource
}

// At returns a reader that evaluates rules at a time. Its zone is that of dates which have none.
func At(doc *cib.Document, now time.Time) *Reader { return &Reader{written: doc, now: now} }

// config is the configuration as the policy takes it: in the newest form, and with references resolved.
func (r *Reader) config() *cib.Configuration {
	if r.resolved == nil {
		doc, _ := cib.Upgrade(r.written)
		r.resolved = &cib.Resolve(doc).Config
	}
	return r.resolved
}

// configFor is config, unless the sets can be read as they are written. That saves a walk over all resources.
func (r *Reader) configFor(sets ...[]cib.AttributeSet) *cib.Configuration {
	for _, list := range sets {
		if !Plain(list) {
			return r.config()
		}
	}
	return &r.written.Config
}

// Plain reports whether sets have no rules and no references.
func Plain(sets []cib.AttributeSet) bool {
	return !slices.ContainsFunc(sets, func(s cib.AttributeSet) bool {
		return s.IDRef != "" || len(s.Rules) > 0 || slices.ContainsFunc(s.Pairs, func(p cib.NVPair) bool { return p.IDRef != "" })
	})
}

func (r *Reader) table(option func(name string) *cib.Option) *Table {
	t := &Table{Input: rule.Input{Now: r.now}, Values: map[string]string{}, sources: map[string]Source{}, everyRule: r.everyRule}
	if option != nil {
		t.names = func(name string) []string {
			if o := option(name); o != nil {
				return append([]string{o.Name}, o.Old...)
			}
			return []string{name}
		}
	}
	return t
}

func (r *Reader) tableOf(owner string, sets []cib.AttributeSet, option func(name string) *cib.Option) *Table {
	t := r.table(option)
	t.Add(owner, sets)
	return t
}

// Properties returns the cluster properties that are set.
func (r *Reader) Properties() *Table {
	t := r.table(cib.PropertyOption)
	t.AddProperties(r.configFor(r.written.Config.Properties).Properties)
	return t
}

// Property returns the value of a cluster property that counts: the one that is set, if it is valid, or else the default.
func Property(doc *cib.Document, now time.Time, name string) string {
	o := cib.PropertyOption(name)
	if o != nil && IsFixed(o.Name) {
		return Fixed(doc, o.Name)
	}
	value, set := At(doc, now).Properties().Lookup(name)
	if o != nil && (!set || o.Check(value) != nil) {
		return o.Default
	}
	return value
}

// Enabled is Property for a boolean.
func Enabled(doc *cib.Document, now time.Time, name string) bool {
	return cib.IsTrue(Property(doc, now, name))
}

// IsFixed reports whether all nodes must agree on a property whatever their clocks say. Such a property counts only
// where it is written without a rule or a reference, and package verify refuses it elsewhere.
func IsFixed(property string) bool {
	return slices.Contains([]string{"cluster-name", "enable-acl", "fencing-watchdog-timeout", "recovery-budget"}, property)
}

// Fixed is Property for a property of which IsFixed is true.
func Fixed(doc *cib.Document, name string) string { return cib.EffectiveProperty(doc, name) }

// lineage lists a resource, merged with its template, and its ancestors.
func (r *Reader) lineage(id string) []*cib.Resource {
	if r.lineages != nil {
		return r.lineages[id]
	}
	r.lineages = map[string][]*cib.Resource{}
	templates := map[string]*cib.Resource{}
	for _, x := range r.config().Resources {
		if x.Kind == cib.Template {
			templates[x.ID] = x
		}
	}
	var walk func(list, above []*cib.Resource)
	walk = func(list, above []*cib.Resource) {
		for _, x := range list {
			if t := templates[x.Template]; t != nil && x.Template != "" {
				x = WithTemplate(x, t)
			}
			r.lineages[x.ID] = append([]*cib.Resource{x}, above...)
			walk(x.Members, r.lineages[x.ID])
		}
	}
	walk(r.config().Resources, nil)
	return r.lineages[id]
}

// Resource returns a resource with the agent and the operations that it has from its template and from references.
// It is nil if there is none. It must not be changed.
func (r *Reader) Resource(id string) *cib.Resource {
	if lineage := r.lineage(id); lineage != nil {
		return lineage[0]
	}
	return nil
}

// Primitives returns each primitive as Resource does, in the order of the configuration.
func (r *Reader) Primitives() (list []*cib.Resource) {
	cib.EachResource(r.config(), func(x, _ *cib.Resource) {
		if x.Kind == cib.Primitive {
			list = append(list, r.Resource(x.ID))
		}
	})
	return list
}

// FenceDevices returns the primitives that are fence devices.
func (r *Reader) FenceDevices() []*cib.Resource {
	return slices.DeleteFunc(r.Primitives(), func(x *cib.Resource) bool { return !strings.EqualFold(x.Class, "stonith") })
}

// Meta returns the meta-attributes of a resource.
func (r *Reader) Meta(id string) *Table {
	t := r.table(cib.MetaOption)
	lineage := r.lineage(id)
	for i := range slices.Backward(lineage) {
		parent := t
		t = r.table(cib.MetaOption)
		t.AddMeta(lineage[i:], r.config().ResourceDefaults, parent)
	}
	return t
}

// Stopped reports whether the target-role of a resource is Stopped.
func (r *Reader) Stopped(id string) bool {
	return strings.EqualFold(r.Meta(id).Text("target-role"), "Stopped")
}

// Promotable reports whether a resource is, or is part of, a clone or bundle whose instances are promoted.
func (r *Reader) Promotable(id string) bool {
	promotes := func(a cib.Attr) bool {
		n, err := cib.ParseInteger(a.Value)
		return (a.Name == "promoted-max" || a.Name == "masters") && err == nil && n > 0
	}
	return slices.ContainsFunc(r.lineage(id), func(x *cib.Resource) bool {
		return x.Kind == cib.Clone && cib.IsTrue(r.Meta(x.ID).Text("promotable")) || x.Bundle != nil && slices.ContainsFunc(x.Bundle.Attributes, promotes)
	})
}

// Parameters returns the parameters of a resource on a node that has these attributes. Without a node they are nil.
func (r *Reader) Parameters(id string, attributes map[string]string) *Table {
	t := r.table(nil)
	t.Input.NodeAttribute = func(name string) (string, bool) { v, ok := attributes[name]; return v, ok }
	t.AddParameters(r.lineage(id))
	return t
}

// Utilization returns what a primitive uses of the capacity of its node.
func (r *Reader) Utilization(id string) *Table {
	if x := r.Resource(id); x != nil {
		return r.tableOf(id, x.Utilization, nil)
	}
	return r.table(nil)
}

// Operation returns the options of an operation of a primitive, with the defaults. The operation need not be configured.
func (r *Reader) Operation(id, name string, intervalMS int64) *Table {
	t := r.table(cib.OperationOption)
	t.Input.Operation = &rule.Operation{Name: name, IntervalMS: intervalMS}
	if x := r.Resource(id); x != nil {
		t.Input.Resource = agentOf(x)
		if at := slices.IndexFunc(x.Operations.List, func(op cib.Operation) bool { return op.Name == name && Interval(&op) == intervalMS }); at >= 0 {
			t.AddOperation(id, &x.Operations.List[at])
		}
	}
	t.Add("", r.config().OpDefaults)
	return t
}

// Interval returns the interval of an operation in milliseconds. It is 0 if there is none, or if it cannot be read.
func Interval(op *cib.Operation) int64 {
	ms, err := cib.ParseInterval(op.Interval)
	if err != nil {
		return 0
	}
	return ms
}

func (r *Reader) node(name string) *cib.Node {
	n := r.written.Config.Node(name)
	if n != nil {
		n = r.configFor(n.Attributes, n.Utilization).Node(name)
	}
	if n == nil {
		return &cib.Node{}
	}
	return n
}

// Permanent returns the attributes that the configuration gives a node.
func (r *Reader) Permanent(node string) *Table { return r.tableOf(node, r.node(node).Attributes, nil) }

// Transient returns the attributes that a node has until it restarts.
func (r *Reader) Transient(node string) *Table {
	if st := r.written.Status.Node(node); st != nil {
		return r.tableOf(node, st.Attributes, nil)
	}
	return r.table(nil)
}

// Node returns all attributes of a node. A transient one overrides a permanent one.
func (r *Reader) Node(name string) *Table {
	t, transient := r.Permanent(name), r.Transient(name)
	maps.Copy(t.Values, transient.Values)
	maps.Copy(t.sources, transient.sources)
	return t
}

// Alert returns the meta-attributes and the parameters of an alert for a recipient, whose own ones come first.
func Alert(a *cib.Alert, to *cib.AlertRecipient, now time.Time) (meta, parameters *Table) {
	r := At(nil, now)
	meta, parameters = r.tableOf(to.ID, to.Meta, nil), r.tableOf(to.ID, to.Params, nil)
	meta.Add(a.ID, a.Meta)
	parameters.Add(a.ID, a.Params)
	return meta, parameters
}
