package server

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Limits of what clients put into the status, which every node keeps in memory and every decision reads. The node that
// takes a request checks them, so they hold at every feature level. Requests that come at the same time may pass
// together. A value that does not grow is always taken.
const (
	// maxAttributeBytes bounds the transient attributes of one node.
	maxAttributeBytes = 2 << 20
	// maxRecoveryBytes bounds those on which recovery depends. They have room of their own, so that an agent which
	// fills the other cannot prevent a promotion.
	maxRecoveryBytes = 8 << 20
	// maxTicketBytes bounds the states of all tickets.
	maxTicketBytes = 2 << 20
	// itemBytes is what an attribute or ticket counts beside its name and value.
	itemBytes = 64
)

// checkStatusSize refuses an entry that takes transient attributes or tickets past their limit.
func checkStatusSize(st *command.State, e *command.Entry) error {
	switch e.Kind {
	case command.KindAttributes:
		return checkAttributeSize(st, e.Attributes)
	case command.KindTickets:
		return checkTicketSize(st, e)
	default:
		return nil
	}
}

// forRecovery reports whether an attribute is a promotion score, a record of failures or an alarm.
func forRecovery(name string) bool {
	return strings.HasPrefix(name, "master-") || strings.HasPrefix(name, "fail-count-") ||
		strings.HasPrefix(name, "last-failure-") || command.Alarm(name)
}

func checkAttributeSize(st *command.State, list []command.Attribute) error {
	type room struct {
		node     string
		recovery bool
	}
	used := map[room]int{}
	for i := range list {
		a := &list[i]
		if a.Delete || a.Write || a.KeepValue || a.Orders() {
			continue
		}
		growth := itemBytes + len(a.Name) + len(a.Value)
		if old := st.TransientValue(a.Node, a.Name); old.Set {
			growth = len(a.Value) - len(old.Value)
		}
		if growth <= 0 {
			continue
		}
		at := room{a.Node, forRecovery(a.Name)}
		if _, counted := used[at]; !counted {
			used[at] = attributeBytes(st, at.node, at.recovery)
		}
		used[at] += growth
		most := maxAttributeBytes
		if at.recovery {
			most = maxRecoveryBytes
		}
		if used[at] > most {
			return fmt.Errorf("attribute %s: the transient attributes of %s would have more than %d bytes: delete some (crm node show %s)",
				a.Name, a.Node, most, a.Node)
		}
	}
	return nil
}

// attributeBytes counts a node's attributes of one kind, private ones and those that wait for their dampening too.
func attributeBytes(st *command.State, node string, recovery bool) (size int) {
	count := func(name, value string) {
		if forRecovery(name) == recovery {
			size += itemBytes + len(name) + len(value)
		}
	}
	if n := st.Document.Status.Node(node); n != nil {
		for i := range n.Attributes {
			for _, p := range n.Attributes[i].Pairs {
				count(p.Name, p.Value)
			}
		}
	}
	for i := range st.Attributes {
		for _, v := range st.Attributes[i].Values {
			if v.Node == node {
				count(st.Attributes[i].Name, v.Value)
			}
		}
	}
	return size
}

func checkTicketSize(st *command.State, e *command.Entry) error {
	known, used := map[string]cib.TicketState{}, 0
	for _, t := range st.Document.Status.Tickets {
		known[t.ID] = t
		used += ticketBytes(&t)
	}
	for _, t := range e.Tickets {
		old := known[t.ID]
		if u := e.TicketUpdate; u != nil {
			merged := old
			merged.ID, merged.Extra = t.ID, slices.Clone(old.Extra)
			merged.Merge(&t, u.Names, time.Now())
			t = merged
		}
		growth := ticketBytes(&t) - ticketBytes(&old)
		if growth <= 0 {
			continue
		}
		used += growth
		if used > maxTicketBytes {
			return fmt.Errorf("ticket %s: all tickets would have more than %d bytes: delete some (crm_ticket --cleanup)", t.ID, maxTicketBytes)
		}
	}
	return nil
}

// ticketBytes is the same whether a ticket is granted, revoked or in standby, so that none of these is refused.
func ticketBytes(t *cib.TicketState) int {
	if t.Forgotten() {
		return 0
	}
	size := len(t.ID) + max(itemBytes, len(t.Granted)+len(t.Standby)+len(t.LastGranted))
	for _, a := range t.Extra {
		size += itemBytes + len(a.Name) + len(a.Value)
	}
	return size
}
