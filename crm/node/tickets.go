package node

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// ticketLeases is the leader's duty to revoke tickets that were granted with an expiry: when that has passed, and after
// a cold start of the cluster. Another site may hold the ticket by then, and whoever would say so may not run here.
type ticketLeases struct {
	n    *Node
	term uint64 // in which the leader has looked for a cold start
	// void are the expiries, by ticket, of the grants and of booth's records from before a cold start that are still there.
	void map[string]string
	// again is when revocations may be proposed the next time.
	again membership.Instant
}

// due lists the tickets to revoke.
func (l *ticketLeases) due() (list []cib.TicketState) {
	for _, t := range l.n.con.state.Document.Status.Tickets {
		if !t.Volatile() && !t.OfBooth() || l.void[t.ID] != t.Get(cib.TicketExpires) {
			delete(l.void, t.ID)
		}
		if l.void[t.ID] != "" || t.Expired(l.n.wall) {
			list = append(list, t)
		}
	}
	return list
}

// revoke proposes the revocations that are due, and reports whether there are any. The leader does nothing else until
// they are applied: it would start what another site may run, and admit the nodes by which a cold start is recognised.
func (l *ticketLeases) revoke() bool {
	n := l.n
	if l.term != n.con.role.Term {
		l.term, l.void = n.con.role.Term, map[string]string{}
		if tickets := n.con.state.Document.Status.Tickets; len(tickets) > 0 && l.coldStart() {
			for i := range tickets {
				l.void[tickets[i].ID] = tickets[i].Get(cib.TicketExpires)
			}
		}
	}
	due := l.due()
	if len(due) == 0 || n.now < l.again {
		return len(due) > 0
	}
	l.again = n.now.Add(resendAfter)
	for _, t := range due {
		reason := "its expiry has passed"
		if !t.Expired(n.wall) {
			reason = "it was not renewed since the whole cluster was down"
		}
		if cib.IsTrue(t.Granted) {
			n.note(Warn, "a ticket is revoked", "ticket", t.ID, "reason", reason)
		}
		update := command.TicketUpdate{Names: []string{"granted"}, IfExpires: t.Get(cib.TicketExpires)}
		if l.void[t.ID] != "" && t.OfBooth() {
			update.Names = append(update.Names, boothRecord(&t)...)
		}
		e := n.con.state.TicketEntry(&cib.TicketState{ID: t.ID, Granted: "false"}, update, n.wall)
		e.Actor, e.Time = "cluster", wallMS(n.wall)
		n.con.proposeOwn(n.now, e)
	}
	return true
}

// boothRecord names the attributes that booth and geostore have written. booth relies on their loss in a cold start: if it
// finds its own site as the owner of a manual ticket, it grants that again, whichever site has it by then.
func boothRecord(t *cib.TicketState) (names []string) {
	for _, a := range t.Extra {
		if a.Name != cib.TicketMode {
			names = append(names, a.Name)
		}
	}
	return names
}

// coldStart reports whether no node that runs services has been up all the time.
func (l *ticketLeases) coldStart() bool {
	n, s := l.n, l.n.con.state
	return !slices.ContainsFunc(n.mem.view(), func(v controller.NodeView) bool {
		m, c := s.Member(v.Name), s.Document.Config.Node(v.Name)
		if m == nil || c == nil || c.Witness || m.Incarnation == 0 {
			return false
		}
		restarted := v.Name == n.cfg.Name && n.cfg.Restarted && m.Boot == n.cfg.Boot
		return restarted || !v.Lost && !v.Left && m.Incarnation == v.Incarnation
	})
}

// nextTick returns when revoke has something to do, and whether it holds up the leader now.
func (l *ticketLeases) nextTick() (next membership.Instant, holds bool) {
	n := l.n
	if len(l.due()) > 0 {
		return max(l.again, n.now), true
	}
	next = never
	for _, t := range n.con.state.Document.Status.Tickets {
		if end, leased := t.Lease(); leased {
			next = min(next, n.now.Add(min(end.Sub(n.wall), time.Hour)))
		}
	}
	return next, false
}
