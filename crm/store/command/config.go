package command

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// config applies a change of the configuration: all of it or nothing. A change based on an older revision of an
// object that it touches or relies on is refused; changes of other objects and of the status do not matter.
func (n *State) config(e *Entry, out *Outcome) error {
	c := e.Config
	if len(c.Changes) == 0 {
		return fmt.Errorf("the change changes nothing")
	}
	keys := make([]string, len(c.Changes))
	for i := range c.Changes {
		keys[i] = c.Changes[i].Key()
	}
	if !c.Force {
		for _, key := range sortedKeys(c.Based) {
			if newest := n.Objects.Of(key); newest > c.Based[key] {
				return &ConflictError{Object: key, Based: c.Based[key], Newest: newest}
			}
		}
		for _, key := range keys {
			if _, based := c.Based[key]; !based {
				return fmt.Errorf("the change of %s does not say on which revision it is based", key)
			}
		}
	}
	if n.Feature >= Level2 {
		if err := n.CheckLinks(e); err != nil {
			return err
		}
	}
	doc, err := cib.Apply(n.Document, c.Changes)
	if err != nil {
		return err
	}
	for i := range n.Members {
		m := &n.Members[i]
		if m.Removed {
			continue
		}
		if doc.Config.Node(m.Name) == nil {
			return fmt.Errorf("node %s is a member of the cluster: remove it with \"crm cluster remove %s\"", m.Name, m.Name)
		}
	}
	if n.Feature >= Level4 {
		if err := n.checkSize(doc); err != nil {
			return err
		}
		if err := n.CheckWritable(c.Changes); err != nil {
			return err
		}
	}
	if p := cib.ChangeError(n.Document, doc, c.Changes, n.shippedRoles()...); p != nil {
		return fmt.Errorf("%s", p.String())
	}
	if err := checkSecrets(c, doc); err != nil {
		return err
	}
	if e.Who != nil {
		if err := n.secrets().authorizeSecrets(n.rules(), *e.Who, c, doc); err != nil {
			return err
		}
		if _, err := n.rules().Authorize(*e.Who, acl.ConfigWrite, nil, &acl.Difference{Before: n.Document, After: doc, Changes: c.Changes, Sealed: n.secrets().ownSecrets(c, doc)}); err != nil {
			return err
		}
	}
	if n.Feature >= Level2 && !c.Force && slices.ContainsFunc(c.Changes, func(c cib.Change) bool { return isAccess(c.Kind) }) &&
		acl.Secured(n.Document) && !acl.Secured(doc) {
		return fmt.Errorf("nobody but root would have the role security any more: give it to somebody else first, or use --force")
	}
	n.Document = doc
	for i := range c.Secrets {
		if err := n.secrets().secretSet(c.Secrets[i], e.Actor, e.Time, out); err != nil {
			return err
		}
	}
	n.numberLinks()
	n.touch(keys...)
	out.ConfigChanged = true
	out.MembersChanged = slices.ContainsFunc(c.Changes, func(c cib.Change) bool { return c.Kind == cib.KindNode || c.Kind == cib.KindCluster })
	return nil
}

// CutOffError refuses a change that takes the last address from a member: the others would lose it at once, and may lose
// their quorum.
type CutOffError struct{ Node string }

// Error implements error.
func (e *CutOffError) Error() string {
	return fmt.Sprintf("node %s would have no address and be cut off from the cluster: nothing was changed", e.Node)
}

// CheckLinks returns a *CutOffError for a change of the configuration that leaves a member without address. Apply looks at it
// from Level2 on only, so who proposes asks first.
func (n *State) CheckLinks(e *Entry) error {
	if e.Config == nil {
		return nil
	}
	for i := range e.Config.Changes {
		c := &e.Config.Changes[i]
		if c.Kind != cib.KindNode || c.Object == nil || len(c.Object.Node.Links) > 0 || n.Member(c.ID) == nil {
			continue
		}
		if was, had := cib.FindObject(&n.Document.Config, c.Kind, c.ID); had && len(was.Node.Links) > 0 {
			return &CutOffError{c.ID}
		}
	}
	return nil
}

func sortedKeys(m map[string]uint64) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
