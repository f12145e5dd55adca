package shell

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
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
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	name := c.args[1]
	at := slices.IndexFunc(snap.Doc.Status.Tickets, func(t cib.TicketState) bool { return t.ID == name })
	t := cib.TicketState{ID: name}
	if at >= 0 {
		t = snap.Doc.Status.Tickets[at]
	}
	if at < 0 && (c.args[0] == "show" || c.args[0] == "delete") {
		return notFound("ticket %s is not known here", name)
	}
	switch c.args[0] {
	case "show":
		s.printf("%s granted=%s standby=%s\n", name, yesNo(cib.IsTrue(t.Granted)), yesNo(cib.IsTrue(t.Standby)))
		return nil
	case "grant":
		t.Granted = "true"
		t.LastGranted = fmt.Sprint(time.Now().Unix())
	case "revoke":
		t.Granted = "false"
	case "standby":
		t.Standby = "true"
	case "activate":
		t.Standby = "false"
	case "delete":
		t = cib.TicketState{ID: name}
	default:
		return c.usage("%q is none of grant, revoke, standby, activate, show, delete", c.args[0])
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	_, err = cl.Propose(c.ctx, &command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{t}})
	return explain(err)
}
