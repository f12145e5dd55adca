package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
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
	out := &Result{}
	if r.Order != "delete" && (v.Local == nil || !v.Local.StatusOnly) {
		out.Warnings = unusedTicket(v.Document, t.ID)
	}
	if r.Order == "grant" && cib.IsTrue(t.Standby) {
		out.Warnings = append(out.Warnings, fmt.Sprintf("the ticket %q is in standby, so nothing starts until you activate it", t.ID))
	}
	return out, c.Propose(ctx, e)
}

// unusedTicket warns of a ticket that no constraint names. It may be misspelt, and the one that was meant is then as it was.
func unusedTicket(doc *cib.Document, name string) []string {
	var used []string
	for _, t := range Tickets(doc) {
		if len(t.Constraints) > 0 {
			used = append(used, t.Name)
		}
	}
	if slices.Contains(used, name) {
		return nil
	}
	text := fmt.Sprintf("no constraint uses the ticket %q, so no resource starts or stops", name)
	if len(used) > 0 {
		text += "; constraints use " + admin.Some(used)
	}
	return []string{text}
}

// Tickets lists the tickets that have a state or that a constraint names, sorted by name.
func Tickets(doc *cib.Document) []api.Ticket {
	byName := map[string]api.Ticket{}
	for _, t := range doc.Status.Tickets {
		out := api.Ticket{Name: t.ID, Granted: cib.IsTrue(t.Granted), Standby: cib.IsTrue(t.Standby), Attributes: map[string]string{}}
		out.LastGranted, _ = strconv.ParseInt(t.LastGranted, 10, 64) // zero if it never was
		for _, a := range t.Extra {
			out.Attributes[a.Name] = a.Value
		}
		byName[t.ID] = out
	}
	for i := range doc.Config.Constraints {
		if k := &doc.Config.Constraints[i]; k.Kind == cib.Ticket {
			t := byName[k.Ticket]
			t.Name, t.Constraints = k.Ticket, append(t.Constraints, k.ID)
			byName[k.Ticket] = t
		}
	}
	list := []api.Ticket{}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		list = append(list, byName[name])
	}
	return list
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
		if _, err := cib.ParseBool(a.Value); err != nil && a.Value != "" && (a.Name == "granted" || a.Name == "standby") {
			return t, nil, admin.Failf("bad-usage", "%s=%q is neither true nor false", a.Name, a.Value)
		}
		if a.Name == "id" && a.Value != "" { // the XML of the ticket would have that attribute twice
			return t, nil, admin.Failf("bad-usage", "the id of a ticket is its name, and cannot be set")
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
