package shell

import (
	"errors"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

func (s *Shell) cmdNodeRename(c *call) error {
	if err := c.want(2, 2); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	node, err := admin.FindNode(st.Document, c.args[0])
	if err != nil {
		return err
	}
	if node.Type == "remote" {
		return coded(api.CodeRefused, errors.New(node.Name+" is a remote node, which has the name of its connection and cannot be renamed"),
			"remove it (crm cluster remove "+node.Name+"), and let it join under the new name")
	}
	r := &command.MemberRename{Name: node.Name, To: c.args[1], Force: s.opts.force}
	if _, err := cl.Propose(c.ctx, &command.Entry{Kind: command.KindMemberRename, MemberRename: r}); err != nil {
		return explain(err)
	}
	s.printf("%s is called %s now; \"crm diff %d\" shows what was rewritten.\nNext: \"crm cluster start\" there, then \"crm fence test\".\n", r.Name, r.To, st.Revision)
	return nil
}
