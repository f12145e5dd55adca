package web

import "github.com/quorate/quorate/crm/policy/model"

// tickets are the metrics of the tickets. Summed over the sites, quorate_ticket_granted tells whether exactly one has each.
func tickets(out samples, c *model.Cluster) {
	for _, t := range c.Tickets {
		out.add("quorate_ticket_granted", "Whether this site has the ticket.", number(t.Granted), "ticket", t.ID)
		out.add("quorate_ticket_standby", "Whether the ticket is in standby.", number(t.Standby), "ticket", t.ID)
		if t.Expires > 0 {
			out.add("quorate_ticket_expires_timestamp_seconds", "When the grant ends unless it is renewed.", float64(t.Expires), "ticket", t.ID)
		}
	}
}
