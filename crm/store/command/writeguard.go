package command

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// WriteGuard makes an entry conditional. It goes with the attribute writes of a node's backlog (crm/node/attribute), which
// may be proposed more than once and may arrive late. The node is the entry's Origin.
type WriteGuard struct {
	// Incarnation is the proposing process. It must be the one that the cluster has admitted.
	Incarnation uint64 `cbor:"1,keyasint"`
	// After is the value that Member.LastWrite must have, and Last is the value that the entry gives it.
	After uint64 `cbor:"2,keyasint,omitempty"`
	Last  uint64 `cbor:"3,keyasint"`
	// Values are transient attributes of the node as the proposer saw them. They must be unchanged.
	Values []SeenValue `cbor:"4,keyasint,omitempty"`
}

// SeenValue is the value of a node attribute at some time.
type SeenValue struct {
	Name  string `cbor:"1,keyasint"`
	Value string `cbor:"2,keyasint,omitempty"`
	Set   bool   `cbor:"3,keyasint,omitempty"` // false if the node has no such attribute
}

// ErrOutdated refuses an entry whose WriteGuard does not hold.
var ErrOutdated = errors.New("the attribute writes were applied already, or a newer write came first")

// passGuard checks the guard of an entry and records its last write.
func (n *State) passGuard(node string, g *WriteGuard) error {
	m := n.editMember(node)
	if m == nil || m.Incarnation != g.Incarnation || m.LastWrite != g.After {
		return ErrOutdated
	}
	if slices.ContainsFunc(g.Values, func(v SeenValue) bool { return n.TransientValue(node, v.Name) != v }) {
		return ErrOutdated
	}
	m.LastWrite = g.Last
	return nil
}

// TransientValue returns the newest value of a node's transient attribute, even if it is private or dampened.
func (s *State) TransientValue(node, name string) SeenValue {
	if a := s.attribute(name); a != nil {
		if i := slices.IndexFunc(a.Values, func(v AttributeValue) bool { return v.Node == node }); i >= 0 {
			return SeenValue{Name: name, Value: a.Values[i].Value, Set: !a.Values[i].Deleted}
		}
	}
	v := SeenValue{Name: name}
	if st := s.Document.Status.Node(node); st != nil {
		v.Value, v.Set = cib.Value(st.Attributes, name)
	}
	return v
}

// WithAttributes returns the state as it would be after changes of transient attributes. s is not changed.
func (s *State) WithAttributes(list ...Attribute) (*State, error) {
	n := *s
	if err := n.attributes(list, &Outcome{}); err != nil {
		return nil, err
	}
	return &n, nil
}

// AfterBoot returns the state without the history and the transient attributes of a member, as it will be when the
// member has joined after a boot. s is not changed.
func (s *State) AfterBoot(m *Member) *State {
	n := *s
	ed := cib.NewEditor(n.Document)
	ed.Forget(ed.Node(m.Name, NodeStateID(m.NodeID)))
	n.Document = ed.Document()
	n.dropAttributes(m.Name)
	return &n
}
