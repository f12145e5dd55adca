package model

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// TicketsFor lists the ticket constraints, also those of its parents, without which a resource may not have a role.
func (r *Resource) TicketsFor(role Role) (list []*TicketConstraint) {
	for ; r != nil; r = r.Parent {
		for _, k := range r.Tickets {
			if k.Role != RolePromoted || role == RolePromoted {
				list = append(list, k)
			}
		}
	}
	return list
}

// NeedsTicket reports whether a resource may have a role only in the site that has the ticket.
func (r *Resource) NeedsTicket(id string, role Role) bool {
	return slices.ContainsFunc(r.TicketsFor(role), func(k *TicketConstraint) bool { return k.Ticket.ID == id })
}

// IsBooth reports whether a resource is the booth daemon of a site, which renews its tickets.
func (r *Resource) IsBooth() bool { return r.Class == "ocf" && r.Type == "booth-site" }

// SortedTickets lists the tickets by name.
func (c *Cluster) SortedTickets() []*Ticket {
	list := make([]*Ticket, 0, len(c.Tickets))
	for _, t := range c.Tickets {
		list = append(list, t)
	}
	slices.SortFunc(list, func(a, b *Ticket) int { return strings.Compare(a.ID, b.ID) })
	return list
}

// TicketUsers lists, by ticket, the primitives that may be active in a role which needs it.
func (c *Cluster) TicketUsers() map[string][]*Resource {
	users := map[string][]*Resource{}
	for _, r := range c.All {
		if r.Kind != cib.Primitive || len(r.Active) == 0 {
			continue
		}
		for _, k := range r.TicketsFor(r.Role) {
			if list := users[k.Ticket.ID]; len(list) == 0 || list[len(list)-1] != r {
				users[k.Ticket.ID] = append(list, r)
			}
		}
	}
	return users
}
