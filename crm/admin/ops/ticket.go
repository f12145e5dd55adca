package ops

import (
	"context"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// FindTicket returns what is known of a ticket, or a *admin.NotFoundError.
func FindTicket(doc *cib.Document, name string) (cib.TicketState, error) {
	for _, t := range doc.Status.Tickets {
		if t.ID == name {
			return t, nil
		}
	}
	return cib.TicketState{ID: name}, &admin.NotFoundError{Kind: "ticket", Name: name}
}

func changeTicket(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	t, names, err := ChangedTicket(v.Document, r)
	if err != nil {
		return nil, err
	}
	e := &command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{t}}
	if len(names) > 0 && v.State != nil {
		e = v.State.TicketEntry(&t, command.TicketUpdate{Names: names}, time.Now())
	}
	return &Result{}, c.Propose(ctx, e)
}

// ChangedTicket returns the state of a ticket after an order, and the names of the attributes that the order writes.
// Of a ticket that is deleted, only the id is left.
func ChangedTicket(doc *cib.Document, r *Request) (t cib.TicketState, names []string, err error) {
	name, err := r.only()
	if err != nil {
		return t, nil, err
	}
	t, missing := FindTicket(doc, name)
	var changes []cib.Attr
	switch r.Order {
	case "grant", "revoke":
		changes = []cib.Attr{{Name: "granted", Value: strconv.FormatBool(r.Order == "grant")}}
	case "standby", "activate":
		changes = []cib.Attr{{Name: "standby", Value: strconv.FormatBool(r.Order == "standby")}}
	case "set":
		changes = r.Attributes
	case "delete":
		return cib.TicketState{ID: name}, nil, missing
	}
	for _, a := range changes {
		if a.Name == "" {
			return t, nil, admin.Failf("bad-usage", "set needs the name of an attribute")
		}
		t.Set(a.Name, a.Value)
		names = append(names, a.Name)
		if a.Name == "granted" && cib.IsTrue(a.Value) {
			t.LastGranted = strconv.FormatInt(time.Now().Unix(), 10)
			names = append(names, "last-granted")
		}
	}
	return t, names, nil
}
