package ops

import (
	"context"
	"slices"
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
	t, err := ChangedTicket(v.Document, r)
	if err != nil {
		return nil, err
	}
	return &Result{}, c.Propose(ctx, &command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{t}})
}

// ChangedTicket returns the state of a ticket after an order. Of one that is deleted, only the id is left.
func ChangedTicket(doc *cib.Document, r *Request) (cib.TicketState, error) {
	name, err := r.only()
	if err != nil {
		return cib.TicketState{}, err
	}
	t, missing := FindTicket(doc, name)
	switch r.Order {
	case "grant":
		setTicketAttribute(&t, "granted", "true")
	case "revoke":
		setTicketAttribute(&t, "granted", "false")
	case "standby":
		setTicketAttribute(&t, "standby", "true")
	case "activate":
		setTicketAttribute(&t, "standby", "false")
	case "set":
		if r.Attribute == "" {
			return t, admin.Failf("bad-usage", "set needs the name of an attribute")
		}
		setTicketAttribute(&t, r.Attribute, r.Value)
	case "delete":
		return cib.TicketState{ID: name}, missing
	}
	return t, nil
}

func setTicketAttribute(t *cib.TicketState, name, value string) {
	switch name {
	case "granted":
		t.Granted = value
		if cib.IsTrue(value) {
			t.LastGranted = strconv.FormatInt(time.Now().Unix(), 10)
		}
	case "standby":
		t.Standby = value
	case "last-granted":
		t.LastGranted = value
	default:
		t.Extra = slices.DeleteFunc(slices.Clone(t.Extra), func(a cib.Attr) bool { return a.Name == name })
		if value != "" {
			t.Extra = append(t.Extra, cib.Attr{Name: name, Value: value})
		}
	}
}
