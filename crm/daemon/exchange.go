package daemon

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// Bounds of the exchange between clients.
const (
	clientQueue   = 1024                   // messages that wait for one client; one that does not read gets no more
	rememberTaken = 4096                   // numbers of messages from one node, so that none is delivered twice
	resendAfter   = 300 * time.Millisecond // to a node that has not answered
	clientsPause  = 200 * time.Millisecond // between two lists of clients
	clientsRepeat = 3 * time.Second        // for nodes that have connected since
	clientsCount  = 3 * clientsRepeat      // how long a list that is not repeated counts
	maxTold       = 100                    // clients in a list for other nodes
	lateMessage   = 5 * time.Minute        // an ordered message that is older is applied after a restart: nobody waits for an answer
)

// exchange knows the clients of all nodes and carries messages between them. Messages go over the streams between members; ordered
// ones come by the log. Each node answers how many clients took a message, and is asked again until it does; it remembers the numbers,
// so that none is delivered twice. Several goroutines may use it.
type exchange struct {
	node    string
	send    func(to membership.NodeID, payload []byte) error // does not wait
	members func() []exchangeMember                          // the other ones that are online
	down    func() []string                                  // names of those that are not
	tell    func([]api.Event)
	level2  func() bool // the other nodes know these notices

	wake   chan struct{}
	signed chan struct{} // says that a client has signed on

	mu       sync.Mutex // guards what follows
	number   uint64
	sessions map[*session]bool
	others   map[string]clientList
	asked    map[uint64]chan exchangeNotice
	taken    map[string]*takenNumbers // by node
}

type exchangeMember struct {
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

// exchangeNotice goes between nodes.
type exchangeNotice struct {
	Kind    noticeKind   `cbor:"1,keyasint"`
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
	results map[uint64]exchangeNotice
	order   []uint64
}

func (t *takenNumbers) put(number uint64, result exchangeNotice) {
	if len(t.order) >= rememberTaken {
		delete(t.results, t.order[0])
		t.order = t.order[1:]
	}
	t.results[number] = result
	t.order = append(t.order, number)
}

// newExchange numbers its messages from the time on, so that a later process of the node repeats none.
func newExchange(node string, now time.Time) *exchange {
	return &exchange{node: node, down: func() []string { return nil }, number: uint64(now.UnixNano()), wake: make(chan struct{}, 1), signed: make(chan struct{}, 1),
		sessions: map[*session]bool{}, others: map[string]clientList{}, asked: map[uint64]chan exchangeNotice{}, taken: map[string]*takenNumbers{}}
}

// open signs a client on. It gets ordered messages that are sent after the entry with the index.
func (x *exchange) open(c api.Client, index uint64) (messages <-chan api.Message, sign func()) {
	c.Node = x.node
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
func (x *exchange) changed(came, went []api.Client) {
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
		x.tell(events)
	}
}

// expire forgets the clients of nodes that are not heard any more.
func (x *exchange) expire(now time.Time) {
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

// own lists the clients of this node.
func (x *exchange) own() (list []api.Client) {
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

// clients lists those of all nodes.
func (x *exchange) clients() []api.Client {
	list := append([]api.Client{}, x.own()...)
	x.mu.Lock()
	for _, l := range x.others {
		list = append(list, l.list...)
	}
	x.mu.Unlock()
	slices.SortFunc(list, compareClients)
	return list
}

// deliver puts messages into the queues of the clients of their name, in order.
func (x *exchange) deliver(name string, list []api.Message, index uint64) (clients, full int) {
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

func messagesOf(n *exchangeNotice, index uint64) (list []api.Message) {
	for _, text := range n.Texts {
		list = append(list, api.Message{Name: n.Name, Node: n.Node, User: n.User, Text: text, Index: index})
	}
	return list
}

// once delivers what was not delivered before, and returns the answer for the sender.
func (x *exchange) once(n *exchangeNotice, index uint64) exchangeNotice {
	x.mu.Lock()
	defer x.mu.Unlock()
	t := x.taken[n.Node]
	if t == nil {
		t = &takenNumbers{results: map[uint64]exchangeNotice{}}
		x.taken[n.Node] = t
	}
	if a, done := t.results[n.Number]; done {
		return a
	}
	a := exchangeNotice{Kind: noticeTaken, Node: x.node, Number: n.Number}
	a.Clients, a.Full = x.deliver(n.Name, messagesOf(n, index), index)
	t.put(n.Number, a)
	return a
}

// take takes a notice of another node; false = it is another kind of notice. It does not wait.
func (x *exchange) take(from membership.NodeID, payload []byte) bool {
	if kind := kindOf(payload); kind != noticeMessage && kind != noticeTaken && kind != noticeClients {
		return false
	}
	var n exchangeNotice
	if cbor.Unmarshal(payload, &n) != nil {
		return true
	}
	// A member speaks for itself alone.
	if !slices.Contains(x.members(), exchangeMember{from, n.Node}) {
		return true
	}
	switch n.Kind {
	case noticeMessage:
		if n.Ordered { // asked for again: it may not have been applied here yet
			x.mu.Lock()
			t := x.taken[n.Node]
			var a exchangeNotice
			done := false
			if t != nil {
				a, done = t.results[n.Number]
			}
			x.mu.Unlock()
			if done {
				x.answer(from, &a)
			}
			return true
		}
		a := x.once(&n, 0)
		x.answer(from, &a)
	case noticeTaken:
		x.answered(&n)
	case noticeClients:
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
	}
	return true
}

func (x *exchange) answered(n *exchangeNotice) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if ch := x.asked[n.Number]; ch != nil {
		select {
		case ch <- *n:
		default: // repeated
		}
	}
}

func (x *exchange) answer(to membership.NodeID, a *exchangeNotice) {
	if payload, err := cbor.Marshal(a); err == nil {
		_ = x.send(to, payload) // where it is lost the sender asks again
	}
}

// ordered takes messages that came by the log, on each node in the same order.
func (x *exchange) ordered(list []command.Applied, wall time.Time) {
	for i := range list {
		m := list[i].Entry.Message
		n := exchangeNotice{Node: list[i].Entry.Origin, Number: m.Number, Name: m.Name, User: m.User, Texts: m.Texts}
		if m.Node != "" && m.Node != x.node {
			continue
		}
		a := x.once(&n, list[i].Index)
		if n.Node == x.node {
			x.answered(&a)
			continue
		}
		if wall.Sub(time.UnixMilli(list[i].Entry.Time)).Abs() > lateMessage {
			continue
		}
		for _, member := range x.members() {
			if member.Name == n.Node {
				x.answer(member.ID, &a)
			}
		}
	}
}

// Send hands messages to the clients of a name and waits until all nodes have answered, or ctx ends. propose is for ordered ones.
func (x *exchange) Send(ctx context.Context, o *api.Send, user string, propose func(m *command.Message) (uint64, error)) (*api.Delivery, error) {
	members := x.members()
	answers := make(chan exchangeNotice, len(members)+8)
	x.mu.Lock()
	x.number++
	number := x.number
	x.asked[number] = answers
	x.mu.Unlock()
	defer func() {
		x.mu.Lock()
		delete(x.asked, number)
		x.mu.Unlock()
	}()
	n := exchangeNotice{Kind: noticeMessage, Node: x.node, Number: number, Name: o.Name, User: user, Texts: o.Texts}
	out := &api.Delivery{Nodes: []api.NodeDelivery{}}
	for _, name := range x.down() {
		if o.Node == "" || o.Node == name {
			out.Nodes = append(out.Nodes, api.NodeDelivery{Node: name, Problem: "the node is down"})
		}
	}
	waiting := map[string]membership.NodeID{}
	for _, m := range members {
		if o.Node == "" || o.Node == m.Name {
			waiting[m.Name] = m.ID
		}
	}
	here := o.Node == "" || o.Node == x.node
	if o.Ordered {
		index, err := propose(&command.Message{Name: o.Name, Node: o.Node, User: user, Texts: o.Texts, Number: number})
		if err != nil {
			return nil, err
		}
		out.Index, n.Ordered, n.Texts = index, true, nil
		if here {
			waiting[x.node] = 0
		}
	} else if here {
		a := x.once(&n, 0)
		answers <- a
		waiting[x.node] = 0
	}
	payload, err := cbor.Marshal(&n)
	if err != nil {
		return nil, err
	}
	sends := func() {
		for name, id := range waiting {
			if name != x.node {
				x.send(id, payload) // one that it does not reach is asked again
			}
		}
	}
	if !o.Ordered {
		sends()
	}
	again := time.NewTicker(resendAfter)
	defer again.Stop()
	for len(waiting) > 0 {
		select {
		case a := <-answers:
			if _, is := waiting[a.Node]; is {
				delete(waiting, a.Node)
				d := api.NodeDelivery{Node: a.Node, Clients: a.Clients}
				if a.Full > 0 {
					d.Problem = fmt.Sprintf("%d clients do not read their messages", a.Full)
				}
				out.Nodes = append(out.Nodes, d)
			}
		case <-again.C:
			sends()
		case <-ctx.Done():
			for name := range waiting {
				out.Nodes = append(out.Nodes, api.NodeDelivery{Node: name, Problem: "no answer in time: it may have come or not"})
			}
			clear(waiting)
		}
	}
	slices.SortFunc(out.Nodes, func(a, b api.NodeDelivery) int { return cmp.Compare(a.Node, b.Node) })
	return out, nil
}

// Run tells other nodes the clients of this one, until ctx ends.
func (x *exchange) Run(ctx context.Context) {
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
		list := x.own()
		if len(list) > 0 {
			repeat = time.After(clientsRepeat)
		}
		pause = time.After(clientsPause)
		if !x.level2() {
			continue
		}
		payload, err := cbor.Marshal(&exchangeNotice{Kind: noticeClients, Node: x.node, List: list[:min(len(list), maxTold)]})
		if err != nil {
			continue
		}
		for _, m := range x.members() {
			x.send(m.ID, payload)
		}
	}
}
