package messages

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/daemon/peer/peertest"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// exchanges are those of three nodes, on a network that loses a part of what is sent.
type exchanges struct {
	nodes map[string]*Bus
	mu    sync.Mutex
	rand  *rand.Rand
	loss  float64
	cut   string // a node that nothing reaches
	index uint64
	told  []string
}

func newExchanges(ctx context.Context, loss float64) *exchanges {
	n := &exchanges{nodes: map[string]*Bus{}, rand: rand.New(rand.NewPCG(1, 2)), loss: loss}
	names := []string{"n1", "n2", "n3"}
	for _, name := range names {
		cfg := Config{Node: name, Level2: func() bool { return true }}
		cfg.Publish = func(list []api.Event) {
			n.mu.Lock()
			defer n.mu.Unlock()
			for _, e := range list {
				n.told = append(n.told, name+": "+e.Text)
			}
		}
		cfg.Members = func() (list []Member, down []string) {
			for i, other := range names {
				if other != name {
					list = append(list, Member{membership.NodeID(i + 1), other})
				}
			}
			return list, nil
		}
		cfg.Peers = peertest.New(func(to membership.NodeID, payload []byte) error {
			n.mu.Lock()
			lost := n.rand.Float64() < n.loss || names[to-1] == n.cut || name == n.cut
			n.mu.Unlock()
			if !lost {
				n.nodes[names[to-1]].cfg.Peers.Receive(ctx, membership.NodeID(slices.Index(names, name)+1), payload)
			}
			return nil
		})
		n.nodes[name] = New(cfg)
	}
	for _, x := range n.nodes {
		go x.Run(ctx)
	}
	return n
}

// propose applies an ordered message on all nodes, as the log does.
func (n *exchanges) propose(from string) func(m *command.Message) (uint64, error) {
	return func(m *command.Message) (uint64, error) {
		n.mu.Lock()
		n.index++
		index := n.index
		n.mu.Unlock()
		for _, x := range n.nodes {
			x.Ordered([]command.Applied{{Index: index, Entry: &command.Entry{Kind: command.KindMessage, Origin: from, Time: time.Now().UnixMilli(), Message: m}}}, time.Now())
		}
		return index, nil
	}
}

// drain returns the texts that wait for a client.
func drain(messages <-chan api.Message) (texts []string) {
	for {
		select {
		case m := <-messages:
			texts = append(texts, m.Text)
		default:
			return texts
		}
	}
}

// However much is lost on the way, each message comes once to each client of its name, and the sender knows.
func TestBus_EachMessageOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		n := newExchanges(ctx, 0.2)
		clients := map[string]<-chan api.Message{}
		for name, x := range n.nodes {
			clients[name], _ = x.SignOn(api.Client{Name: "counter", Who: "joe"}, 0)
			x.SignOn(api.Client{Name: "other"}, 0)
		}
		var want []string
		for i := range 200 {
			text := fmt.Sprint(i)
			want = append(want, text)
			o := &api.Send{Name: "counter", Texts: []string{text}, Ordered: i%2 == 1}
			from := []string{"n1", "n2", "n3"}[i%3]
			limited, done := context.WithTimeout(ctx, 30*time.Second)
			d, err := n.nodes[from].Send(limited, o, "joe", n.propose(from))
			done()
			if err != nil || len(d.Nodes) != 3 || slices.ContainsFunc(d.Nodes, func(x api.NodeDelivery) bool { return x.Clients != 1 || x.Problem != "" }) {
				t.Fatalf("message %d: %+v, %v", i, d, err)
			}
		}
		synctest.Wait()
		for name, messages := range clients {
			if got := drain(messages); !slices.Equal(got, want) {
				t.Errorf("%s got %v", name, got)
			}
		}
	})
}

// What does not arrive is reported, with the reason.
func TestBus_Reports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		n := newExchanges(ctx, 0)
		n.nodes["n2"].SignOn(api.Client{Name: "counter"}, 0)
		n.cut = "n3"
		send := func(o api.Send) string {
			limited, done := context.WithTimeout(ctx, 5*time.Second)
			defer done()
			o.Name = "counter"
			d, err := n.nodes["n1"].Send(limited, &o, "joe", n.propose("n1"))
			if err != nil {
				return err.Error()
			}
			var out []string
			for _, x := range d.Nodes {
				out = append(out, strings.TrimSpace(fmt.Sprint(x.Node, " ", x.Clients, " ", x.Problem)))
			}
			return strings.Join(out, ", ")
		}
		if got, want := send(api.Send{Texts: []string{"a"}}), "n1 0, n2 1, n3 0 no answer in time: it may have come or not"; got != want {
			t.Errorf("with a node cut off: %s, want %s", got, want)
		}
		if got, want := send(api.Send{Texts: []string{"a"}, Node: "n2"}), "n2 1"; got != want {
			t.Errorf("to one node: %s, want %s", got, want)
		}
		if got, want := send(api.Send{Texts: make([]string, clientQueue), Node: "n2"}), "n2 0 1 clients do not read their messages"; got != want {
			t.Errorf("to a client that does not read: %s, want %s", got, want)
		}
	})
}

// All nodes know the clients of all, and tell of those that come and go; also of those that go with their node.
func TestBus_Clients(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		n := newExchanges(ctx, 0)
		_, off := n.nodes["n1"].SignOn(api.Client{Name: "counter", Who: "joe (uid:7)"}, 0)
		time.Sleep(time.Second)
		n.nodes["n3"].SignOn(api.Client{Who: "ann (uid:8)"}, 0)
		time.Sleep(time.Second)
		for name, x := range n.nodes {
			if list := x.Clients(); len(list) != 2 || list[0].Node != "n1" || list[0].Name != "counter" || list[1].Node != "n3" {
				t.Errorf("%s knows %+v", name, list)
			}
		}
		off()
		time.Sleep(time.Second)
		n.mu.Lock()
		n.cut = "n3"
		n.mu.Unlock()
		time.Sleep(time.Minute)
		if list := n.nodes["n2"].Clients(); len(list) != 0 {
			t.Errorf("after that n2 knows %+v", list)
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		var got []string
		for _, text := range n.told {
			if rest, ok := strings.CutPrefix(text, "n2: "); ok {
				got = append(got, rest)
			}
		}
		want := "client counter, joe (uid:7) signed on on n1; client ann (uid:8) signed on on n3; client counter, joe (uid:7) signed off on n1; client ann (uid:8) signed off on n3"
		if strings.Join(got, "; ") != want {
			t.Errorf("n2 told %q, want %q", strings.Join(got, "; "), want)
		}
	})
}

// No node speaks in the name of another one.
func TestBus_Impersonation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		n := newExchanges(ctx, 0)
		x := n.nodes["n1"]
		messages, _ := x.SignOn(api.Client{Name: "counter"}, 0)
		for i, node := range []string{"n3", "n2"} { // both are from n2
			payload, err := cbor.Marshal(&notice{Kind: peer.KindMessage, Node: node, Number: uint64(i), Name: "counter", Texts: []string{node}})
			if err != nil {
				t.Fatal(err)
			}
			x.cfg.Peers.Receive(t.Context(), 2, payload)
		}
		if got := drain(messages); !slices.Equal(got, []string{"n2"}) {
			t.Errorf("the client got %v, want only what n2 said of itself", got)
		}
	})
}

func FuzzBus(f *testing.F) {
	f.Add([]byte{0xa1, 0x01, 0x09})
	f.Fuzz(func(t *testing.T, payload []byte) {
		x := New(Config{Node: "n1", Publish: func([]api.Event) {},
			Members: func() ([]Member, []string) { return []Member{{2, ""}, {2, "n2"}}, nil },
			Peers:   peertest.New(func(membership.NodeID, []byte) error { return nil })})
		x.cfg.Peers.Receive(t.Context(), 2, payload)
	})
}
