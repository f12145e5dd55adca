package command

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// TicketUpdate restricts an entry with one ticket to some of its attributes, so that it does not undo a change of
// others that comes at the same time.
type TicketUpdate struct {
	// Names are the attributes that are taken from the entry's ticket.
	Names []string `cbor:"1,keyasint"`
	// IfExpires, if it is set, is the expiry that the ticket must still have. Otherwise the entry changes nothing.
	IfExpires string `cbor:"2,keyasint,omitempty"`
}

// TicketEntry returns the entry that gives a ticket the named attributes of changed. Below Level4 it carries the whole
// ticket as this state has it with the change.
func (s *State) TicketEntry(changed *cib.TicketState, update TicketUpdate, now time.Time) *Entry {
	t := s.ticket(changed.ID)
	t.Merge(changed, update.Names, now)
	e := &Entry{Kind: KindTickets, Tickets: []cib.TicketState{t}}
	if s.Feature >= Level4 {
		e.TicketUpdate = &update
	}
	return e
}

// ticket returns the state of a ticket, which is empty if nothing is known of it.
func (s *State) ticket(id string) cib.TicketState {
	list := s.Document.Status.Tickets
	if i := slices.IndexFunc(list, func(t cib.TicketState) bool { return t.ID == id }); i >= 0 {
		return list[i]
	}
	return cib.TicketState{ID: id}
}

// WithoutExpiredTickets returns the state with the grants revoked whose expiry has passed. s is not changed.
func (s *State) WithoutExpiredTickets(now time.Time) *State {
	n, doc := *s, *s.Document
	n.Document, doc.Status.Tickets = &doc, slices.Clone(doc.Status.Tickets)
	for i := range doc.Status.Tickets {
		if t := &doc.Status.Tickets[i]; t.Expired(now) {
			t.Granted = "false"
		}
	}
	return &n
}

// tickets applies an entry that changes tickets.
func (n *State) tickets(e *Entry, out *Outcome) error {
	list := e.Tickets
	if u := e.TicketUpdate; u != nil {
		if len(list) != 1 {
			return errors.New("an update of attributes must name one ticket")
		}
		t := n.ticket(list[0].ID)
		if u.IfExpires != "" && u.IfExpires != t.Get(cib.TicketExpires) {
			return nil
		}
		t.Merge(&list[0], u.Names, time.UnixMilli(e.Time))
		list = []cib.TicketState{t}
	}
	tickets := slices.Clone(n.Document.Status.Tickets)
	for _, t := range list {
		if t.ID == "" {
			return fmt.Errorf("ticket without a name")
		}
		i := slices.IndexFunc(tickets, func(x cib.TicketState) bool { return x.ID == t.ID })
		if n.Feature >= Level2 && t.Forgotten() {
			if i >= 0 {
				tickets = slices.Delete(tickets, i, i+1)
			}
			continue
		}
		if i < 0 {
			tickets = append(tickets, t)
			continue
		}
		tickets[i] = t
	}
	d := *n.Document
	d.Status.Tickets = tickets
	n.Document = &d
	out.DecisionNeeded = true
	return nil
}
