// Package messages is the message bus of the API: it knows the clients that are signed on at all nodes, and delivers
// each message at most once to those of its name.
package messages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// Bounds of the exchange between clients.
const (
	clientQueue   = 1024                   // messages that wait for one client; one that does not read gets no more
	rememberTaken = 4096                   // numbers of messages from one node, so that none is delivered twice
	resendAfter   = 300 * time.Millisecond // to a node that has not answered
	clientsPause  = 200 * time.Millisecond // between two lists of clients
	clientsRepeat = 3 * time.Second        // for nodes that have connected since
	clientsCount  = 3 * clientsRepeat      // how long a list that is not repeated counts
	maxListed     = 100                    // clients in a list for other nodes
	lateMessage   = 5 * time.Minute        // an ordered message that is older is applied after a restart: nobody waits for an answer
)

// Bus knows the clients of all nodes and carries messages between them. Messages go over the streams between members; ordered
// ones come by the log. Each node answers how many clients took a message, and is asked again until it does; it remembers the numbers,
// so that none is delivered twice. Several goroutines may use it.
type Bus struct {
	cfg Config

	wake   chan struct{}
	signed chan struct{} // says that a client has signed on

	mu       sync.Mutex // guards what follows
	sessions map[*session]bool
	others   map[string]clientList
	taken    map[string]*takenNumbers // by node
}

// Config of a Bus.
type Config struct {
	Node  string // the name of this one
	Peers *peer.Endpoint
	// Members returns the other members that are online, and the names of those that are not.
	Members func() (online []Member, down []string)
	// Publish takes the events of clients that sign on and off.
	Publish func([]api.Event)
	// Level2 reports whether the other nodes know these notices.
	Level2 func() bool
}

// Member is another node.
type Member struct {
	ID   membership.NodeID
	Name string
}

// session is a client that is signed on at this node.
type session struct {
	client   api.Client
	after    uint64 // ordered messages up to this index were sent before it signed on
	messages chan api.Message
}

type clientList struct {
	list  []api.Client
	heard time.Time
}

// notice goes between nodes.
type notice struct {
	Kind    peer.Kind    `cbor:"1,keyasint"`
	Node    string       `cbor:"2,keyasint,omitempty"` // of the sender
	Number  uint64       `cbor:"3,keyasint,omitempty"`
	Name    string       `cbor:"4,keyasint,omitempty"` // messages: to the clients of this name
	User    string       `cbor:"5,keyasint,omitempty"`
	Texts   []string     `cbor:"6,keyasint,omitempty"`
	Ordered bool         `cbor:"7,keyasint,omitempty"` // the texts come by the log: has it been applied?
	Clients int          `cbor:"8,keyasint,omitempty"` // taken: how many clients got it
	Full    int          `cbor:"9,keyasint,omitempty"` // and how many did not, since they do not read
	List    []api.Client `cbor:"10,keyasint,omitempty"`
}

// takenNumbers are the newest messages from one node, with what came of them.
type takenNumbers struct {
	results map[uint64]notice
	order   []uint64
}

func (t *takenNumbers) put(number uint64, result notice) {
	if len(t.order) >= rememberTaken {
		delete(t.results, t.order[0])
		t.order = t.order[1:]
	}
	t.results[number] = result
	t.order = append(t.order, number)
}

// self stands for this node where the answers to a message are awaited.
const self membership.NodeID = 0

// New returns a bus that takes the notices of other members from now on.
func New(cfg Config) *Bus {
	x := &Bus{cfg: cfg, wake: make(chan struct{}, 1), signed: make(chan struct{}, 1),
		sessions: map[*session]bool{}, others: map[string]clientList{}, taken: map[string]*takenNumbers{}}
	peer.Handle(cfg.Peers, transport.MaxClient, x.take, peer.KindMessage, peer.KindTaken, peer.KindClients)
	return x
}

// SignedOn gets a value when a client has signed on at this node. It is for one receiver.
func (x *Bus) SignedOn() <-chan struct{} { return x.signed }

func (x *Bus) online() []Member {
	list, _ := x.cfg.Members()
	return list
}

// SignOn signs a client on. It gets ordered messages that are sent after the entry with the index.
func (x *Bus) SignOn(c api.Client, index uint64) (messages <-chan api.Message, sign func()) {
	c.Node = x.cfg.Node
	s := &session{client: c, after: index, messages: make(chan api.Message, clientQueue)}
	x.mu.Lock()
	x.sessions[s] = true
	x.mu.Unlock()
	select {
	case x.signed <- struct{}{}:
	default:
	}
	share := func() {
		select {
		case x.wake <- struct{}{}:
		default:
		}
	}
	x.changed([]api.Client{c}, nil)
	share()
	return s.messages, func() {
		x.mu.Lock()
		delete(x.sessions, s)
		x.mu.Unlock()
		x.changed(nil, []api.Client{c})
		share()
	}
}

// changed tells those who follow of clients that came and went.
func (x *Bus) changed(came, went []api.Client) {
	var events []api.Event
	for i, list := range [][]api.Client{came, went} {
		for _, c := range list {
			who := c.Who
			if c.Name != "" {
				who = c.Name + ", " + who
			}
			state := [...]string{"on", "off"}[i]
			events = append(events, api.Event{Kind: api.EventClient, Node: c.Node, Name: c.Name, Who: c.Who, State: state,
				Text: fmt.Sprintf("client %s signed %s on %s", who, state, c.Node)})
		}
	}
	if len(events) > 0 {
		x.cfg.Publish(events)
	}
}

// expire forgets the clients of nodes that are not heard any more.
func (x *Bus) expire(now time.Time) {
	var went []api.Client
	x.mu.Lock()
	for node, l := range x.others {
		if now.Sub(l.heard) >= clientsCount {
			went = append(went, l.list...)
			delete(x.others, node)
		}
	}
	x.mu.Unlock()
	slices.SortFunc(went, compareClients)
	x.changed(nil, went)
}

// Own lists the clients of this node.
func (x *Bus) Own() (list []api.Client) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for s := range x.sessions {
		list = append(list, s.client)
	}
	slices.SortFunc(list, compareClients)
	return list
}

func compareClients(a, b api.Client) int {
	return cmp.Or(cmp.Compare(a.Node, b.Node), a.Since.Compare(b.Since), cmp.Compare(a.PID, b.PID), cmp.Compare(a.Name, b.Name))
}

// Clients lists those of all nodes.
func (x *Bus) Clients() []api.Client {
	list := append([]api.Client{}, x.Own()...)
	x.mu.Lock()
	for _, l := range x.others {
		list = append(list, l.list...)
	}
	x.mu.Unlock()
	slices.SortFunc(list, compareClients)
	return list
}

// deliver puts messages into the queues of the clients of their name, in order.
func (x *Bus) deliver(name string, list []api.Message, index uint64) (clients, full int) {
	for s := range x.sessions {
		if s.client.Name != name || index > 0 && index <= s.after {
			continue
		}
		if cap(s.messages)-len(s.messages) < len(list) { // only this puts something in, and it holds mu
			full++
			continue
		}
		for _, m := range list {
			s.messages <- m
		}
		clients++
	}
	return clients, full
}

func messagesOf(n *notice, index uint64) (list []api.Message) {
	for _, text := range n.Texts {
		list = append(list, api.Message{Name: n.Name, Node: n.Node, User: n.User, Text: text, Index: index})
	}
	return list
}

// once delivers what was not delivered before, and returns the answer for the sender.
func (x *Bus) once(n *notice, index uint64) notice {
	x.mu.Lock()
	defer x.mu.Unlock()
	t := x.taken[n.Node]
	if t == nil {
		t = &takenNumbers{results: map[uint64]notice{}}
		x.taken[n.Node] = t
	}
	if a, done := t.results[n.Number]; done {
		return a
	}
	a := notice{Kind: peer.KindTaken, Node: x.cfg.Node, Number: n.Number}
	a.Clients, a.Full = x.deliver(n.Name, messagesOf(n, index), index)
	t.put(n.Number, a)
	return a
}

// take takes a notice of another node. It does not wait.
func (x *Bus) take(_ context.Context, from membership.NodeID, n *notice) {
	// A member speaks for itself alone.
	if !slices.Contains(x.online(), Member{from, n.Node}) {
		return
	}
	switch n.Kind {
	case peer.KindMessage:
		if n.Ordered { // asked for again: it may not have been applied here yet
			x.mu.Lock()
			t := x.taken[n.Node]
			var a notice
			done := false
			if t != nil {
				a, done = t.results[n.Number]
			}
			x.mu.Unlock()
			if done {
				x.answer(from, &a)
			}
			return
		}
		a := x.once(n, 0)
		x.answer(from, &a)
	case peer.KindTaken:
		x.answered(from, n)
	case peer.KindClients:
		x.mu.Lock()
		old := x.others[n.Node]
		x.others[n.Node] = clientList{n.List, time.Now()}
		x.mu.Unlock()
		without := func(list, other []api.Client) []api.Client {
			return slices.DeleteFunc(slices.Clone(list), func(c api.Client) bool {
				return slices.ContainsFunc(other, func(o api.Client) bool { return compareClients(c, o) == 0 })
			})
		}
		x.changed(without(n.List, old.list), without(old.list, n.List))
	default:
		// New asks for no other kind.
	}
}

func (x *Bus) answered(from membership.NodeID, n *notice) {
	x.cfg.Peers.Deliver(peer.ID{Peer: from, Kind: peer.KindTaken, Number: n.Number}, n)
}

func (x *Bus) answer(to membership.NodeID, a *notice) {
	_ = x.cfg.Peers.Notify(to, a) // where it is lost the sender asks again
}

// Ordered takes messages that came by the log, on each node in the same order.
func (x *Bus) Ordered(list []command.Applied, wall time.Time) {
	for i := range list {
		m := list[i].Entry.Message
		n := notice{Node: list[i].Entry.Origin, Number: m.Number, Name: m.Name, User: m.User, Texts: m.Texts}
		if m.Node != "" && m.Node != x.cfg.Node {
			continue
		}
		a := x.once(&n, list[i].Index)
		if n.Node == x.cfg.Node {
			x.answered(self, &a)
			continue
		}
		if wall.Sub(time.UnixMilli(list[i].Entry.Time)).Abs() > lateMessage {
			continue
		}
		for _, member := range x.online() {
			if member.Name == n.Node {
				x.answer(member.ID, &a)
			}
		}
	}
}

// Send hands messages to the clients of a name and waits until all nodes have answered, or ctx ends. propose is for ordered ones.
func (x *Bus) Send(ctx context.Context, o *api.Send, user string, propose func(m *command.Message) (uint64, error)) (*api.Delivery, error) {
	members, down := x.cfg.Members()
	n := notice{Kind: peer.KindMessage, Node: x.cfg.Node, Number: x.cfg.Peers.NextNumber(), Name: o.Name, User: user, Texts: o.Texts}
	out := &api.Delivery{Nodes: []api.NodeDelivery{}}
	for _, name := range down {
		if o.Node == "" || o.Node == name {
			out.Nodes = append(out.Nodes, api.NodeDelivery{Node: name, Problem: "the node is down"})
		}
	}
	calls := map[Member]*peer.Call[*notice]{}
	for _, m := range append(members, Member{self, x.cfg.Node}) {
		if o.Node == "" || o.Node == m.Name {
			calls[m] = peer.Open[*notice](x.cfg.Peers, peer.ID{Peer: m.ID, Kind: peer.KindTaken, Number: n.Number})
			defer calls[m].Close()
		}
	}
	if o.Ordered {
		index, err := propose(&command.Message{Name: o.Name, Node: o.Node, User: user, Texts: o.Texts, Number: n.Number})
		if err != nil {
			return nil, err
		}
		out.Index, n.Ordered, n.Texts = index, true, nil
	} else if o.Node == "" || o.Node == x.cfg.Node {
		a := x.once(&n, 0)
		x.answered(self, &a)
	}
	results := make(chan api.NodeDelivery)
	for m, call := range calls {
		go func() { results <- x.await(ctx, m, call, &n) }()
	}
	for range calls {
		out.Nodes = append(out.Nodes, <-results)
	}
	slices.SortFunc(out.Nodes, func(a, b api.NodeDelivery) int { return cmp.Compare(a.Node, b.Node) })
	return out, nil
}

// await asks a node until it says what came of a message there, or ctx ends.
func (x *Bus) await(ctx context.Context, m Member, call *peer.Call[*notice], n *notice) api.NodeDelivery {
	byLog := n.Ordered // the log brings the message, and the node answers unasked
	a, err := call.Ask(ctx, peer.Retry{First: resendAfter, Max: resendAfter}, func() error {
		if m.ID == self || byLog {
			byLog = false
			return nil
		}
		return x.cfg.Peers.Notify(m.ID, n)
	})
	if err != nil {
		return api.NodeDelivery{Node: m.Name, Problem: "no answer in time: it may have come or not"}
	}
	d := api.NodeDelivery{Node: m.Name, Clients: a.Clients}
	if a.Full > 0 {
		d.Problem = fmt.Sprintf("%d clients do not read their messages", a.Full)
	}
	return d
}

// Run tells other nodes the clients of this one, until ctx ends.
func (x *Bus) Run(ctx context.Context) {
	var repeat, pause <-chan time.Time
	pending := false
	round := time.NewTicker(clientsRepeat)
	defer round.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-round.C:
			x.expire(now)
			continue
		case <-x.wake:
			if pause != nil {
				pending = true
				continue
			}
		case <-repeat:
		case <-pause:
			if pause = nil; !pending {
				continue
			}
		}
		pending, repeat = false, nil
		list := x.Own()
		if len(list) > 0 {
			repeat = time.After(clientsRepeat)
		}
		pause = time.After(clientsPause)
		if !x.cfg.Level2() {
			continue
		}
		n := &notice{Kind: peer.KindClients, Node: x.cfg.Node, List: list[:min(len(list), maxListed)]}
		for _, m := range x.online() {
			_ = x.cfg.Peers.Notify(m.ID, n) // the list is repeated
		}
	}
}
