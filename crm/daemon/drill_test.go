package daemon

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// A node whose links are pulled is not heard any more, fences nobody meanwhile, and is back at once when the drill ends, though no connection reaches it.
func TestDrill(t *testing.T) {
	c := newHandCluster(t)
	reachable := func(l *api.Local) bool { return len(l.Peers) == 1 && l.Peers[0].State == "reachable" }
	reply, err := c.a.client().Drill(c.ctx, api.DrillRequest{Nodes: []string{"beta"}, Time: 5 * time.Minute})
	must(t, err)
	if reply.Begins.IsZero() {
		t.Error("nobody says when it begins")
	}
	c.a.wait(c.da, func(l *api.Local) bool { return !reachable(l) })
	// Who looks at the node that is cut off is told why, and not to go on without the others, which are well.
	c.b.wait(c.db, func(l *api.Local) bool { return strings.Contains(l.Waits, "cut off for a drill") })
	if _, err := c.b.client().Recover(c.ctx, api.RecoverRequest{Dead: []string{"alpha"}}); err == nil || !strings.Contains(err.Error(), "cut off for a drill") {
		t.Errorf("in a drill a node goes on alone: %v", err)
	}
	_, err = c.a.client().Drill(c.ctx, api.DrillRequest{Nodes: []string{"beta"}})
	must(t, err)
	c.a.wait(c.da, reachable)
	list, err := c.a.client().Audits(c.ctx, audit.Query{Event: "drill"})
	must(t, err)
	records := 0
	for _, a := range list {
		if a.Node == "beta" {
			records = len(a.Lines)
		}
	}
	if records != 1 {
		t.Errorf("beta has %d records of the drill", records)
	}
	if _, err := c.a.client().Drill(c.ctx, api.DrillRequest{Nodes: []string{"gamma"}, Time: time.Minute}); err == nil {
		t.Error("a node that is not there lost its links")
	}
}

// With its disk full for a drill each node process ends, until quorated is started anew.
func TestDrill_Disk(t *testing.T) {
	c := newHandCluster(t)
	_, err := c.a.client().Drill(c.ctx, api.DrillRequest{Nodes: []string{"beta"}, Time: 10 * time.Minute, Disk: true})
	must(t, err)
	c.a.wait(c.da, func(*api.Local) bool {
		return strings.Count(c.db.out.String(), "quorated: raft log: no space left") >= 3
	})
	c.b.stop(c.db)
	c.b.wait(c.b.runs(), func(l *api.Local) bool { return l.Quorate })
}

// What is on its way while a link is pulled comes later, and the time ends without anybody.
func TestLinkCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c linkCut
		a, b := net.Pipe()
		near := &wire{Conn: a, cable: &c, closed: make(chan struct{})}
		if c.dead(0) || c.alone() {
			t.Error("a link is dead before the drill")
		}
		began := time.Now()
		c.pull(map[membership.LinkID]netip.Addr{0: near.at}, true, time.Second, time.Minute)
		time.Sleep(2 * time.Second)
		n := network{}
		n.cable.pull(map[membership.LinkID]netip.Addr{}, true, 0, time.Minute)
		synctest.Wait()
		if !c.dead(0) || c.dead(1) || !c.alone() || !n.spared(&agents.Request{Agent: agents.Ref{Class: agents.ClassFence}, Operation: agents.OpReboot}) ||
			n.spared(&agents.Request{Agent: agents.Ref{Class: agents.ClassFence}, Operation: agents.OpMonitor}) {
			t.Error("the link is not dead, or the node would fence others")
		}
		n.cable.mend()
		go func() { _, _ = b.Write([]byte("x")) }()
		buf := make([]byte, 1)
		if _, err := near.Read(buf); err != nil || time.Since(began) != 61*time.Second {
			t.Errorf("read after %v: %v", time.Since(began), err)
		}
		c.pull(map[membership.LinkID]netip.Addr{0: near.at}, true, 0, time.Minute)
		time.Sleep(time.Second)
		go func() { time.Sleep(time.Second); near.Close() }()
		if _, err := near.Write(buf); err == nil || time.Since(began) != 63*time.Second {
			t.Errorf("write to a closed connection after %v: %v", time.Since(began), err)
		}
		c.mend()
	})
}

// The log goes on over the other link when one dies without a word: no connection tells of that for ten seconds.
func TestDrill_LogTakesTheOtherLink(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	a, b := newMachine(t), newMachine(t)
	two := func(m *machine) []api.Link {
		other := m.address.As4()
		other[2] ^= 1
		return append(m.links(), api.Link{Name: "other", Address: netip.AddrFrom4(other).String()})
	}
	da := a.runs()
	must(t, a.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: two(a)}))
	token, err := a.client().Token(ctx, api.TokenRequest{Node: "beta"})
	must(t, err)
	db := b.runs()
	must(t, b.client().Join(ctx, api.JoinRequest{Token: token.Token, Node: "beta", Links: two(b)}))
	state := func(l *api.Local, link string) string {
		for _, p := range l.Peers {
			for _, k := range p.Links {
				if k.Link == link {
					return k.State
				}
			}
		}
		return ""
	}
	for _, link := range []string{"lan", "other"} {
		for m, d := range map[*machine]*daemonProcess{a: da, b: db} {
			m.wait(d, func(l *api.Local) bool {
				return l.Leader != "" && len(l.Voters) == 2 && state(l, "lan") == "up" && state(l, "other") == "up"
			})
		}
		_, err = a.client().Drill(ctx, api.DrillRequest{Nodes: []string{"alpha", "beta"}, Links: []string{link}, Time: 5 * time.Minute})
		must(t, err)
		a.wait(da, func(l *api.Local) bool { return state(l, link) == "dead" })
		_, err = a.client().Propose(ctx, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: "nothing"}})
		must(t, err)
		_, err = a.client().Drill(ctx, api.DrillRequest{Nodes: []string{"alpha", "beta"}})
		must(t, err)
	}
}
