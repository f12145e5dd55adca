package daemon

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// stoppedBeta makes a cluster of two, has beta stop in order, and then the entry applied.
func stoppedBeta(t *testing.T, e *command.Entry) (a, b *machine) {
	t.Helper()
	a, b = newMachine(t), newMachine(t)
	a.found()
	da, db := a.runs(), b.runs()
	reply, err := a.client().Token(t.Context(), api.TokenRequest{Node: "beta"})
	must(t, err)
	must(t, b.client().Join(t.Context(), api.JoinRequest{Token: reply.Token, Node: "beta", Links: b.links()}))
	b.wait(db, func(l *api.Local) bool { return len(l.Voters) == 2 && l.Quorate })
	must(t, b.client().Stop(t.Context()))
	<-db.done
	a.wait(da, func(l *api.Local) bool { return len(l.Voters) == 1 && l.Quorate && l.Role == "leader" })
	_, err = a.client().Propose(t.Context(), e)
	must(t, err)
	return a, b
}

// A node learns its new name from the log, and keeps it when it applies the older entries again.
func TestRenamed(t *testing.T) {
	t.Parallel()
	_, b := stoppedBeta(t, &command.Entry{Kind: command.KindMemberRename, MemberRename: &command.MemberRename{Name: "beta", To: "delta"}})
	b.wait(b.start(), func(l *api.Local) bool {
		return l.Node == "delta" && l.Quorate && strings.Join(l.Voters, " ") == "alpha delta"
	})
}

// From another address a removed node is told while a join token is open.
func TestRemoved_ReturnsElsewhere(t *testing.T) {
	t.Parallel()
	a, b := stoppedBeta(t, &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: "beta"}})
	b.configure(fmt.Sprintf("[bind]\nlan = %q\n", newMachine(t).address))
	_, err := a.client().Token(t.Context(), api.TokenRequest{})
	must(t, err)
	b.wait(b.start(), func(l *api.Local) bool { return strings.Contains(l.Waits, "and is in none now") })
}
