package command

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Bounds of secrets.
const (
	maxSecrets    = 256
	maxSecrets2   = 4096    // from Level2 on, where passwords in parameters are sealed by themselves
	maxSealedData = 8 << 10 // of one node; agents/sealed allows about half of it
)

// Secret is a value that parameters refer to as ref:store:NAME, sealed to each node that may read it.
type Secret struct {
	Name   string   `cbor:"1,keyasint"`
	Sealed []Sealed `cbor:"2,keyasint"` // by name of the node
	Actor  string   `cbor:"3,keyasint,omitempty"`
	Time   int64    `cbor:"4,keyasint,omitempty"` // milliseconds since 1970
	// All says that it is for every member, later ones too: who has it seals it to those who do not.
	All bool `cbor:"5,keyasint,omitempty" level:"2"`
	// Check is the same for the same value, made slow to guess by. Without one a value that is set counts as another one.
	Check []byte `cbor:"6,keyasint,omitempty" level:"2"`
}

// SecretShare gives a secret to members that do not have it. It counts for the value that was set at Time alone.
type SecretShare struct {
	Name   string   `cbor:"1,keyasint"`
	Time   int64    `cbor:"2,keyasint"`
	Sealed []Sealed `cbor:"3,keyasint"`
}

// Sealed is a secret for one node.
type Sealed struct {
	Node string `cbor:"1,keyasint"`
	Data []byte `cbor:"2,keyasint,omitempty"`
}

// SecretDrop removes a secret.
type SecretDrop struct {
	Name string `cbor:"1,keyasint"`
}

// Secret returns the secret of that name; nil = none.
func (s *State) Secret(name string) *Secret {
	for i := range s.Secrets {
		if s.Secrets[i].Name == name {
			return &s.Secrets[i]
		}
	}
	return nil
}

// For returns what is sealed for a node; nil = nothing.
func (s *Secret) For(node string) []byte {
	for i := range s.Sealed {
		if s.Sealed[i].Node == node {
			return s.Sealed[i].Data
		}
	}
	return nil
}

func (n secretPart) secretSet(in Secret, actor string, timeMS int64, out *Outcome) error {
	if !cib.ValidName(in.Name) {
		return fmt.Errorf("%q cannot be the name of a secret: letters, digits, dot, dash and underscore, at most 128", in.Name)
	}
	if len(in.Sealed) == 0 {
		return fmt.Errorf("secret %s is sealed for no node", in.Name)
	}
	in.Sealed = slices.Clone(in.Sealed)
	slices.SortFunc(in.Sealed, func(a, b Sealed) int { return strings.Compare(a.Node, b.Node) })
	for i, s := range in.Sealed {
		switch {
		case n.Member(s.Node) == nil:
			return fmt.Errorf("secret %s: no node is called %q", in.Name, s.Node)
		case i > 0 && in.Sealed[i-1].Node == s.Node:
			return fmt.Errorf("secret %s: node %s is named twice", in.Name, s.Node)
		case len(s.Data) == 0 || len(s.Data) > maxSealedData:
			return fmt.Errorf("secret %s for node %s: %d bytes, must have 1 to %d", in.Name, s.Node, len(s.Data), maxSealedData)
		}
	}
	in.Actor, in.Time = actor, timeMS
	list := slices.Clone(n.Secrets)
	i := slices.IndexFunc(list, func(x Secret) bool { return x.Name == in.Name })
	most := maxSecrets
	if n.Feature >= Level2 {
		most = maxSecrets2
	}
	switch {
	case i >= 0:
		if err := n.keepTieBreakerSecret(in.Name); err != nil && (len(in.Check) == 0 || !bytes.Equal(in.Check, list[i].Check) || !in.All) {
			return err
		}
		if n.Feature >= Level2 && (len(in.Check) == 0 || !bytes.Equal(in.Check, list[i].Check)) {
			n.secretChanged(in.Name, out)
		}
		list[i] = in
	case len(list) >= most:
		return fmt.Errorf("%d secrets are stored, which is the most: remove some with \"crm secret rm\"", most)
	default:
		list = append(list, in)
		slices.SortFunc(list, func(a, b Secret) int { return strings.Compare(a.Name, b.Name) })
	}
	n.Secrets = list
	return nil
}

// secretsForAll marks, when Level2 is reached, the secrets of before that are for every member: those that were sealed for all that were
// members when they were set. It is enough that the others are known to have joined later.
func (n secretPart) secretsForAll() {
	list := slices.Clone(n.Secrets)
	for i := range list {
		sec := &list[i]
		sec.All = len(sec.Sealed) > 0 && !slices.ContainsFunc(n.Members, func(m Member) bool {
			return !m.Removed && sec.For(m.Name) == nil && !slices.ContainsFunc(n.Changes, func(c *ChangeRecord) bool {
				return c.Index == m.Joined && c.Time > sec.Time
			})
		})
	}
	n.Secrets = list
}

func (n secretPart) secretShare(in *SecretShare) error {
	i := slices.IndexFunc(n.Secrets, func(x Secret) bool { return x.Name == in.Name })
	if i < 0 || n.Secrets[i].Time != in.Time || !n.Secrets[i].All {
		return fmt.Errorf("secret %s was set again, or removed, since it was read", in.Name)
	}
	list := slices.Clone(n.Secrets)
	list[i].Sealed = slices.Clone(list[i].Sealed)
	for _, s := range in.Sealed {
		if n.Member(s.Node) == nil || len(s.Data) == 0 || len(s.Data) > maxSealedData {
			return fmt.Errorf("secret %s: %d bytes for node %q", in.Name, len(s.Data), s.Node)
		}
		if list[i].For(s.Node) == nil {
			list[i].Sealed = append(list[i].Sealed, s)
		}
	}
	slices.SortFunc(list[i].Sealed, func(a, b Sealed) int { return strings.Compare(a.Node, b.Node) })
	n.Secrets = list
	return nil
}

func (n secretPart) secretDrop(name string) error {
	i := slices.IndexFunc(n.Secrets, func(x Secret) bool { return x.Name == name })
	if i < 0 {
		return fmt.Errorf("no secret is called %q", name)
	}
	if err := n.keepTieBreakerSecret(name); err != nil {
		return err
	}
	n.Secrets = slices.Delete(slices.Clone(n.Secrets), i, i+1)
	return nil
}

// unseal removes what was sealed for a node that is no member any more.
func (n secretPart) unseal(node string) {
	list := slices.Clone(n.Secrets)
	for i := range list {
		list[i].Sealed = slices.DeleteFunc(slices.Clone(list[i].Sealed), func(s Sealed) bool { return s.Node == node })
	}
	n.Secrets = list
}
