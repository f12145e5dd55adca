package drill

import (
	"slices"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
)

// TicketLoss is what becomes of a ticket that a scenario takes from the site.
type TicketLoss struct {
	Ticket string `json:"ticket"`
	// Expires is the end of the present lease in seconds since 1970, or zero if the grant has none.
	Expires int64 `json:"expires,omitempty"`
	// Worst is the time from the loss until the loss-policy is carried out, if each operation succeeds just before its
	// timeout. Another site must wait so long.
	Worst int64 `json:"worst_milliseconds"`
	// Active are the resources that need the ticket and are never stopped or demoted.
	Active []string `json:"active"`
}

// Ticket is the loss of a ticket that this site has.
func (l Losses) Ticket(name string) (Scenario, error) {
	if !slices.ContainsFunc(l.Document.Status.Tickets, func(t cib.TicketState) bool { return t.ID == name && cib.IsTrue(t.Granted) }) {
		return Scenario{}, admin.Failf(api.CodeNotFound, "this site has no ticket %s", name).Next(`"crm status" lists the tickets`)
	}
	return Scenario{Name: "Lost: the ticket " + name, Ticket: name}, nil
}

func runsBooth(c *model.Cluster, lost []string) bool {
	return slices.ContainsFunc(c.All, func(r *model.Resource) bool {
		return r.IsBooth() && slices.ContainsFunc(r.Active, func(n *model.Node) bool { return !slices.Contains(lost, n.Name) })
	})
}

// loseTickets continues a forecast with the loss of the scenario's ticket, or of all leases if booth has not come back.
// before is the cluster before the scenario.
func loseTickets(f *forecast.Forecast, before *model.Cluster, known *cib.Document, s Scenario) (losses []TicketLoss, err error) {
	if len(before.Tickets) == 0 {
		return nil, nil
	}
	c, err := policy.State(f.After)
	if err != nil {
		return nil, err
	}
	unrenewed := runsBooth(before, nil) && !runsBooth(c, s.Lost)
	for _, t := range before.SortedTickets() {
		if t.ID != s.Ticket && (!unrenewed || t.Expires == 0) {
			continue
		}
		in := f.After
		in.Document, _, _ = simulate.Inject(in.Document, c, simulate.Injection{Revoke: []string{t.ID}}, in.Now) // a revocation cannot fail
		next, err := forecast.Of(in, known)
		if err != nil {
			return nil, err
		}
		f.After, f.Outages = next.After, append(f.Outages, next.Outages...)
		if c, err = policy.Read(f.After); err != nil {
			return nil, err
		}
		loss := TicketLoss{Ticket: t.ID, Expires: t.Expires, Worst: next.Whole.Worst.Milliseconds(), Active: []string{}}
		if next.Whole.Fenced {
			ms, _ := cib.ParseInterval(options.Property(in.Document, in.Now, "fencing-timeout")) // the configuration was checked
			loss.Worst += int64(ms)
		}
		for _, r := range c.TicketUsers()[t.ID] {
			loss.Active = append(loss.Active, r.ID)
		}
		losses = append(losses, loss)
	}
	return losses, nil
}
