package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
)

// Ticket is a ticket in a Report. The times are seconds since 1970.
type Ticket struct {
	Name    string `json:"name"`
	Granted bool   `json:"granted"`
	Standby bool   `json:"standby"`
	// Expires is when the grant ends unless it is renewed. It is zero if there is no grant, or one without an end.
	Expires     int64 `json:"expires,omitempty"`
	LastGranted int64 `json:"last_granted,omitempty"`
}

func ticketsOf(c *model.Cluster) (list []Ticket) {
	for _, t := range c.SortedTickets() {
		list = append(list, Ticket{Name: t.ID, Granted: t.Granted, Standby: t.Standby, Expires: t.Expires, LastGranted: t.LastGranted})
	}
	return list
}

// boundResources lists, by ticket, the resources that its constraints name.
func boundResources(c *model.Cluster) map[string][]string {
	bound := map[string][]string{}
	for _, r := range c.All {
		for _, k := range r.Tickets {
			bound[k.Ticket.ID] = append(bound[k.Ticket.ID], r.ID)
		}
	}
	return bound
}

func idsOf(list []*model.Resource) (ids []string) {
	for _, r := range list {
		ids = append(ids, r.ID)
	}
	return ids
}

func leftAlone(list []*model.Resource) []*model.Resource {
	return slices.DeleteFunc(slices.Clone(list), func(r *model.Resource) bool { return r.Managed })
}

func expiry(t *model.Ticket) string { return admin.Clock(time.Unix(t.Expires, 0)) }

// renewalOverdue reports whether less than a quarter of a lease is left. By default booth renews it when half is.
func renewalOverdue(t *model.Ticket, now time.Time) bool {
	return t.Expires > 0 && t.LastGranted > 0 && t.Expires-now.Unix() < (t.Expires-t.LastGranted+3)/4
}

// tickets tells of the tickets that resources depend on: those that this site lacks, or is about to lose.
func (o *Outlook) tickets() (out []notice) {
	c := o.Cluster
	if len(c.Tickets) == 0 {
		return nil
	}
	bound, users := boundResources(c), c.TicketUsers()
	var elsewhere, standby []string
	for _, t := range c.SortedTickets() {
		switch {
		case len(bound[t.ID]) == 0:
		case !t.Granted && len(users[t.ID]) > 0:
			out = append(out, activeWithoutTicket(t, users[t.ID]))
		case !t.Granted:
			elsewhere = append(elsewhere, t.ID)
		case renewalOverdue(t, c.Now):
			out = append(out, notice{Level: levelAct, Severity: api.Warning,
				What: fmt.Sprintf("The ticket %s has not been renewed, and expires at %s", t.ID, expiry(t)),
				Does: fmt.Sprintf("It revokes the ticket then, and applies the loss-policy to %s.", admin.Some(bound[t.ID])),
				Do:   "Look whether booth runs, and reaches the other site or the arbitrator: booth peers"})
		case t.Standby:
			standby = append(standby, t.ID)
		}
	}
	if len(elsewhere) > 0 {
		out = append(out, notice{Level: levelLook, Severity: api.Info, What: "Tickets that this site does not have: " + admin.Some(elsewhere),
			Does: "It does not run what depends on them, and cannot see whether another site does."})
	}
	if len(standby) > 0 {
		out = append(out, notice{Level: levelLook, Severity: api.Info, What: "Tickets in standby: " + admin.Some(standby),
			Do: "To run what depends on them again: crm site ticket activate " + standby[0]})
	}
	return append(out, ticketExposures(c)...)
}

func activeWithoutTicket(t *model.Ticket, users []*model.Resource) notice {
	stuck := idsOf(leftAlone(users))
	if len(stuck) == 0 {
		return notice{Level: levelWait, Resource: users[0].ConfigID,
			What: fmt.Sprintf("The ticket %s is revoked, and %s is still active", t.ID, admin.Some(idsOf(users))),
			Does: "It applies the loss-policy."}
	}
	return notice{Level: levelAct, Resource: leftAlone(users)[0].ConfigID,
		What: fmt.Sprintf("%s is active without the ticket %s: another site may run it too", admin.Some(stuck), t.ID),
		Does: "It leaves it alone, because it is not managed or its loss-policy is freeze.",
		Do:   "Stop it by hand, or grant the ticket to this site if no other has it."}
}

// ticketExposures tells of settings with which a ticket would be lost needlessly, or its loss would stop nothing.
func ticketExposures(c *model.Cluster) (out []notice) {
	bound, users := boundResources(c), c.TicketUsers()
	booth := slices.ContainsFunc(services(c), func(s *service) bool { return s.instances[0].IsBooth() })
	for _, t := range c.SortedTickets() {
		if t.Booth && !booth && len(bound[t.ID]) > 0 {
			what := "No booth resource runs, so this site cannot take over the ticket " + t.ID
			if t.Granted {
				what = "No booth resource runs for the ticket " + t.ID
			}
			if t.Expires > 0 {
				what += ", which expires at " + expiry(t)
			}
			out = append(out, notice{Level: levelLook, What: what, Do: "Start the resource with the agent booth-site."})
		}
		if stuck := leftAlone(users[t.ID]); t.Expires > 0 && len(stuck) > 0 {
			out = append(out, notice{Level: levelLook,
				What: fmt.Sprintf("If the ticket %s is lost, nothing stops %s, and another site starts it too", t.ID, admin.Some(idsOf(stuck))),
				Do:   "Have the cluster manage it again."})
		}
	}
	return out
}

// ticketsAfter tells of the exposures of tickets that a change brings.
func ticketsAfter(before, after *admin.View, now time.Time) (texts []string) {
	if len(after.Document.Status.Tickets) == 0 {
		return nil
	}
	was, err := Read(before, now)
	will, laterErr := Read(after, now)
	if err != nil || laterErr != nil {
		return nil // the change itself is refused for it
	}
	standing := ticketExposures(was.Cluster)
	for _, n := range ticketExposures(will.Cluster) {
		if !slices.Contains(standing, n) {
			texts = append(texts, "after this change: "+n.What)
		}
	}
	return texts
}

// UnservedWith names the services that depend on a ticket, and would be down although this site had it. What is stopped
// on purpose or is not managed does not count, as in the verdict.
func UnservedWith(in policy.Input, ticket string) (names []string, err error) {
	if !in.Quorate {
		return nil, admin.Failf(api.CodeNoQuorum, "there is no quorum, so nothing can be said of what would run")
	}
	now, err := policy.State(in)
	if err != nil {
		return nil, err
	}
	in.Document, _, _ = simulate.Inject(in.Document, now, simulate.Injection{Grant: []string{ticket}}, in.Now) // a grant cannot fail
	if in, err = forecast.Settle(in); err != nil {
		return nil, err
	}
	then, err := policy.Read(in)
	if err != nil {
		return nil, err
	}
	active := map[string]bool{}
	for _, r := range now.All {
		active[r.ConfigID] = active[r.ConfigID] || len(r.Active) > 0
	}
	for _, s := range (&Outlook{Cluster: then}).downServices() {
		r, role := s.instances[0], model.RoleStarted
		if s.promoted {
			role = model.RolePromoted
		}
		// An agent sets its promotion score only when it runs, so the policy cannot know it before.
		if r.NeedsTicket(ticket, role) && (!s.promoted || active[r.ConfigID]) {
			names = append(names, s.name)
		}
	}
	return names, nil
}
