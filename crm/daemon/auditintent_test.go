package daemon

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func TestWriteIntent(t *testing.T) {
	full := func(context.Context, map[string]any) (uint64, error) { return 0, syscall.ENOSPC }
	hangs := func(ctx context.Context, _ map[string]any) (uint64, error) { <-ctx.Done(); return 0, ctx.Err() }
	lateUntil := func(tries int) intentWriter {
		return func(_ context.Context, data map[string]any) (uint64, error) {
			if tries--; tries >= 0 || data["shortened"] == nil {
				return 0, errors.New("runner: " + audit.ErrLate.Error())
			}
			return 7, nil
		}
	}
	for _, row := range []struct {
		name            string
		write           intentWriter
		urgent, refused bool
		took            time.Duration
	}{
		{"a good disk", lateUntil(0), false, false, 0},
		{"a busy one", lateUntil(2), false, false, 2 * intentRetry},
		{"one that stays late", lateUntil(99), false, true, intentTime},
		{"a full one", full, false, true, 0},
		{"one that hangs", hangs, false, true, intentTime},
		{"urgent on a full one", full, true, false, 0},
		{"urgent on a late one", lateUntil(99), true, false, 0},
		{"urgent on one that hangs", hangs, true, false, urgentIntentTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			seq, err := writeIntent(t.Context(), row.write, map[string]any{"message": strings.Repeat("r", 270_000)}, row.urgent)
			if (err != nil) != row.refused || time.Since(began) != row.took || (seq == 7) != (!row.refused && !row.urgent) {
				t.Errorf("%s: record %d, %v after %v; want refused %v after %v", row.name, seq, err, time.Since(began), row.refused, row.took)
			}
		})
	}
}

func TestUrgent(t *testing.T) {
	doc := &cib.Document{Config: cib.Configuration{Nodes: []cib.Node{{ID: "1", Name: "a"}}}}
	cib.SetValue(&doc.Config, &doc.Config.Properties, cib.BootstrapSet, "fencing-enabled", "true")
	lease := func(id string) []cib.TicketState {
		return []cib.TicketState{{ID: id, Granted: "true", Extra: []cib.Attr{{Name: cib.TicketExpires, Value: "100"}}}}
	}
	doc.Status.Tickets = lease("held")
	change := func(edit func(c *cib.Configuration)) command.Entry {
		after := doc.Clone()
		edit(&after.Config)
		return command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(doc, after)}}
	}
	property := func(name string) command.Entry {
		return change(func(c *cib.Configuration) { cib.SetValue(c, &c.Properties, cib.BootstrapSet, name, "false") })
	}
	mark := func(c *cib.Configuration) {
		cib.SetValue(c, &c.Nodes[0].Attributes, "n", "pgsql-data-status", "LATEST")
	}
	for _, row := range []struct {
		name  string
		entry command.Entry
		whose string
	}{
		{"fencing", command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Name: "terminate"}}}, "uid:0 uid:5"},
		{"clearstate", command.Entry{Kind: command.KindConfirmDown}, "uid:0 uid:5"},
		{"a revocation", command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{Granted: "false"}, {Granted: "true", Standby: "true"}}}, "uid:0 uid:5"},
		{"a grant beside it", command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{Granted: "false"}, {Granted: "true"}}}, ""},
		{"a renewal", command.Entry{Kind: command.KindTickets, Tickets: lease("held")}, "uid:0 uid:5"},
		{"a new lease", command.Entry{Kind: command.KindTickets, Tickets: lease("other")}, ""},
		{"a lease is made endless", command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{ID: "held", Granted: "true"}}}, ""},
		{"a cleanup", command.Entry{Kind: command.KindForget}, "uid:0"},
		{"a certificate", command.Entry{Kind: command.KindAccessAdd}, ""},
		{"a permanent attribute", change(mark), "uid:0"},
		{"a role beside it", change(func(c *cib.Configuration) { mark(c); c.Targets = []cib.ACLTarget{{ID: "joe"}} }), ""},
		{"the address of a node", change(func(c *cib.Configuration) { c.Nodes[0].Links = []cib.NodeLink{{Link: "l"}} }), ""},
		{"a property of an agent", property("mysql_REPL_INFO"), "uid:0"},
		{"one of the cluster", property("fencing-enabled"), ""},
		{"the handler of DRBD", change(func(c *cib.Configuration) { c.Constraints = []cib.Constraint{{ID: "drbd-fence-by-handler-r0-ms"}} }), "uid:0"},
		{"another constraint", change(func(c *cib.Configuration) { c.Constraints = []cib.Constraint{{ID: "l"}} }), ""},
	} {
		for _, actor := range []string{"uid:0", "uid:5"} {
			row.entry.Actor = actor
			if got := needsNoRecord(&command.State{Document: doc}, &row.entry); got != strings.Contains(row.whose, actor) {
				t.Errorf("%s by %s: needsNoRecord() = %v", row.name, actor, got)
			}
		}
	}
}
