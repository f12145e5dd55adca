package command

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// This file has the options that entries are applied by. From Level5 they are those of package options at the time of
// the entry. Below it they are read as earlier releases read them, without rules, references and scores of sets.

// keepTime takes over the time of an entry.
func (n *State) keepTime(e *Entry) {
	if n.ClusterID == "" || n.Feature < Level5 || e.Time == 0 { // the level is not known before the first entry is applied
		return
	}
	n.Time = e.Time
	if e.Dispatch != nil {
		n.Zone = e.Dispatch.Zone
	}
}

// Now is the time of the entry that was applied last. Code without a clock evaluates rules at it.
func (s *State) Now() time.Time { return time.UnixMilli(s.Time).In(time.FixedZone("", s.Zone)) }

// Property returns the value of a cluster property at the time of the entry that was applied last.
func (s *State) Property(name string) string {
	if s.Feature < Level5 {
		return cib.EffectiveProperty(s.Document, name)
	}
	return options.Property(s.Document, s.Now(), name)
}

// inMaintenance reports whether a node has the attribute maintenance.
func (s *State) inMaintenance(st *cib.NodeState) bool {
	if s.Feature >= Level5 {
		return cib.IsTrue(options.At(s.Document, s.Now()).Node(st.Name).Text("maintenance"))
	}
	maintenance, set := cib.Value(st.Attributes, "maintenance")
	if node := s.Document.Config.Node(st.Name); node != nil && !set {
		maintenance, _ = cib.Value(node.Attributes, "maintenance")
	}
	return cib.IsTrue(maintenance)
}

// standsBy reports whether a node has the attribute standby.
func (s *State) standsBy(name string) bool {
	if s.Feature >= Level5 {
		return cib.IsTrue(options.At(s.Document, s.Now()).Node(name).Text(standbyAttribute))
	}
	on := func(sets []cib.AttributeSet) bool {
		text, _ := cib.Value(sets, standbyAttribute)
		return cib.IsTrue(text)
	}
	c, st := s.Document.Config.Node(name), s.Document.Status.Node(name)
	return c != nil && on(c.Attributes) || st != nil && on(st.Attributes)
}

// unmanagedByDefault reports whether the defaults of resources leave them unmanaged.
func (s *State) unmanagedByDefault() bool {
	managed, _ := cib.Value(s.Document.Config.ResourceDefaults, "is-managed")
	if s.Feature >= Level5 {
		managed = options.At(s.Document, s.Now()).Read(options.Place{Kind: options.ResourceDefaults}).Text("is-managed")
	}
	return managed != "" && !cib.IsTrue(managed)
}

// former reads the configuration before a change.
func (s *State) former(before *cib.Configuration) *options.Reader {
	return options.At(&cib.Document{Head: s.Document.Head, Config: *before}, s.Now())
}

// unmanagedIn returns a function that reports whether a resource was unmanaged or in maintenance before a change.
func (s *State) unmanagedIn(before *cib.Configuration) func(id string) bool {
	leftAlone := func(managed, maintenance string) bool { return cib.IsFalse(managed) || cib.IsTrue(maintenance) }
	if s.Feature >= Level5 {
		former := s.former(before)
		return func(id string) bool {
			meta := former.Meta(id)
			return leftAlone(meta.Text("is-managed"), meta.Text("maintenance"))
		}
	}
	found := map[string]bool{}
	cib.EachResource(before, func(r, parent *cib.Resource) {
		managed, _ := cib.Value(r.Meta, "is-managed")
		maintenance, _ := cib.Value(r.Meta, "maintenance")
		found[r.ID] = parent != nil && found[parent.ID] || leftAlone(managed, maintenance)
	})
	return func(id string) bool { return found[id] }
}

// lostOptions returns a function that gives an option of an operation which a primitive had before it was removed. The
// option is empty if there was none, or if the defaults still give it.
func (s *State) lostOptions(before *cib.Configuration) func(r *cib.Resource, operation, option string) string {
	if s.Feature >= Level5 {
		former, present := s.former(before), options.At(s.Document, s.Now())
		return func(r *cib.Resource, operation, option string) string {
			was, _ := former.Operation(r.ID, operation, 0).Get(option)
			if was.Owner == "" && was.Text == present.Operation(r.ID, operation, 0).Text(option) {
				return ""
			}
			return was.Text
		}
	}
	templates := map[string]*cib.Resource{}
	for _, r := range before.Resources {
		if r.Kind == cib.Template {
			templates[r.ID] = r
		}
	}
	return func(r *cib.Resource, operation, option string) string {
		value := cmp.Or(operationOption(r, operation, option), operationOption(templates[r.Template], operation, option))
		was, _ := cib.Value(before.OpDefaults, option)
		if now, _ := cib.Value(s.Document.Config.OpDefaults, option); value == "" && was != now {
			return was
		}
		return value
	}
}

// operationOption is an option of an operation of a primitive or template, which may be nil; "" = it has none.
func operationOption(r *cib.Resource, operation, option string) string {
	if r == nil {
		return ""
	}
	for i := range r.Operations.List {
		op := &r.Operations.List[i]
		if op.Name != operation {
			continue
		}
		if at := slices.IndexFunc(op.Extra, func(a cib.Attr) bool { return a.Name == option }); at >= 0 {
			return op.Extra[at].Value
		}
		if value, ok := cib.Value(op.Meta, option); ok {
			return value
		}
	}
	return ""
}

// unordered reports whether a group has ordered=false, which old configurations may have.
func unordered(group *cib.Resource) bool {
	ordered, _ := cib.Value(group.Meta, "ordered")
	return cib.IsFalse(ordered)
}
