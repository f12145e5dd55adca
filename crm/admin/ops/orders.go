// Package ops carries out what an operator orders: start, stop, move, ban, clear, restart, cleanup, standby, tickets and
// their like. Each order is a row of Orders and one function; the shell, the compatibility tools, the API and the web
// page all call Do. Nothing here prints.
package ops

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
)

// Target is the kind of thing that an order is given to.
type Target string

// The targets of orders.
const (
	Resource Target = "resource"
	Node     Target = "node"
	Ticket   Target = "ticket"
)

// Order is one thing that an operator can order.
type Order struct {
	Target Target
	Name   string
	// Verb is the right that it needs. The cluster checks what is really changed; this is for refusing early.
	Verb acl.Verb
	// TakesNode and TakesTime say that Request.Node and Request.Until mean something to it.
	TakesNode, TakesTime bool
	// Weakens says that it may take protection away. Front ends for people try it on an admin.Draft first, and warn.
	Weakens bool

	run func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error)
}

// Orders lists all orders.
var Orders = []Order{
	{Target: Resource, Name: "start", Verb: acl.ResourceStart, run: setRole("Started")},
	{Target: Resource, Name: "stop", Verb: acl.ResourceStop, Weakens: true, run: setRole("Stopped")},
	{Target: Resource, Name: "restart", Verb: acl.ResourceStop, TakesNode: true, run: restart},
	{Target: Resource, Name: "promote", Verb: acl.ResourceStart, run: setPromotion("Promoted", "Master")},
	{Target: Resource, Name: "demote", Verb: acl.ResourceStop, Weakens: true, run: setPromotion("Unpromoted", "Slave")},
	{Target: Resource, Name: "move", Verb: acl.ResourceMove, TakesNode: true, TakesTime: true, run: move},
	{Target: Resource, Name: "ban", Verb: acl.ResourceMove, Weakens: true, TakesNode: true, TakesTime: true, run: ban},
	{Target: Resource, Name: "clear", Verb: acl.ResourceMove, TakesNode: true, run: clearMoves},
	{Target: Resource, Name: "manage", Verb: acl.ResourceManage, Weakens: true, run: setMeta("is-managed", "true")},
	{Target: Resource, Name: "unmanage", Verb: acl.ResourceManage, Weakens: true, run: setMeta("is-managed", "false")},
	{Target: Resource, Name: "maintenance", Verb: acl.ResourceManage, Weakens: true, run: setMeta("maintenance", "true")},
	{Target: Resource, Name: "ready", Verb: acl.ResourceManage, Weakens: true, run: setMeta("maintenance", "false")},
	{Target: Resource, Name: "cleanup", Verb: acl.HistoryForget, TakesNode: true, run: forget(true)},
	{Target: Resource, Name: "refresh", Verb: acl.HistoryForget, TakesNode: true, run: forget(false)},
	{Target: Resource, Name: "clearstate", Verb: acl.FenceConfirm, TakesNode: true, run: confirmStopped},

	{Target: Node, Name: "standby", Verb: acl.NodeStandby, Weakens: true, run: standby},
	{Target: Node, Name: "online", Verb: acl.NodeStandby, run: backOnline},
	{Target: Node, Name: "maintenance", Verb: acl.NodeMaintenance, Weakens: true, run: setNodeAttribute("maintenance", "true")},
	{Target: Node, Name: "ready", Verb: acl.NodeMaintenance, Weakens: true, run: setNodeAttribute("maintenance", "off")},
	{Target: Node, Name: "fence", Verb: acl.FenceRequest, run: fence},
	{Target: Node, Name: "clearstate", Verb: acl.FenceConfirm, run: confirmDown},

	{Target: Ticket, Name: "grant", Verb: acl.TicketWrite, run: changeTicket},
	{Target: Ticket, Name: "revoke", Verb: acl.TicketWrite, run: changeTicket},
	{Target: Ticket, Name: "standby", Verb: acl.TicketWrite, run: changeTicket},
	{Target: Ticket, Name: "activate", Verb: acl.TicketWrite, run: changeTicket},
	{Target: Ticket, Name: "delete", Verb: acl.TicketWrite, run: changeTicket},
	{Target: Ticket, Name: "set", Verb: acl.TicketWrite, run: changeTicket},
}

// Request is an order with its arguments. An order ignores the fields that are not for it.
type Request struct {
	Target Target
	Order  string
	// Names are the resources or tags, the nodes, or the ticket. Only cleanup and refresh take none, and then mean all.
	Names []string
	// Message goes into the record of the change. Without one the order is recorded in its own words.
	Message string

	// Node is where a resource is moved to, banned from, cleared for, restarted or cleaned up.
	Node string
	// Until is when a move or a ban ends by itself. Zero means never.
	Until time.Time
	// Promoted restricts move, ban and clear to the promoted role.
	Promoted bool
	// MustMove refuses a move to the node where the resource runs, with ErrAlreadyThere. Otherwise that binds it there.
	MustMove bool
	// Futile accepts a move or a ban that can have no effect, as Pacemaker's tool does: one that is over, or is for a role that there is not.
	Futile bool
	// Expired restricts clear to what has ended already; AnyMove has it remove a move also if that is to another node.
	Expired, AnyMove bool
	// Operation and IntervalMS restrict cleanup to the failures of one operation.
	Operation  string
	IntervalMS int64
	// Timeout bounds the whole of a restart. Zero means DefaultTimeout for the stop, and again for the start.
	Timeout time.Duration
	// UntilReboot has a standby end when the node restarts.
	UntilReboot bool
	// FenceAction is "off" or "reboot". Empty means what the cluster is configured to do.
	FenceAction string
	// Attributes are what "set" gives a ticket, all in one step. An empty value deletes the attribute.
	Attributes []cib.Attr
}

// Result says what an order has done.
type Result struct {
	// Resources are those that were changed; of cleanup and refresh their names in the history.
	Resources []string
	// Node is the node that was meant, by its configured name.
	Node string
	// Constraints are the ids of those that were made or removed.
	Constraints []string
	// Effects say which resources change their places by a move, a ban or a clear, as the policy plans it.
	Effects []string
	// Warnings say why the order, though it is recorded, may not do what was meant.
	Warnings []string
}

// Find returns the order of a name.
func Find(target Target, name string) (*Order, error) {
	var names []string
	for i := range Orders {
		o := &Orders[i]
		if o.Target != target {
			continue
		}
		if o.Name == name {
			return o, nil
		}
		names = append(names, o.Name)
	}
	return nil, admin.Failf("bad-usage", "order=%q is none of %s", name, strings.Join(names, ", "))
}

// Do carries out an order. It returns when the order is recorded; only a restart waits for what comes of it.
func Do(ctx context.Context, c admin.Cluster, r Request) (*Result, error) {
	o, err := Find(r.Target, r.Order)
	switch {
	case err != nil:
		return nil, err
	case r.Node != "" && !o.TakesNode:
		return nil, admin.Failf("bad-usage", "%s takes no node", o.Name)
	case !r.Until.IsZero() && !o.TakesTime:
		return nil, admin.Failf("bad-usage", "%s takes no time", o.Name)
	case r.Promoted && o.Verb != acl.ResourceMove:
		return nil, admin.Failf("bad-usage", "%s is not for the promoted role alone", o.Name)
	case slices.Contains(r.Names, ""):
		return nil, &admin.NotFoundError{Kind: string(o.Target)}
	case len(r.Names) == 0 && o.Verb != acl.HistoryForget:
		return nil, admin.Failf("bad-usage", "%s needs the name of a %s", o.Name, o.Target)
	}
	if err := checkEnd(r.Until); err != nil && !r.Futile {
		return nil, err
	}
	r.Message = cmp.Or(r.Message, strings.TrimSpace(o.Name+" "+strings.Join(r.Names, " ")+" "+r.Node))
	return o.run(ctx, c, &r)
}

// only returns the name of an order that takes one.
func (r *Request) only() (string, error) {
	if len(r.Names) != 1 {
		return "", admin.Failf("bad-usage", "%s takes one %s", r.Order, r.Target)
	}
	return r.Names[0], nil
}
