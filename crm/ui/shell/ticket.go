package shell

import (
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/cib"
)

func siteLevel() *level {
	return &level{name: "site", help: "Tickets, which say which site may run what.", commands: []*row{
		{name: "ticket", args: "grant|revoke|standby|activate|show|delete TICKET", example: "crm site ticket grant ticketA", help: "grant, revoke or show a ticket; delete forgets all that was said of it", run: (*Shell).cmdTicket},
	}}
}

func (s *Shell) cmdTicket(c *call) error {
	if err := c.want(2, 2); err != nil {
		return err
	}
	switch c.args[0] {
	case "grant", "revoke", "standby", "activate", "delete":
		_, err := s.give(c, ops.Request{Target: ops.Ticket, Order: c.args[0], Names: c.args[1:]})
		return err
	case "show":
		snap, err := s.load(c.ctx)
		if err != nil {
			return err
		}
		t, err := ops.FindTicket(snap.Doc, c.args[1])
		if err == nil {
			s.printf("%s granted=%s standby=%s\n", t.ID, yesNo(cib.IsTrue(t.Granted)), yesNo(cib.IsTrue(t.Standby)))
		}
		return err
	}
	return c.usage("%q is none of grant, revoke, standby, activate, show, delete", c.args[0])
}
