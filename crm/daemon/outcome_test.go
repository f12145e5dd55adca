package daemon

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

// A leader takes a change into its log and loses its quorum. The change is made when the other node is back, so its client must not have
// been told "no-quorum", which says that nothing was changed.
func TestPropose_QuorumLostOnTheWay(t *testing.T) {
	t.Parallel()
	c := newHandCluster(t)
	c.a.wait(c.da, func(l *api.Local) bool { return len(l.Voters) == 2 && l.Quorate })
	other, err := childOf(c.db.cmd.Process.Pid)
	must(t, err)
	must(t, syscall.Kill(other, syscall.SIGSTOP))
	a := command.Attribute{Node: "alpha", Name: "n", Value: "1"}
	err = c.a.client().SetAttribute(c.ctx, a)
	_ = syscall.Kill(other, syscall.SIGCONT) // its runner may have replaced it
	var told *client.Error
	if !errors.As(err, &told) {
		must(t, err) // a signal takes a moment
		return
	}
	c.a.wait(c.da, func(l *api.Local) bool { return l.Quorate && l.Leader != "" })
	s, err := c.a.client().State(c.ctx, false)
	if must(t, err); s.HasAttribute(&a) && told.Reply.Code != api.CodeUnknown {
		t.Errorf("the change was made, and its client was told %+v", told.Reply)
	}
	if told.Reply.Code == api.CodeUnknown { // and an auditor is not told that it was refused
		c.a.wait(c.da, func(*api.Local) bool {
			list, _ := c.a.client().Audits(c.ctx, audit.Query{Node: "alpha", Event: "change"})
			return len(list) == 1 && strings.Contains(strings.Join(list[0].Lines, ""), `"unknown":true`)
		})
	}
}
