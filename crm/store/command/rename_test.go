package command

import "testing"

func TestMemberRename(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha", "beta", "gamma")
	to := func(name string) *Entry {
		return &Entry{Kind: KindMemberRename, MemberRename: &MemberRename{Name: "beta", To: name, Force: true}}
	}
	c.s.Secrets = []Secret{{Name: "pw", Sealed: []Sealed{{Node: "beta", Data: []byte{1}}}}}
	c.must(&Entry{Kind: KindAuditHead, Origin: "beta", AuditHead: &AuditHead{Seq: 7}})
	c.refused(to("delta"), "stop it first")
	c.must(&Entry{Kind: KindNodes, Nodes: &Nodes{Facts: []NodeFact{{Name: "beta", Change: NodeLost}}}})
	c.refused(to("delta"), "not known to be off")
	c.must(&Entry{Kind: KindConfirmDown, ConfirmDown: &ConfirmDown{Node: "beta"}})
	c.refused(to("Alpha"), "is taken")
	c.refused(to("a b"), "cannot be a node name")
	before := c.s.Revision
	c.must(to("delta"))
	c.refused(to("other"), "no node is called")
	s := c.s
	if m, n := s.Member("delta"), s.Document.Config.Node("delta"); m == nil || m.NodeID != 2 || n == nil || n.ID != "2" || len(n.Links) != 1 || s.Document.Status.Node("delta") == nil {
		t.Errorf("member %+v, node %+v, status %+v", m, n, s.Document.Status.Nodes)
	}
	if s.Secrets[0].For("delta") == nil || s.AuditHeads["delta"].Seq != 7 || len(s.AuditHeads) != 1 {
		t.Errorf("secrets %+v, audit heads %+v", s.Secrets, s.AuditHeads)
	}
	if doc, err := s.At(before); err != nil || doc.Config.Node("beta") == nil || doc.Config.Node("delta") != nil {
		t.Errorf("At() = %+v, %v", doc, err)
	}
}
