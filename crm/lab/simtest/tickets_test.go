package simtest

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// manualTicket stands for the lease of a manual ticket of booth, whose expiry has passed from the start.
const manualTicket time.Duration = -1

// grant has the ticket granted for a time from now on, or by hand with 0, and gives the cluster a moment.
func (w *world) grant(lease time.Duration) {
	t := cib.TicketState{ID: "site", Granted: "true"}
	if lease > 0 {
		t.Set(cib.TicketExpires, strconv.FormatInt(epoch.Add(w.now+lease).Unix(), 10))
	}
	if lease == manualTicket {
		t.Set(cib.TicketExpires, "1")
		t.Set(cib.TicketMode, cib.TicketManual)
		t.Set("owner", "7")
		t.Set("term", "0")
	}
	names := []string{"granted", cib.TicketExpires, cib.TicketMode, "owner", "term"}
	w.operator.do("grant", func(s *command.State) *command.Entry {
		return s.TicketEntry(&t, command.TicketUpdate{Names: names}, epoch)
	}, nil)
	w.run(w.now + 5*time.Second)
}

// withTicket runs a script in which "solo" needs a ticket that is granted for a time.
func withTicket(t *testing.T, lease time.Duration, script func(w *world, runs func() bool)) {
	t.Helper()
	for seed := uint64(1); seed <= 2; seed++ {
		cfg := Config{Seed: seed, Nodes: 1 + int(seed), kind: fencePlain, script: func(w *world) {
			w.grant(lease)
			w.operator.do("constraint", func(s *command.State) *command.Entry {
				doc := s.Document.Clone()
				doc.Config.Constraints = append(doc.Config.Constraints, cib.Constraint{Kind: cib.Ticket, ID: "needs", Resource: "solo", Ticket: "site"})
				return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(s.Document, doc), Force: true}}
			}, nil)
			w.run(w.now + 5*time.Second)
			runs := func() bool { return len(w.ledger.holders("solo")) > 0 }
			script(w, runs)
			w.grant(0)
			w.want(runs(), "the service does not run with a new grant")
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

func TestTicket_Expires(t *testing.T) {
	withTicket(t, 20*time.Second, func(w *world, runs func() bool) {
		w.grant(30 * time.Second)
		w.run(w.now + 22*time.Second)
		w.want(runs(), "the service has stopped though the ticket was renewed")
		w.run(w.now + 6*time.Second)
		w.want(!runs(), "the service runs after the expiry")
	})
}

// A grant by booth outlives the restart of all node processes, and not that of all machines. A grant by hand outlives both.
func TestTicket_ColdStart(t *testing.T) {
	for _, lease := range []time.Duration{time.Hour, manualTicket, 0} {
		withTicket(t, lease, func(w *world, runs func() bool) {
			for _, m := range w.machines {
				m.kill(true)
			}
			for _, m := range w.machines {
				m.start()
			}
			w.run(w.now + 15*time.Second)
			w.want(runs(), "the service has stopped with the node processes")
			began := w.ledger.row("solo").began
			w.coldStart()
			w.run(w.now + 30*time.Second)
			started := w.ledger.row("solo").began != began
			w.want(started == (lease == 0), "after a cold start with a lease of %v the service was started: %v", lease, started)
			owner := "unknown"
			w.operator.do("look", func(s *command.State) *command.Entry {
				owner = s.Document.Status.Tickets[0].Get("owner")
				return s.TicketEntry(&cib.TicketState{ID: "site"}, command.TicketUpdate{Names: []string{"standby"}}, epoch)
			}, nil)
			w.run(w.now + 5*time.Second)
			w.want(owner == "", "after a cold start booth would find the owner %q", owner)
		})
	}
}
