package daemon

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// How long an entry waits for the record of its intent.
const (
	intentTime       = 8 * time.Second    // one that is refused without it; a busy disk must not fail a change
	intentRetry      = time.Second        // until it is asked for again while the disk does not answer
	urgentIntentTime = audit.Patience / 5 // one that goes on without it
)

// intentWriter writes a durable record and returns its number.
type intentWriter func(ctx context.Context, data map[string]any) (uint64, error)

// writeIntent has the intent of an entry on the disk, and returns the number of its record. An entry that is urgent
// goes on without, and gets 0; any other one is refused.
func writeIntent(ctx context.Context, write intentWriter, data map[string]any, urgent bool) (uint64, error) {
	limit := intentTime
	if urgent {
		limit = urgentIntentTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		seq, err := write(ctx, audit.Fit(maps.Clone(data)))
		if err == nil || urgent {
			return seq, nil
		}
		// The error has come from another process, as text.
		if strings.Contains(err.Error(), audit.ErrLate.Error()) {
			select {
			case <-time.After(intentRetry):
				continue
			case <-ctx.Done():
			}
		}
		return 0, &server.StateError{Message: fmt.Sprintf("nothing was changed, because this node cannot write the audit record of the change: %v", err),
			Hint: "make the change on another node, or repair the disk of the audit log; fencing and revoking tickets work without it"}
	}
}

// needsNoRecord reports whether the safety or recovery of services may hang on an entry: fencing and its confirmation, the
// revocation and renewal of tickets, and what agents and their handlers write as root.
func needsNoRecord(s *command.State, e *command.Entry) bool {
	byRoot := e.Actor == "uid:0" || e.Who != nil && e.Who.Owner
	switch e.Kind {
	case command.KindAttributes, command.KindConfirmDown, command.KindConfirmStopped:
		return true
	case command.KindTickets:
		return !slices.ContainsFunc(e.Tickets, func(t cib.TicketState) bool { return usable(&t) && !renews(s, &t) })
	case command.KindForget, command.KindFail, command.KindMemberRemove:
		return byRoot
	case command.KindConfig:
		return byRoot && s != nil && len(e.Config.Secrets) == 0 &&
			!slices.ContainsFunc(e.Config.Changes, func(c cib.Change) bool { return !ofAgents(&s.Document.Config, &c) })
	default:
		return false
	}
}

func usable(t *cib.TicketState) bool { return cib.IsTrue(t.Granted) && !cib.IsTrue(t.Standby) }

// renews reports whether a ticket is a lease that the site has already. If its renewal were refused, the cluster would
// stop the services while booth keeps the ticket from the other site.
func renews(s *command.State, t *cib.TicketState) bool {
	return t.Volatile() && s != nil && slices.ContainsFunc(s.Document.Status.Tickets, func(old cib.TicketState) bool {
		return old.ID == t.ID && old.Volatile() && usable(&old)
	})
}

// ofAgents reports whether a change has the form of those that agents make: permanent attributes of a node, properties
// that the cluster itself does not read, and the constraint by which DRBD keeps stale data from being promoted.
func ofAgents(c *cib.Configuration, change *cib.Change) bool {
	old, _ := cib.FindObject(c, change.Kind, change.ID)
	switch change.Kind {
	case cib.KindConstraint:
		return strings.HasPrefix(change.ID, "drbd-fence-by-handler-")
	case cib.KindNode:
		if old.Node == nil || change.Object == nil || change.Object.Node == nil {
			return false
		}
		n := *change.Object.Node
		n.Attributes, n.Utilization, n.Layout = old.Node.Attributes, old.Node.Utilization, old.Node.Layout
		return old.Equal(&cib.Object{Node: &n})
	case cib.KindProperties:
		options := func(o *cib.Object) (list []string) {
			if o == nil || o.Set == nil {
				return nil
			}
			for _, p := range o.Set.Pairs {
				if option := cib.PropertyOption(p.Name); p.IDRef != "" || option != nil && !option.Internal {
					list = append(list, p.IDRef+p.Name+"="+p.Value)
				}
			}
			return list
		}
		return slices.Equal(options(&old), options(change.Object))
	default:
		return false
	}
}

// droppedFile has the number of audit records that the runner could not write since its start. It lies in memory, so it
// can be written when the disk cannot.
func (p Paths) droppedFile() string { return filepath.Join(p.Run, "audit-dropped") }

func (p Paths) setDropped(total uint64) error {
	return os.WriteFile(p.droppedFile(), strconv.AppendUint(nil, total, 10), 0o644)
}

// dropped reads that number; 0 = none, or it is being written.
func (p Paths) dropped() uint64 {
	text, _ := os.ReadFile(p.droppedFile())
	n, _ := strconv.ParseUint(string(text), 10, 64)
	return n
}
