package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// TestRemoved_Returns: a node dies while it runs a service, is removed, and is started again with all that it had. It learns that it was removed, though
// nobody connects to it, stops the service, says so to who asks, and can join again at once.
func TestRemoved_Returns(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	a, b := newMachine(t), newMachine(t)
	for _, m := range []*machine{a, b} {
		dir := filepath.Join(m.paths.Root, "agents")
		must(t, os.MkdirAll(filepath.Join(dir, "test"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "test", "s"), []byte(`#!/bin/sh
cd "${0%/*}"
case "$1" in
start) : >active;;
stop) rm -f active;;
monitor) [ -e active ] || exit 7;;
*) exit 3;;
esac
`), 0o755))
		m.configure(fmt.Sprintf("agent-dirs = [%q]\n", dir))
	}
	da := a.runs()
	must(t, a.client().Init(ctx, api.InitRequest{Cluster: "web", Node: "alpha", Links: a.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="s" class="ocf" provider="test" type="s"/></resources>
<constraints><rsc_location id="l" rsc="s" node="alpha" score="-INFINITY"/></constraints></configuration><status/></cib>`)}))
	a.wait(da, func(l *api.Local) bool { return l.Leader != "" && l.Applied > 0 && l.Committed >= l.Applied })
	join := func() {
		t.Helper()
		reply, err := a.client().Token(ctx, api.TokenRequest{Node: "beta"})
		must(t, err)
		must(t, b.client().Join(ctx, api.JoinRequest{Token: reply.Token, Node: "beta", Links: b.links()}))
	}
	db := b.runs()
	join()
	active := func() bool {
		_, err := os.Stat(filepath.Join(b.paths.Root, "agents", "test", "active"))
		return err == nil
	}
	b.wait(db, func(*api.Local) bool { return active() })

	// Without a vote it takes no quorum with it.
	s, err := a.client().State(ctx, false)
	must(t, err)
	found, _ := cib.FindObject(&s.Document.Config, cib.KindNode, "beta")
	node := found.Clone()
	node.Node.Voter = "no"
	_, err = a.client().Propose(ctx, &command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true,
		Changes: []cib.Change{{Kind: cib.KindNode, ID: "beta", Object: &node}}}})
	must(t, err)
	a.wait(da, func(l *api.Local) bool { return slices.Equal(l.Voters, []string{"alpha"}) })
	lose := func() {
		t.Helper()
		b.stop(db)
		a.wait(da, func(l *api.Local) bool { return len(l.Peers) == 1 && l.Peers[0].State == "lost" })
		for {
			_, err := a.client().Propose(ctx, &command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: "beta"}})
			if err == nil {
				break
			}
			time.Sleep(20 * time.Millisecond) // until the cluster has recorded the loss
			if ctx.Err() != nil {
				t.Fatal(err)
			}
		}
	}
	lose()

	// When it is back, it tells what it had recorded last.
	db = b.start()
	for after := uint64(0); ; {
		s, err := a.client().Wait(ctx, after, patience)
		must(t, err)
		if f := s.Fencing[len(s.Fencing)-1]; f.Evidence != nil && strings.Contains(strings.Join(f.Evidence.Last, "\n"), "agent-run") {
			break
		}
		after = s.Index
	}
	b.wait(db, func(l *api.Local) bool { return l.Leader == "alpha" && active() })
	lose()
	_, err = a.client().Propose(ctx, &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: "beta"}})
	must(t, err)

	if !active() {
		t.Fatal("the service has ended with the daemon: nothing is left to stop")
	}
	db = b.start()
	b.wait(db, func(l *api.Local) bool {
		return strings.Contains(l.Waits, "beta was removed from the cluster web") && !active()
	})
	_, err = b.client().State(ctx, false)
	var told *client.Error
	if !errors.As(err, &told) || !strings.Contains(told.Reply.Message, "was removed from the cluster web") || !strings.Contains(told.Reply.Hint, "crm cluster join") {
		t.Errorf("State() = %v, want the removal and what to do", err)
	}
	join()
	b.wait(db, func(l *api.Local) bool { return l.Leader == "alpha" && active() })
}

// One of two nodes is removed while both run, be it the leader or not: it gives up its vote first, and the other goes on.
func TestRemoved_OfTwo(t *testing.T) {
	t.Parallel()
	for _, leaves := range []string{"beta", "alpha"} {
		t.Run(leaves, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
			defer cancel()
			a, b := newMachine(t), newMachine(t)
			a.found()
			da, db := a.runs(), b.runs()
			reply, err := a.client().Token(ctx, api.TokenRequest{Node: "beta"})
			must(t, err)
			must(t, b.client().Join(ctx, api.JoinRequest{Token: reply.Token, Node: "beta", Links: b.links()}))
			stays, ds := a, da
			if leaves == "alpha" {
				stays, ds = b, db
			}
			stays.wait(ds, func(l *api.Local) bool { return len(l.Voters) == 2 && l.Leader == "alpha" && l.Quorate })
			// A removal that is refused changes nothing.
			_, err = stays.client().Propose(ctx, &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: "gamma"}})
			if err == nil {
				t.Error("a node that is not there was removed")
			}
			_, err = stays.client().Propose(ctx, &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: leaves}})
			if err != nil {
				t.Fatalf("%v\n%s\n%s", err, da.out, db.out)
			}
			stays.wait(ds, func(l *api.Local) bool { return len(l.Voters) == 1 && len(l.Peers) == 0 && l.Quorate })
			_, err = stays.client().Propose(ctx, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{}})
			must(t, err)
		})
	}
}

// Of three nodes one went on alone and removed the others. One of these hears that from it alone, which is too little, until an
// administrator has it leave; then it can join again.
func TestRemoved_LeavesInDoubt(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	a, b, c := newMachine(t), newMachine(t), newMachine(t)
	a.found()
	da, db, dc := a.runs(), b.runs(), c.runs()
	join := func(m *machine, name string) {
		t.Helper()
		reply, err := a.client().Token(ctx, api.TokenRequest{Node: name})
		must(t, err)
		must(t, m.client().Join(ctx, api.JoinRequest{Token: reply.Token, Node: name, Links: m.links()}))
	}
	removes := func(m *machine, name string) bool {
		_, err := m.client().Propose(ctx, &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: name}})
		return err == nil
	}
	join(b, "beta")
	join(c, "gamma")
	three := func(l *api.Local) bool { return len(l.Voters) == 3 && l.Quorate }
	a.wait(da, three)
	c.wait(dc, three)
	b.stop(db)
	c.stop(dc)
	a.wait(da, func(*api.Local) bool {
		_, err := a.client().Recover(ctx, api.RecoverRequest{Dead: []string{"beta", "gamma"}})
		return err == nil
	})
	a.wait(da, func(*api.Local) bool { return removes(a, "gamma") })

	dc = c.start()
	c.wait(dc, func(l *api.Local) bool { return strings.Contains(fmt.Sprint(l.Waits, l.Warnings), "crm cluster leave") })
	removes(c, "gamma") // the process ends, perhaps before it answers
	c.wait(dc, func(l *api.Local) bool { return l.Node == "" && strings.Contains(l.Waits, "gamma was removed") })
	join(c, "gamma")
}
