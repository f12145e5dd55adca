package attribute

import (
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// scorePrefix begins the names of promotion scores.
const scorePrefix = "master-"

// Write is one change of an attribute of the local node. The next node process of the same boot reads its encoding.
type Write struct {
	// ID numbers the writes of a node in rising order, from a random start.
	ID        uint64            `cbor:"1,keyasint"`
	Change    command.Attribute `cbor:"2,keyasint"`
	Permanent bool              `cbor:"3,keyasint,omitempty"`
	// Actor, Who and Message go into the log entry.
	Actor   string        `cbor:"4,keyasint,omitempty"`
	Who     *acl.Identity `cbor:"5,keyasint,omitempty"`
	Message string        `cbor:"6,keyasint,omitempty"`

	// The following fields are set when the write is accepted. Was is the value that it replaces, Index is that of the
	// state at the time, and Fenced is what that state had in Member.Fenced.
	Was    command.SeenValue `cbor:"7,keyasint"`
	Index  uint64            `cbor:"8,keyasint"`
	Fenced uint64            `cbor:"9,keyasint,omitempty"`
	// Decisive says that a promotion must not rest on a decision that was made without this write.
	Decisive bool `cbor:"10,keyasint,omitempty"`
}

// OwnWrite returns the write that a client's entry amounts to, if the node may accept it without the log. view is
// the state as the node shows it to tools.
//
// An accepted write is lost with the machine. That is harmless for the node's own transient attributes, which end
// with the boot anyway, and for its promotion scores, which agents work out again in each monitor. It is not harmless
// for other permanent attributes or those of other nodes, by which agents mark data as stale, nor for the attributes
// that give the cluster an order.
func OwnWrite(view *command.State, node string, e *command.Entry) (w Write, ok bool) {
	w = Write{Actor: e.Actor, Who: e.Who}
	if view.Member(node) == nil {
		return w, false
	}
	if e.Kind == command.KindConfig && e.Config != nil {
		w.Permanent, w.Message = true, e.Config.Message
		w.Change, ok = changedScore(view, node, e.Config)
		return w, ok
	}
	if e.Kind != command.KindAttributes || len(e.Attributes) != 1 {
		return w, false
	}
	w.Change = e.Attributes[0]
	c := &w.Change
	if c.Adds() && view.Feature < command.Level4 {
		return w, false // without a guard it could be applied twice
	}
	return w, c.Node == node && !c.Write && !c.KeepValue && !c.Orders()
}

// changedScore reports whether a change of the configuration does nothing but set or delete one promotion score of the node.
func changedScore(view *command.State, node string, c *command.Config) (score command.Attribute, ok bool) {
	old := view.Document.Config.Node(node)
	if old == nil || len(c.Changes) != 1 || len(c.Secrets) > 0 {
		return score, false
	}
	change := &c.Changes[0]
	if change.Kind != cib.KindNode || change.ID != node || change.Object == nil || change.Object.Node == nil {
		return score, false
	}
	if based, ok := c.Based[change.Key()]; !ok || based != view.Objects.Of(change.Key()) {
		return score, false
	}
	next := change.Object.Node
	for _, set := range slices.Concat(old.Attributes, next.Attributes) {
		for _, p := range set.Pairs {
			if v := permanentValue(next, p.Name); strings.HasPrefix(p.Name, scorePrefix) && v != permanentValue(old, p.Name) {
				score = command.Attribute{Node: node, Name: p.Name, Value: v.Value, Delete: !v.Set}
				return score, len(cib.Diff(without(old, p.Name), without(next, p.Name))) == 0
			}
		}
	}
	return score, false
}

// without returns a document of one node that lacks a permanent attribute.
func without(node *cib.Node, name string) *cib.Document {
	n := cib.Object{Node: node}.Clone().Node
	cib.DeleteOption(n.Attributes, nil, name)
	n.Attributes = slices.DeleteFunc(n.Attributes, func(s cib.AttributeSet) bool {
		return len(s.Pairs) == 0 && len(s.Rules) == 0 && s.IDRef == ""
	})
	if len(n.Attributes) == 0 {
		n.Attributes = nil
	}
	return &cib.Document{Config: cib.Configuration{Nodes: []cib.Node{*n}}}
}

func permanentValue(node *cib.Node, name string) command.SeenValue {
	v := command.SeenValue{Name: name}
	if node != nil {
		v.Value, v.Set = cib.Value(node.Attributes, name)
	}
	return v
}

// key identifies the attribute of a write.
type key struct {
	name      string
	permanent bool
}

func (w *Write) key() key { return key{w.Change.Name, w.Permanent} }

// valueIn returns the value that the write's attribute has in a state.
func (w *Write) valueIn(s *command.State) command.SeenValue {
	if w.Permanent {
		return permanentValue(s.Document.Config.Node(w.Change.Node), w.Change.Name)
	}
	return s.TransientValue(w.Change.Node, w.Change.Name)
}

// applyTo returns the state as it would be after the write. Revisions and the index stay as they are.
func (w *Write) applyTo(s *command.State) (*command.State, error) {
	if !w.Permanent {
		return s.WithAttributes(w.Change)
	}
	next, doc := *s, *s.Document
	next.Document, doc.Config.Nodes = &doc, slices.Clone(doc.Config.Nodes)
	node := doc.Config.Node(w.Change.Node)
	if node == nil {
		return nil, errNoMember
	}
	*node = *cib.Object{Node: node}.Clone().Node
	if w.Change.Delete {
		cib.DeleteOption(node.Attributes, nil, w.Change.Name)
	} else if err := options.Set(&doc, s.Now(), options.Place{Kind: options.NodeAttributes, ID: node.Name}, w.Change.Name, w.Change.Value); err != nil {
		return nil, err
	}
	return &next, nil
}

// joins reports whether two writes can share a log entry, which has one kind and one author.
func (w *Write) joins(other *Write) bool {
	if w.Permanent || other.Permanent || w.Actor != other.Actor || (w.Who == nil) != (other.Who == nil) {
		return false
	}
	if w.Who == nil {
		return true
	}
	a, b := *w.Who, *other.Who
	a.PID, b.PID = 0, 0
	return reflect.DeepEqual(a, b)
}

// replaces reports whether an earlier write of the same attribute has no effect that outlasts this one.
func (w *Write) replaces(earlier *Write) bool {
	a, b := w.Change, earlier.Change
	a.Value, b.Value = "", ""
	return a == b && !w.Change.Adds()
}
