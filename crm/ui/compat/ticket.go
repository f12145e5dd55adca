package compat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// ticketOptions are the options of crm_ticket.
type ticketOptions struct {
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
	f := &frame{"crm_ticket", "show and change tickets", stdio}
	var o ticketOptions
	do := func(name string) func(string) error {
		return func(s string) error { o.what, o.attribute = name, s; return nil }
	}
	rest, code, done := f.parse(args, []option{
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
		{short: 'Q', long: "quiet", help: "accepted", set: func(string) error { return nil }},
	})
	reading := slices.Contains([]string{"", "info", "details", "raw", "xml"}, o.what)
	switch {
	case done:
		return code
	case len(rest) > 0:
		return f.fail(exitUsage, "unexpected argument %q; see crm_ticket --help", rest[0])
	case o.id == "" && !reading:
		return f.fail(exitUsage, "Must supply ticket ID with -t")
	case o.name != nil:
		return f.fail(exitUsage, "Must supply attribute value with -v")
	case o.what != "set" && len(o.changes) > 0:
		return f.fail(exitUsage, "a ticket cannot be changed and shown or cleaned up in one call")
	}
	if err := o.run(f, reading); err != nil {
		return f.failed(err)
	}
	return exitOK
}

func (o *ticketOptions) run(f *frame, reading bool) error {
	c, end, err := open()
	if err != nil {
		return err
	}
	defer end()
	at := slices.IndexFunc(c.doc.Status.Tickets, func(t cib.TicketState) bool { return t.ID == o.id })
	if reading {
		tickets := c.doc.Status.Tickets
		if o.id != "" {
			if at < 0 {
				return coded(exitNoSuch, "No such ticket '%s'", o.id)
			}
			tickets = tickets[at : at+1]
		}
		o.show(f, c, tickets)
		return nil
	}
	if o.what == "cleanup" && at < 0 {
		return coded(exitNoSuch, "No such ticket '%s'", o.id)
	}
	t, _ := ops.FindTicket(c.doc, o.id) // one that is not known yet has no attributes
	switch o.what {
	case "constraints":
		found := false
		for i := range c.doc.Config.Constraints {
			if k := &c.doc.Config.Constraints[i]; k.Ticket == o.id {
				fmt.Fprintf(f.io.Out, "%s", cibxml.WriteObject(cib.KindConstraint, cib.Object{Constraint: k}))
				found = true
			}
		}
		if !found {
			return coded(exitNoSuch, "Could not show ticket constraints: no constraint names ticket %s", o.id)
		}
		return nil
	case "get":
		value := t.Get(o.attribute)
		switch {
		case value == "" && o.dflt:
			value = o.fallback
		case value == "":
			return coded(exitNoSuch, "ticket %s: %w", o.id, errNotSet)
		}
		fmt.Fprintln(f.io.Out, value)
		return nil
	}
	r, err := o.request(&t)
	if err != nil {
		return err
	}
	if c.client != nil {
		_, err = c.order(*r)
	} else if t, _, err = ops.ChangedTicket(c.doc, r); err == nil {
		err = c.editStatus(func(_ *cib.Document, ed *cib.Editor) error {
			list := slices.Clone(ed.Document().Status.Tickets)
			switch {
			case o.what == "cleanup":
				list = slices.Delete(list, at, at+1)
			case at >= 0:
				list[at] = t
			default:
				list = append(list, t)
			}
			ed.Document().Status.Tickets = list
			return nil
		})
	}
	if err == nil && o.what == "cleanup" {
		fmt.Fprintf(f.io.Out, "Cleaned up %s\n", o.id)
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
	r := &ops.Request{Target: ops.Ticket, Order: o.what, Names: []string{o.id}, Attributes: o.changes}
	if o.what == "cleanup" {
		r.Order = "delete"
	}
	return r, nil
}

func ticketAttributes(t *cib.TicketState) (list []cib.Attr) {
	for _, a := range append([]cib.Attr{{Name: "granted", Value: t.Granted}, {Name: "standby", Value: t.Standby}, {Name: "last-granted", Value: t.LastGranted}}, t.Extra...) {
		if a.Value != "" {
			list = append(list, a)
		}
	}
	return list
}

func (o *ticketOptions) show(f *frame, c *cluster, tickets []cib.TicketState) {
	if o.what == "xml" {
		fmt.Fprintf(f.io.Out, "State XML:\n\n")
		root := &xmltree.Element{Name: "tickets"}
		for i := range tickets {
			e := xmltree.New("ticket_state", "id", tickets[i].ID)
			for _, a := range ticketAttributes(&tickets[i]) {
				e.Set(a.Name, a.Value)
			}
			root.Add(e)
		}
		if o.id != "" { // booth looks at the root element
			root = root.Children[0]
		}
		fmt.Fprint(f.io.Out, root)
		return
	}
	for i := range tickets {
		t := &tickets[i]
		if o.what == "raw" {
			fmt.Fprintln(f.io.Out, t.ID)
			continue
		}
		word := "revoked"
		if cib.IsTrue(t.Granted) {
			word = "granted"
		}
		granted := ""
		if n, err := strconv.ParseInt(t.LastGranted, 10, 64); err == nil {
			granted = fmt.Sprintf("last-granted='%s'", localTime(n))
		}
		mark := ""
		if cib.IsTrue(t.Standby) {
			mark = "[standby]"
		}
		line := fmt.Sprintf("%s\t%s %-10s", t.ID, word, mark)
		if o.what == "details" {
			var parts []string
			for _, a := range ticketAttributes(t) {
				if a.Name == "last-granted" {
					parts = append(parts, granted)
				} else {
					parts = append(parts, a.Name+"="+a.Value)
				}
			}
			line += "(" + strings.Join(parts, ", ") + ")"
		} else {
			line += granted
		}
		fmt.Fprintln(f.io.Out, strings.TrimRight(line, " "))
	}
}
