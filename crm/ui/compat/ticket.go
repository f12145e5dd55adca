package compat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/admin/booth"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/base/plain"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// ticketOptions are the options of crm_ticket.
type ticketOptions struct {
	output
	file                          string
	what, id, attribute, fallback string
	force, dflt                   bool
	// changes are the attributes to write, in order. name and value are the halves of a pair of -S and -v that lacks the other.
	changes     []cib.Attr
	name, value *string
}

// change returns the handler of an option that writes an attribute.
func (o *ticketOptions) change(name, value string) func(string) error {
	return func(string) error {
		o.what, o.changes = "set", append(o.changes, cib.Attr{Name: name, Value: value})
		return nil
	}
}

// half returns the handler of -S or -v. They make a pair in either order.
func (o *ticketOptions) half(part **string) func(string) error {
	return func(s string) error {
		if part == &o.name && o.name != nil {
			return fmt.Errorf("the attribute %s has no value: give one with -v", *o.name)
		}
		*part = &s
		if o.name == nil || o.value == nil {
			return nil
		}
		write := o.change(*o.name, *o.value)
		o.name, o.value = nil, nil
		return write("")
	}
}

// crmTicket is crm_ticket: tickets of clusters at several sites.
func crmTicket(stdio IO, args []string) int {
	var o ticketOptions
	do := func(name string) func(string) error {
		return func(s string) error { o.what, o.attribute = name, s; return nil }
	}
	return o.serve(&frame{"crm_ticket", "show and change tickets", stdio}, args, []option{
		{short: 'l', long: "info", help: "show tickets", set: do("info")},
		{short: 'L', long: "details", help: "show tickets with their attributes", set: do("details")},
		{short: 'w', long: "raw", help: "ids of tickets", set: do("raw")},
		{short: 'q', long: "query-xml", help: "tickets as XML", set: do("xml")},
		{short: 'c', long: "constraints", help: "constraints that name the ticket", set: do("constraints")},
		{short: 'g', long: "grant", help: "grant the ticket to this site", set: o.change("granted", "true")},
		{short: 'r', long: "revoke", help: "revoke the ticket", set: o.change("granted", "false")},
		{short: 's', long: "standby", help: "make the ticket standby", set: o.change("standby", "true")},
		{short: 'a', long: "activate", help: "end the standby", set: o.change("standby", "false")},
		{short: 'C', long: "cleanup", help: "forget all that is known of the ticket", set: do("cleanup")},
		{short: 'G', long: "get-attr", value: true, arg: "NAME", help: "show an attribute", set: do("get")},
		{short: 'S', long: "set-attr", value: true, arg: "NAME", help: "set an attribute to the value of -v; all changes of one call are made in one step", set: o.half(&o.name)},
		{short: 'D', long: "delete-attr", value: true, arg: "NAME", help: "delete an attribute", set: func(s string) error { return o.change(s, "")(s) }},
		{short: 'v', long: "attr-value", value: true, arg: "VALUE", help: "the value", set: o.half(&o.value)},
		{short: 'd', long: "default", value: true, arg: "VALUE", help: "what -G shows without a value", set: func(s string) error { o.fallback, o.dflt = s, true; return nil }},
		{short: 't', long: "ticket", value: true, arg: "ID", help: "the ticket", set: text(&o.id)},
		{short: 'f', long: "force", help: "do what may stop resources", set: flag(&o.force)},
		{short: 'x', long: "xml-file", value: true, arg: "FILE", help: "work on this file, as with CIB_file", set: text(&o.file)},
		{short: 'n', long: "set-name", value: true, arg: "ID", help: "accepted; attributes of tickets are in no set", set: ignored},
		{short: 'i', long: "nvpair", value: true, arg: "ID", help: "accepted; attributes of tickets have no id", set: ignored},
		{short: 'Q', long: "quiet", help: "accepted", set: ignored},
	}, o.run)
}

func (o *ticketOptions) run(rest []string) error {
	if err := o.noArguments(rest); err != nil {
		return err
	}
	switch {
	case o.name != nil:
		return coded(exitUsage, "Must supply value with -v for -S %s", *o.name)
	case o.what != "set" && len(o.changes) > 0:
		return coded(exitUsage, "a ticket cannot be changed and shown or cleaned up in one call")
	case o.id == "" && (o.what == "get" || o.what == "set" || o.what == "cleanup"):
		return coded(exitUsage, "Must supply ticket ID with -t")
	}
	if o.file != "" {
		defer withFile(o.file)()
	}
	c, end, err := open()
	if err != nil {
		return err
	}
	defer end()
	switch o.what {
	case "constraints":
		return o.constraints(c)
	case "get":
		return o.get(c)
	}
	if o.what != "set" && o.what != "cleanup" {
		return o.show(c)
	}
	err = o.write(c)
	if denied := new(deniedError); errors.As(err, &denied) {
		return &stockError{code: exitNoPermission, text: "Could not modify ticket: Permission denied", cause: err}
	}
	return err
}

// request is the order that the command stands for. What may stop resources, or run them twice, needs --force.
func (o *ticketOptions) request(t *cib.TicketState) (*ops.Request, error) {
	revoking, granting := o.what == "cleanup" && cib.IsTrue(t.Granted), false
	for _, a := range o.changes {
		if a.Name == "granted" {
			revoking, granting = !cib.IsTrue(a.Value), cib.IsTrue(a.Value)
		}
	}
	switch {
	case revoking && !o.force:
		return nil, coded(exitNoPermission, "Ticket modification not allowed: revoking '%s' can trigger the loss-policy of what depends on it; make it standby first (--standby), or say --force", o.id)
	case granting && !o.force:
		return nil, coded(exitNoPermission, "Ticket modification not allowed: this tool cannot know whether '%s' is granted to another site; check that it is not, and say --force", o.id)
	}
	r := &ops.Request{Target: ops.Ticket, Order: o.what, Names: []string{o.id}, Attributes: booth.WithMode(booth.ConfigDir, o.id, o.changes)}
	if o.what == "cleanup" {
		r.Order = "delete"
	}
	return r, nil
}

func (o *ticketOptions) write(c *cluster) error {
	t, unknown := ops.FindTicket(c.doc, o.id)
	if o.what == "cleanup" && unknown != nil {
		return coded(exitNoSuch, "No such ticket '%s'", o.id)
	}
	r, err := o.request(&t)
	switch {
	case err != nil:
	case c.client == nil:
		err = c.editFile(func(doc *cib.Document) error { return changeTicket(doc, r) })
	default:
		_, err = c.order(*r)
	}
	if err == nil && o.what == "cleanup" {
		o.printf("Cleaned up %s\n", o.id)
	}
	return err
}

// changeTicket carries an order out in a document.
func changeTicket(doc *cib.Document, r *ops.Request) error {
	t, _, err := ops.ChangedTicket(doc, r)
	switch at := slices.IndexFunc(doc.Status.Tickets, func(x cib.TicketState) bool { return x.ID == t.ID }); {
	case err != nil:
		return err
	case r.Order == "delete":
		doc.Status.Tickets = slices.Delete(doc.Status.Tickets, at, at+1)
	case at >= 0:
		doc.Status.Tickets[at] = t
	default:
		doc.Status.Tickets = append(doc.Status.Tickets, t)
	}
	return nil
}

func (o *ticketOptions) get(c *cluster) error {
	t, _ := ops.FindTicket(c.doc, o.id) // one that is not known yet has no attributes
	attributes, value := ticketAttributes(&t), o.fallback
	if at := slices.IndexFunc(attributes, func(a cib.Attr) bool { return a.Name == o.attribute }); at >= 0 {
		value = attributes[at].Value
	} else if !o.dflt {
		return coded(exitNoSuch, "ticket %s has no attribute %s", o.id, o.attribute)
	}
	o.printf("%s\n", value)
	if o.xml != nil {
		o.xml.Open("tickets")
		o.xml.Open("ticket", "id", o.id)
		o.xml.Empty("attribute", "name", o.attribute, "value", value)
		o.xml.Close("ticket")
		o.xml.Close("tickets")
	}
	return nil
}

func (o *ticketOptions) constraints(c *cluster) error {
	root, err := c.configurationTree()
	if err != nil {
		return err
	}
	found := xmltree.New("xpath-query")
	root.Each(func(e *xmltree.Element) bool {
		if e.Name == "rsc_ticket" && (o.id == "" || attrOf(e, "ticket") == o.id) {
			found.Add(e.Copy())
		}
		return true
	})
	switch {
	case len(found.Children) == 0:
		return coded(exitNoSuch, "Could not show ticket constraints: No such device or address")
	case o.xml != nil:
		o.xml.Open("tickets")
		for _, k := range found.Children {
			o.xml.Open("ticket", "id", attrOf(k, "ticket"))
			o.xml.Open("constraints")
			o.tree(k)
			o.xml.Close("constraints")
			o.xml.Close("ticket")
		}
		o.xml.Close("tickets")
		o.referredResources(found)
	case len(found.Children) == 1:
		found = found.Children[0]
	}
	o.printf("Constraints XML:\n\n%s", found)
	return nil
}

// referredResources lists each resource once that the constraints name. The API schema wants its id to be in the output.
func (o *ticketOptions) referredResources(constraints *xmltree.Element) {
	listed := map[string]bool{"": true}
	o.xml.Open("resources")
	constraints.Each(func(e *xmltree.Element) bool {
		id := attrOf(e, "rsc")
		if e.Name == "resource_ref" {
			id = attrOf(e, "id")
		}
		if !listed[id] {
			listed[id] = true
			o.xml.Empty("resource", "id", id)
		}
		return true
	})
	o.xml.Close("resources")
}

func ticketAttributes(t *cib.TicketState) (list []cib.Attr) {
	for _, a := range append([]cib.Attr{{Name: "granted", Value: t.Granted}, {Name: "standby", Value: t.Standby}, {Name: "last-granted", Value: t.LastGranted}}, t.Extra...) {
		if a.Value != "" {
			list = append(list, a)
		}
	}
	return list
}

// show lists the tickets that have a state or, except as XML, are named by a constraint.
func (o *ticketOptions) show(c *cluster) error {
	tickets := slices.Clone(c.doc.Status.Tickets)
	for i := range c.doc.Config.Constraints {
		id := c.doc.Config.Constraints[i].Ticket
		if id != "" && o.what != "xml" && !slices.ContainsFunc(tickets, func(t cib.TicketState) bool { return t.ID == id }) {
			tickets = append(tickets, cib.TicketState{ID: id})
		}
	}
	tickets = slices.DeleteFunc(tickets, func(t cib.TicketState) bool { return o.id != "" && t.ID != o.id })
	if o.id != "" && len(tickets) == 0 {
		return coded(exitNoSuch, "No such ticket '%s'", o.id)
	}
	switch {
	case o.xml != nil:
		o.xml.Open("tickets")
		for i := range tickets {
			o.xml.Empty("ticket", ticketXML(&tickets[i])...)
		}
		o.xml.Close("tickets")
	case o.what == "xml":
		root := xmltree.New("tickets")
		for i := range tickets {
			e := xmltree.New("ticket_state", "id", tickets[i].ID)
			for _, a := range ticketAttributes(&tickets[i]) {
				e.Set(a.Name, a.Value)
			}
			root.Add(e)
		}
		if o.id != "" {
			root = root.Children[0]
		}
		o.printf("State XML:\n\n%s", root)
	default:
		for i := range tickets {
			o.printf("%s\n", plain.Line(o.line(&tickets[i])))
		}
	}
	return nil
}

func ticketStatus(t *cib.TicketState) string {
	if cib.IsTrue(t.Granted) {
		return "granted"
	}
	return "revoked"
}

// ticketTime returns seconds since 1970 as a date; "" = they are none.
func ticketTime(seconds string) string {
	n, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return ""
	}
	return localTime(n)
}

func ticketXML(t *cib.TicketState) []string {
	a := []string{"id", t.ID, "status", ticketStatus(t), "standby", strconv.FormatBool(cib.IsTrue(t.Standby))}
	if when := ticketTime(t.LastGranted); when != "" {
		a = append(a, "last-granted", when)
	}
	for _, x := range t.Extra {
		if x.Name != "status" {
			a = append(a, x.Name, x.Value)
		}
	}
	return a
}

func (o *ticketOptions) line(t *cib.TicketState) string {
	if o.what == "raw" {
		return t.ID
	}
	mark := ""
	if cib.IsTrue(t.Standby) {
		mark = "[standby]"
	}
	var parts []string
	for _, a := range ticketAttributes(t) {
		if a.Name == "last-granted" || a.Name == "expires" {
			a.Value = "'" + cmp.Or(ticketTime(a.Value), a.Value) + "'"
		}
		if o.what == "details" || a.Name == "last-granted" {
			parts = append(parts, a.Name+"="+a.Value)
		}
	}
	more := strings.Join(parts, ", ")
	if o.what == "details" && more != "" {
		more = "(" + more + ")"
	}
	return strings.TrimRight(fmt.Sprintf("%s\t%s %-10s%s", t.ID, ticketStatus(t), mark, more), " ")
}
