package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/rename"
)

// MemberRename gives a member another name, in the configuration, too. Its ids, keys and vote stay.
type MemberRename struct {
	Name string `cbor:"1,keyasint"`
	To   string `cbor:"2,keyasint"`
	// Force goes on where the configuration may mean the node in a way that is not rewritten.
	Force bool `cbor:"3,keyasint,omitempty"`
}

// memberRename renames a member that is known to be down. Such a one has no history, no attributes of its boot and no operation under way,
// all of which go by its name, and agents have started nothing under that name.
func (n memberPart) memberRename(r *MemberRename, out *Outcome) error {
	m := n.Member(r.Name)
	switch {
	case m == nil:
		return fmt.Errorf("no node is called %q", r.Name)
	case !cib.ValidName(r.To):
		return fmt.Errorf("%q cannot be a node name: letters, digits, dot, dash and underscore, at most 128, and no dash first", r.To)
	case r.To == r.Name || n.definesRemote(r.To) ||
		slices.ContainsFunc(n.Document.Config.Nodes, func(c cib.Node) bool { return c.Name != r.Name && strings.EqualFold(c.Name, r.To) }):
		return fmt.Errorf("the node name %s is taken", r.To)
	}
	doc, doubts, err := rename.Node(n.Document, r.Name, r.To)
	switch {
	case err != nil:
		return err
	case len(doubts) > 0 && !r.Force: // told first, so that nobody stops a node in vain
		return fmt.Errorf("%s; nothing was changed, and --force leaves that as it is", strings.Join(doubts, "; "))
	case m.Online:
		return fmt.Errorf("node %s runs: stop it first (crm cluster stop %[1]s), which moves its services away, and rename it from another node", r.Name)
	case m.Incarnation != 0 || n.hasActive(r.Name, true) || slices.ContainsFunc(n.Pending, func(p Pending) bool { return p.Node == r.Name || p.Target == r.Name }):
		return fmt.Errorf("node %s was lost, and is not known to be off: it keeps its name until it is fenced, or was back and has stopped in order", r.Name)
	}
	if err := n.checkUnclaimed(r.Name); err != nil {
		return err
	}
	n.claims().dropClaimsOf(r.Name)
	changes := cib.Diff(n.Document, doc)
	if doc, err = cib.Apply(n.Document, changes); err != nil {
		return err
	}
	if p := cib.ChangeError(n.Document, doc, changes, n.shippedRoles()...); p != nil {
		return fmt.Errorf("%s", p.String())
	}
	doc.Status.Nodes = slices.DeleteFunc(slices.Clone(n.Document.Status.Nodes), func(st cib.NodeState) bool { return st.Name == r.To })
	if st := doc.Status.Node(r.Name); st != nil {
		st.Name = r.To
	}
	n.Document = doc
	n.editMember(r.Name).Name = r.To
	n.dropAttributes(r.Name)
	n.handOver(r.Name, r.To)
	for i := range changes {
		n.touch(changes[i].Key())
	}
	out.MembersChanged, out.ConfigChanged, out.DecisionNeeded = true, true, true
	return nil
}

// handOver files the secrets that are sealed to a node, and what is known of its audit log, under another name.
func (n memberPart) handOver(from, to string) {
	n.secrets().unseal(to) // which leaves copies of all lists
	for i := range n.Secrets {
		for j := range n.Secrets[i].Sealed {
			if s := &n.Secrets[i].Sealed[j]; s.Node == from {
				s.Node = to
			}
		}
	}
	n.AuditHeads = maps.Clone(n.AuditHeads)
	delete(n.AuditHeads, to)
	if head, known := n.AuditHeads[from]; known {
		n.AuditHeads[to] = head
		delete(n.AuditHeads, from)
	}
}
