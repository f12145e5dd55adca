package daemon

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// One of two nodes without a fence device has no leader when the other is gone. Tools read and write its attributes all
// the same, also across a restart of its node process; all else is refused. The writes are committed when the other is back.
func TestLive_ToolsWithoutLeader(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	a, b := newMachine(t), newMachine(t)
	da, db := a.runs(), b.runs()
	must(t, a.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: a.links()}))
	token, err := a.client().Token(ctx, api.TokenRequest{Node: "beta"})
	must(t, err)
	must(t, b.client().Join(ctx, api.JoinRequest{Token: token.Token, Node: "beta", Links: b.links()}))
	a.wait(da, func(l *api.Local) bool { return l.Quorate && len(l.Voters) == 2 })
	b.stop(db)
	a.wait(da, func(l *api.Local) bool { return !l.Quorate })

	tool := func() *client.Client { return a.client().Prompt() }
	permanent := func(node, name string) error {
		_, err := editor.Change(ctx, &editor.Live{Client: tool()}, editor.Options{Scope: client.Scope{Node: node}}, func(doc *cib.Document) error {
			cib.SetValue(&doc.Config, &doc.Config.Node(node).Attributes, "nodes-"+node, name, "5")
			return nil
		})
		return err
	}
	check := func(c *client.Client, stale bool, x, score string) {
		t.Helper()
		s, err := c.State(ctx, stale)
		must(t, err)
		got, _ := cib.Value(s.Document.Config.Node("alpha").Attributes, "master-db")
		if v := s.TransientValue("alpha", "x"); v.Value != x || got != score {
			t.Fatalf("x = %q and the score is %q, want %q and %q", v.Value, got, x, score)
		}
	}
	must(t, tool().SetAttribute(ctx, command.Attribute{Node: "alpha", Name: "x", Value: "1"}))
	must(t, tool().SetAttribute(ctx, command.Attribute{Node: "alpha", Name: "x", Value: "value++"}))
	must(t, permanent("alpha", "master-db"))
	check(tool(), false, "2", "5")
	check(a.client(), true, "", "")

	first, err := a.client().Local(ctx)
	must(t, err)
	must(t, killChild(da.cmd.Process.Pid))
	a.wait(da, func(l *api.Local) bool { return l.Started.After(first.Started) && l.Applied >= first.Applied })
	check(tool(), false, "2", "5")
	for name, err := range map[string]error{
		"attribute of another node": tool().SetAttribute(ctx, command.Attribute{Node: "beta", Name: "x", Value: "1"}),
		"score of another node":     permanent("beta", "master-db"),
		"own permanent attribute":   permanent("alpha", "data-status"),
	} {
		if refusal := (*client.Error)(nil); !errors.As(err, &refusal) || refusal.Reply.Code != api.CodeNoQuorum {
			t.Errorf("%s: %v, want a refusal for want of quorum", name, err)
		}
	}

	b.runs()
	a.wait(da, func(*api.Local) bool {
		s, err := a.client().State(ctx, true)
		return err == nil && len(s.Document.Config.Node("alpha").Attributes) > 0
	})
	check(b.client(), false, "2", "5")
}
