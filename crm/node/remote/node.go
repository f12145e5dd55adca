package remote

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/executor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/operation"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const (
	// runnerLook is how often a node asks its runner for a sign of life. After runnerHangs without one it falls silent, and is fenced.
	runnerLook  = 5 * time.Second
	runnerHangs = 10 * time.Second
	// leaveAlone is how long a node that is asked to stop waits for a member to connect.
	leaveAlone = 10 * time.Second
	// containerAlone is the same in a container, whose host connects at once or not at all. Its engine kills it after 10 s.
	containerAlone = 500 * time.Millisecond
	// leastHeartbeat bounds what a relay can ask for.
	leastHeartbeat = 10 * time.Millisecond
	// maxResults bounds the results of one message, and of one log entry.
	maxResults = 256
)

// Node is a remote node. Without a connection it changes nothing: its resources and monitors go on, and the results wait.
type Node struct {
	hello Hello
	exec  *executor.Core
	now   membership.Instant
	wall  time.Time

	streams []*nodeStream
	newest  [2]uint64 // term and index of the newest dispatch that was taken
	calls   int64
	outbox  []command.Result // not known to be recorded, oldest first

	inUse     bool // resources may run here, or a member has connected and not released it
	leaving   bool
	alone     membership.Instant // since when it leaves without a connection; 0 = it does not
	patience  time.Duration      // how long it does that
	asking    bool               // the runner has not answered the last ping
	nextLook  membership.Instant
	unanswers int // looks at which it had not

	out NodeOutput
}

type nodeStream struct {
	id        Stream
	heartbeat time.Duration // 0 = it is no connection yet
	next      membership.Instant
	sent      int64 // number of the newest result
}

// NodeOutput is what a remote node wants done.
type NodeOutput struct {
	Messages []Message
	Start    []agents.Request
	Cancel   []string
	Ack      []string
	// PingRunner asks for a question to the runner, whose answer is given to RunnerAnswered.
	PingRunner bool
	// Left says that the process may end. Fenced says that it has to stop all that it runs, and end.
	Left, Fenced bool
}

// Message is one for a relay.
type Message struct {
	Stream Stream
	Body   FromNode
}

// NewNode makes the state machine of a process.
func NewNode(hello Hello) (*Node, error) {
	exec, err := executor.New(executor.Config{Incarnation: membership.Incarnation(hello.Incarnation)})
	return &Node{hello: hello, exec: exec, patience: leaveAlone}, err
}

// InContainer says that the node is the container of a bundle.
func (n *Node) InContainer() { n.patience = containerAlone }

// Adopt tells of the runs of an earlier process, and whether it has left resources active. Nothing runs before it is called.
func (n *Node) Adopt(now membership.Instant, runs []executor.Running, active bool) {
	n.inUse = n.inUse || active || len(runs) > 0
	n.exec.Adopt(now, runs)
}

// Opened tells of a stream from a member.
func (n *Node) Opened(id Stream) {
	if !n.hangs() {
		n.streams = append(n.streams, &nodeStream{id: id})
		n.send(id, FromNode{Hello: &n.hello})
	}
}

// Closed tells that a stream has ended.
func (n *Node) Closed(id Stream) {
	n.streams = slices.DeleteFunc(n.streams, func(s *nodeStream) bool { return s.id == id })
}

// Received takes a message of a relay.
func (n *Node) Received(now membership.Instant, wall time.Time, id Stream, m *ToNode) {
	n.now, n.wall = now, wall
	at := slices.IndexFunc(n.streams, func(s *nodeStream) bool { return s.id == id })
	if at < 0 {
		return
	}
	if m.HeartbeatMS > 0 {
		n.streams[at].heartbeat, n.streams[at].next = max(time.Duration(m.HeartbeatMS)*time.Millisecond, leastHeartbeat), now
		n.inUse = true
	}
	n.outbox = slices.DeleteFunc(n.outbox, func(r command.Result) bool { return r.CallID <= m.Recorded })
	n.take(m.Actions)
	if m.AsOf >= n.newest[1] { // else they may have been handed out anew
		for _, k := range m.Forgotten {
			n.exec.End(now, k.Resource, agents.Operation(k.Task), time.Duration(k.IntervalMS)*time.Millisecond)
		}
	}
	if m.Released && at == len(n.streams)-1 { // else a newer connection may be on its way
		n.inUse = false
	}
	n.out.Fenced = n.out.Fenced || m.Fenced
}

// take hands the actions to the executor that it has not had yet.
func (n *Node) take(list []Action) {
	before := n.newest
	for i := range list {
		p := &list[i].Pending
		dispatch := [2]uint64{p.ID.Term, p.Index}
		if p.Incarnation != n.hello.Incarnation || cmp.Or(cmp.Compare(dispatch[0], before[0]), cmp.Compare(dispatch[1], before[1])) <= 0 {
			continue
		}
		n.newest, n.inUse = dispatch, true
		key, process := operation.KeyOf(p.ID), membership.Incarnation(p.Incarnation)
		if p.Task == cib.OpCancel {
			n.exec.Cancel(n.now, operation.Cancel(p, key, p.Index, process))
			continue
		}
		start := operation.Start(p, key, p.Index, process, list[i].Own)
		start.Request.Sealed = list[i].Sealed
		n.exec.Do(n.now, start)
	}
}

// RunFinished gives the result of a run. The runner need not keep it: after a restart of this process everything is probed.
func (n *Node) RunFinished(now membership.Instant, wall time.Time, r agents.Result) {
	n.now, n.wall, n.unanswers = now, wall, 0
	n.exec.RunFinished(now, r)
	n.out.Ack = append(n.out.Ack, r.ID)
}

// RunnerAnswered gives the answer to NodeOutput.PingRunner.
func (n *Node) RunnerAnswered() { n.asking, n.unanswers = false, 0 }

func (n *Node) hangs() bool { return time.Duration(n.unanswers)*runnerLook >= runnerHangs }

// Leave begins to stop in order: the cluster moves the resources away, then NodeOutput.Left is set.
func (n *Node) Leave() {
	n.leaving = true
	for _, s := range n.streams {
		s.next = 0
	}
}

// InUse reports whether the cluster expects to hear of this node, and would fence it for ending now.
func (n *Node) InUse() bool { return n.inUse }

// NextTick is when Ready has something to give although nothing has happened.
func (n *Node) NextTick() membership.Instant {
	next := n.nextLook
	if at, ok := n.exec.Deadline(); ok {
		next = min(next, at)
	}
	for _, s := range n.streams {
		if s.heartbeat > 0 && !n.hangs() {
			next = min(next, s.next)
		}
	}
	if n.alone != 0 {
		next = min(next, n.alone.Add(n.patience))
	}
	return next
}

// Ready does what is due, and gives what is to be done since the last call.
func (n *Node) Ready(now membership.Instant, wall time.Time) NodeOutput {
	n.now, n.wall = now, wall
	n.lookAtRunner()
	n.exec.Tick(now)
	n.executorOutput()
	connected := false
	for _, s := range n.streams {
		if s.heartbeat > 0 && !n.hangs() {
			connected = true
			n.report(s)
		}
	}
	switch {
	case !n.leaving || connected:
		n.alone = 0
	case n.alone == 0:
		n.alone = max(now, 1)
	}
	n.out.Left = n.leaving && (!n.inUse || n.alone != 0 && now >= n.alone.Add(n.patience))
	out := n.out
	n.out = NodeOutput{}
	return out
}

// lookAtRunner counts looks and not time, so that a pause of this process is not held against the runner.
func (n *Node) lookAtRunner() {
	if n.now < n.nextLook {
		return
	}
	n.nextLook = n.now.Add(runnerLook)
	if n.asking {
		n.unanswers++
		return
	}
	n.asking, n.out.PingRunner = true, true
}

func (n *Node) executorOutput() {
	o := n.exec.Ready()
	n.out.Cancel, n.out.Start = append(n.out.Cancel, o.Cancel...), append(n.out.Start, o.Start...)
	for _, r := range o.Refused {
		refusal := agents.Result{Status: agents.StatusError, RC: agents.RCGeneric, Reason: r.Reason}
		o.Results = append(o.Results, executor.Result{Key: r.Key, First: true, Result: refusal})
	}
	for i := range o.Results {
		r := operation.Result(&o.Results[i], n.wall)
		if r.Recurring != nil {
			n.dropRepeated(r.Recurring)
		}
		n.calls++
		r.CallID = n.calls
		n.outbox = append(n.outbox, r)
	}
}

// keptChanges is how many results of one recurring monitor wait for a connection. One that flaps must not fill the memory.
const keptChanges = 8

func (n *Node) dropRepeated(key *command.RecurringKey) {
	same := func(r command.Result) bool { return r.Recurring != nil && *r.Recurring == *key }
	count := 0
	for _, r := range n.outbox {
		if same(r) {
			count++
		}
	}
	if count >= keptChanges {
		oldest := slices.IndexFunc(n.outbox, same)
		n.outbox = slices.Delete(n.outbox, oldest, oldest+1)
	}
}

// report sends the results that a connection has not had, or a heartbeat when it is due.
func (n *Node) report(s *nodeStream) {
	from := len(n.outbox)
	for from > 0 && n.outbox[from-1].CallID > s.sent {
		from--
	}
	if from == len(n.outbox) && n.now < s.next {
		return
	}
	s.next = n.now.Add(s.heartbeat)
	if from == len(n.outbox) {
		n.send(s.id, FromNode{Leaving: n.leaving})
		return
	}
	s.sent = n.calls
	for results := range slices.Chunk(n.outbox[from:], maxResults) {
		n.send(s.id, FromNode{Results: slices.Clone(results), Leaving: n.leaving})
	}
}

func (n *Node) send(id Stream, body FromNode) {
	n.out.Messages = append(n.out.Messages, Message{id, body})
}
