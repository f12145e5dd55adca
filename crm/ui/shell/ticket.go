package shell

import (
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/booth"
	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

func siteLevel() *level {
	return &level{name: "site", help: "Tickets, which say which site may run what.", commands: []*row{
		{name: "ticket", args: "grant|revoke|standby|activate|show|check|delete TICKET", example: "crm site ticket grant ticketA", help: "grant, revoke or show a ticket; check fails unless what depends on it could run in this site; delete forgets all that was said of it", run: (*Shell).cmdTicket},
		{name: "before-acquire", example: "crm site before-acquire", run: (*Shell).cmdBeforeAcquire,
			help: "booth's before-acquire-handler: checks the ticket BOOTH_TICKET, and before it fails revokes it and waits until what depends on it has stopped"},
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
	case "check":
		return s.checkTicket(c, c.args[1])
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
	return c.usage("%q is none of grant, revoke, standby, activate, show, check, delete", c.args[0])
}

func (s *Shell) checkTicket(c *call, name string) error {
	snap, err := s.load(c.ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(ops.Tickets(snap.Doc), func(t api.Ticket) bool { return t.Name == name }) {
		return explain(&admin.NotFoundError{Kind: "ticket", Name: name})
	}
	return explain(booth.Check(c.ctx, s.cluster(), name))
}

// cmdBeforeAcquire takes its arguments from the variables that boothd(8) lists under HANDLERS.
func (s *Shell) cmdBeforeAcquire(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	name := os.Getenv("BOOTH_TICKET")
	ends, err := strconv.ParseInt(os.Getenv("BOOTH_TICKET_EXPIRES"), 10, 64)
	if name == "" || err != nil {
		return c.usage(`booth runs this, with BOOTH_TICKET and BOOTH_TICKET_EXPIRES; "crm site ticket check TICKET" is for people`)
	}
	return explain(booth.BeforeAcquire(c.ctx, s.cluster(), name, time.Unix(ends, 0)))
}

func printTicketLosses(s *Shell, r *drill.Result) {
	for _, t := range r.Tickets {
		if t.Expires > 0 {
			s.printf("Without a renewal the ticket %s expires at %s.\n", t.Ticket, admin.Clock(time.Unix(t.Expires, 0)))
		}
		if len(t.Active) > 0 {
			s.printf("Still active without it: %s.\n", admin.Some(t.Active))
		} else if r.Quorate {
			s.printf("Its loss-policy takes at most %v. No other site may get the ticket sooner (acquire-after).\n", milliseconds(t.Worst))
		}
	}
}

// stillActive is the error of a drill in which the loss of a ticket does not end what needs it.
func stillActive(r *drill.Result) error {
	for _, t := range r.Tickets {
		if len(t.Active) > 0 {
			return admin.Failf("drill-failed", "two sites could run %s", admin.Some(t.Active)).
				Next("crm explain %s --if 'ticket %s revoked' says why it is not stopped", t.Active[0], t.Ticket)
		}
	}
	return nil
}
