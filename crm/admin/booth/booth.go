// Package booth is what the ticket manager booth needs of the cluster: the mode of its tickets, and the
// before-acquire-handler that it asks before each grant and each renewal.
//
// When the handler of a renewal fails, booth offers the ticket to the other sites at once, without the wait of
// acquire-after. So the handler fails only when nothing that depends on the ticket is active here, or when the lease
// has run out. Until then it gives no answer, and booth does not renew.
package booth

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

const (
	// grace is how long a service may be without a place before its site gives the ticket up. A promotion score, for
	// one, comes only with the next monitor after a failover.
	grace = 30 * time.Second
	// overrun is the time after the end of a lease in which booth notices that end by itself.
	overrun = 5 * time.Second
	// attemptTime bounds one question to the cluster, and retryAfter is the pause before the next.
	attemptTime = 10 * time.Second
	retryAfter  = time.Second
)

const codeUnserved = "services-down"

// Check returns an error unless all that depends on the ticket would run in this site with it.
func Check(ctx context.Context, c admin.Cluster, ticket string) error {
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	if v.Local != nil && v.Local.StatusOnly {
		return admin.Failf(api.CodeDenied, "the ticket %s cannot be checked without the right config:read", ticket)
	}
	names, err := health.UnservedWith(v.Input(time.Now()), ticket)
	if err != nil || len(names) == 0 {
		return err
	}
	return admin.Failf(codeUnserved, "%s would not run in this site with the ticket %s", admin.Some(names), ticket).
		Next("crm explain RESOURCE --if 'ticket %s granted' says why", ticket)
}

// BeforeAcquire returns nil if booth may take or keep the ticket. ends is the end of the present lease; it lies in the
// past if there is none. A site that has to give the ticket up revokes it first, and waits for its loss-policy.
func BeforeAcquire(ctx context.Context, c admin.Cluster, ticket string, ends time.Time) error {
	giveUp := time.Now().Add(min(grace, time.Until(ends)/2))
	// retry waits for the next attempt, and reports false if there is none because the lease has run out.
	retry := func() bool {
		if !time.Now().Before(ends.Add(overrun)) {
			return false
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(retryAfter):
			return true
		}
	}
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptTime)
		err := Check(attempt, c, ticket)
		cancel()
		if err == nil {
			return nil
		}
		if admin.Code(err) == codeUnserved && !time.Now().Before(giveUp) {
			for !release(ctx, c, ticket) && retry() {
			}
			return err
		}
		if !retry() {
			return err
		}
	}
}

// release revokes the ticket, and reports whether it is certain that nothing uses it any more.
func release(ctx context.Context, c admin.Cluster, ticket string) bool {
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	v, err := c.Read(ctx)
	if err != nil {
		return false
	}
	o, err := health.Read(v, time.Now())
	if err != nil || !v.Quorate {
		return false
	}
	if t := o.Cluster.Tickets[ticket]; t != nil && t.Granted {
		// The next attempt sees whether it worked, and also the starts that were dispatched meanwhile.
		_, _ = ops.Do(ctx, c, ops.Request{Target: ops.Ticket, Order: "revoke", Names: []string{ticket}})
		return false
	}
	if len(o.Cluster.TicketUsers()[ticket]) > 0 {
		return false
	}
	if v.State == nil {
		return true
	}
	// The history may not show yet what an operation under way has done.
	return !slices.ContainsFunc(v.State.Pending, func(p command.Pending) bool {
		r := o.Cluster.Resource(p.Resource)
		return r != nil && p.Task != cib.OpMonitor && r.NeedsTicket(ticket, model.RolePromoted)
	})
}
