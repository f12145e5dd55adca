package cib

import (
	"slices"
	"strconv"
	"time"
)

// TicketExpires is the attribute in which a ticket manager such as booth says, in seconds since 1970, when its lease ends.
const TicketExpires = "expires"

// The attribute TicketMode has the value TicketManual for a manual ticket of booth, whose expiry means nothing.
const (
	TicketMode   = "booth-mode"
	TicketManual = "manual"
)

// OfBooth reports whether the ticket has the attributes that booth writes.
func (t *TicketState) OfBooth() bool {
	return t.Get("owner") != "" && t.Get("term") != "" && t.Get(TicketExpires) != ""
}

// Volatile reports whether the ticket is granted by a ticket manager, which may give it to another site while this one
// is down. Such a grant does not outlive a cold start.
func (t *TicketState) Volatile() bool {
	_, leased := t.Lease()
	return leased || IsTrue(t.Granted) && t.Get(TicketMode) == TicketManual
}

// Get returns an attribute of the ticket, or "" if it has none of that name.
func (t *TicketState) Get(name string) string {
	if field := t.field(name); field != nil {
		return *field
	}
	if i := slices.IndexFunc(t.Extra, func(a Attr) bool { return a.Name == name }); i >= 0 {
		return t.Extra[i].Value
	}
	return ""
}

// Set changes an attribute of the ticket; an empty value deletes it. Copies of the ticket are not affected.
func (t *TicketState) Set(name, value string) {
	if field := t.field(name); field != nil {
		*field = value
		return
	}
	t.Extra = slices.DeleteFunc(slices.Clone(t.Extra), func(a Attr) bool { return a.Name == name })
	if value != "" {
		t.Extra = append(t.Extra, Attr{Name: name, Value: value})
	}
}

func (t *TicketState) field(name string) *string {
	switch name {
	case "granted":
		return &t.Granted
	case "standby":
		return &t.Standby
	case "last-granted":
		return &t.LastGranted
	}
	return nil
}

// Lease returns when the grant ends. It reports false if the ticket is not granted, or is granted without an expiry.
func (t *TicketState) Lease() (end time.Time, ok bool) {
	const lastSecond = 253402300799 // of the year 9999
	seconds, err := strconv.ParseInt(t.Get(TicketExpires), 10, 64)
	return time.Unix(min(seconds, lastSecond), 0), err == nil && seconds > 0 && IsTrue(t.Granted) && t.Get(TicketMode) != TicketManual
}

// Expired reports whether the ticket is granted with an expiry that has passed.
func (t *TicketState) Expired(now time.Time) bool {
	end, ok := t.Lease()
	return ok && !now.Before(end)
}

// Merge takes the named attributes from another state of the ticket. A grant that names no expiry is not bound by one
// that has passed: that belongs to an earlier grant.
func (t *TicketState) Merge(from *TicketState, names []string, now time.Time) {
	for _, name := range names {
		t.Set(name, from.Get(name))
	}
	if slices.Contains(names, "granted") && !slices.Contains(names, TicketExpires) && t.Expired(now) {
		t.Set(TicketExpires, "")
	}
}
