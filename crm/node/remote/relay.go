package remote

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// Member is what a relay needs of the node that it is part of.
type Member interface {
	// Finished takes the result of an operation of a connection.
	Finished(id command.ActionID, r command.Result)
	// NextCall places a report among those results.
	NextCall() int64
	// Propose hands in an entry, which may be lost.
	Propose(e *command.Entry)
	// Own names the parameters that belong to an operation.
	Own(p *command.Pending) []string
	// Others names the members that could hold a connection, too, and are heard.
	Others() []string
	// Ask sends a query to a member. It may be lost.
	Ask(member string, q Query)
	// Stream has something done with a stream.
	Stream(c Command)
}

// World is what a relay has to know at each step.
type World struct {
	Now   membership.Instant
	Wall  time.Time
	State *command.State
	// Quorate says that the member is caught up with a leader that it hears, and Leaving that it was asked to stop.
	Quorate, Leaving bool
	// Dead is the cluster's dead time, and Exchange how long the member needs to ask another one.
	Dead, Exchange time.Duration
	// Returning is until when a node may be on its way back after an outage of the network. Booting is the same for a loss of power.
	Returning, Booting membership.Instant
}

// window is how long an attempt to reach a node gets before it counts as failed.
func (w *World) window() time.Duration { return w.Dead/2 + 4*w.Exchange }

// resend is how long a proposal may be on its way before it is made again.
func (w *World) resend() time.Duration { return 500*time.Millisecond + 2*w.Exchange }

// Relay holds the connections of one member.
type Relay struct {
	name    string
	member  Member
	w       World
	pending pendingActions // of w.State

	connections []*connection // sorted by node
	byStream    map[Stream]*connection
	probes      []*probe
	unreached   []*unreached
	numbers     uint64 // of streams and queries

	dirty bool               // something has happened since the last pass
	due   membership.Instant // of the next one
}

// connection is one to a remote node, from the operation that opens it until the cluster does not count on it any more.
type connection struct {
	target   Target
	number   uint64 // see command.RemoteNode.Connection
	launcher string

	opening *command.Pending // until the cluster has recorded what came of it
	timeout membership.Instant
	waiting []command.Pending // operations that have come meanwhile
	stopped bool

	stream  Stream // on which the node has said hello; 0 = none
	hello   Hello
	heard   membership.Instant // or else when the connection was opened
	leaving bool
	problem string // why the last stream has ended

	asked struct { // see Relay.unmanaged
		unmanaged bool
		revision  uint64
		until     membership.Instant
	}

	attempt   Stream // that has not answered yet; 0 = none
	attemptAt membership.Instant
	attempts  int // since the node has answered
	search    *search

	reported   command.ConnectionEvent
	reportedAt membership.Instant

	passed    uint64 // index up to which the stream has had all actions
	results   []command.Result
	recorded  int64 // what the node was told last
	offered   int64 // number of the newest result that is on its way into the log
	offeredAt membership.Instant
}

// NewRelay makes the relay of the member with that name.
func NewRelay(name string, member Member) *Relay {
	return &Relay{name: name, member: member, byStream: map[Stream]*connection{}, due: never}
}

// Busy reports whether Work may have anything to do.
func (r *Relay) Busy() bool { return len(r.connections)+len(r.probes)+len(r.unreached) > 0 }

// HearsNone reports whether this member holds connections to other machines, and all of them have fallen silent without being closed.
func (r *Relay) HearsNone(now membership.Instant) (none bool) {
	for _, c := range r.connections {
		if c.launcher != "" || c.stream == 0 || c.stopped {
			continue
		}
		if now < c.heard.Add(r.w.Dead/2) {
			return false
		}
		none = true
	}
	return none
}

// NextTick is when Work matters although nothing happens.
func (r *Relay) NextTick() membership.Instant {
	if !r.Busy() {
		return never
	}
	return r.due
}

func (r *Relay) find(node string) (int, bool) {
	return slices.BinarySearchFunc(r.connections, node, func(c *connection, node string) int { return cmp.Compare(c.target.Node, node) })
}

func (r *Relay) connection(node string) *connection {
	if at, found := r.find(node); found {
		return r.connections[at]
	}
	return nil
}

// admitted reports whether the cluster counts on the connection, and knows the process at its other end.
func (r *Relay) admitted(s *command.State, c *connection) bool {
	known := s.Remote(c.target.Node)
	return known.HeldBy(r.name, c.number) && known.Node.Online && known.Node.Incarnation == c.hello.Incarnation
}

// Do carries out an operation of a connection.
func (r *Relay) Do(w World, p command.Pending) {
	r.dirty = true
	c, known := r.connection(p.Resource), w.State.Remote(p.Resource)
	answer := func(rc agents.ExitCode, status int, reason string) {
		r.member.Finished(p.ID, command.Result{RC: int(rc), Status: status, ExitReason: reason, LastChange: w.Wall.Unix()})
	}
	active := c != nil && !c.stopped && known.HeldBy(r.name, c.number) && !known.Absent
	probe := p.Task == cib.OpMonitor && p.IntervalMS == 0
	switch {
	case p.Task == cib.OpStop:
		if c != nil {
			r.cancelOpening(&w, c)
			c.stopped = true
		}
		answer(agents.RCOK, command.StatusDone, "")
	case w.State.Feature < command.Level4:
		answer(agents.RCNotInstalled, command.StatusNotInstalled, command.NoConnections)
	case c != nil && c.opening != nil && w.Quorate:
		c.waiting = append(c.waiting, p)
	case p.Task == cib.OpStart || p.Task == cib.OpMigrateFrom:
		r.open(&w, &p)
	case probe && c == nil && w.Quorate && p.Index != 0 && r.resumes(w.State, known):
		r.open(&w, &p) // an earlier process of this member has held it
	case active || p.Task == cib.OpCancel:
		answer(agents.RCOK, command.StatusDone, "")
	case probe || p.ExpectedRC == int(agents.RCNotRunning):
		if c != nil && c.opening == nil && !c.stopped {
			r.remove(c)
		}
		answer(agents.RCNotRunning, command.StatusDone, "")
	default: // it was decided before the connection failed or moved
		answer(agents.RCUnknown, command.StatusCancelled, "")
	}
}

// resumes reports whether a probe is to open a connection, as nothing else does in maintenance. A member that has stopped in order is no
// relay any more, but its guests and containers may have gone on.
func (r *Relay) resumes(s *command.State, known *command.RemoteNode) bool {
	if known == nil || known.Absent {
		return false
	}
	return known.Relay == r.name || known.Relay == "" && !known.Vacant() && known.Launcher != "" && s.Claim(known.Launcher, r.name).Holds()
}

// open begins a connection.
func (r *Relay) open(w *World, p *command.Pending) {
	if old := r.connection(p.Resource); old != nil {
		r.cancelOpening(w, old)
		r.remove(old)
	}
	c := &connection{number: p.Index, opening: p, launcher: p.Attributes["CRM_meta_container"], heard: w.Now,
		timeout: w.Now.Add(time.Duration(p.TimeoutMS) * time.Millisecond), target: targetOf(p.Resource, p.Attributes)}
	c.target.Container = w.State.IsContainer(p.Resource)
	at, _ := r.find(p.Resource)
	r.connections = slices.Insert(r.connections, at, c)
}

// cancelOpening ends the operation that opens a connection, and those behind it, without a result.
func (r *Relay) cancelOpening(w *World, c *connection) {
	if c.opening == nil {
		return
	}
	for _, p := range append([]command.Pending{*c.opening}, c.waiting...) {
		r.member.Finished(p.ID, command.Result{RC: int(agents.RCUnknown), Status: command.StatusCancelled, LastChange: w.Wall.Unix()})
	}
	c.opening, c.waiting = nil, nil
}

// remove ends a connection.
func (r *Relay) remove(c *connection) {
	r.close(&c.stream)
	r.close(&c.attempt)
	if at, found := r.find(c.target.Node); found {
		r.connections = slices.Delete(r.connections, at, at+1)
	}
}

func (r *Relay) dial(target Target) Stream {
	r.numbers++
	r.member.Stream(Command{Stream: Stream(r.numbers), Dial: &target})
	return Stream(r.numbers)
}

func (r *Relay) close(id *Stream) {
	if *id != 0 {
		r.member.Stream(Command{Stream: *id, Close: true})
		delete(r.byStream, *id)
		*id = 0
	}
}

func (r *Relay) send(c *connection, m ToNode) {
	if c.stream != 0 {
		r.member.Stream(Command{Stream: c.stream, Send: &m})
	}
}

// Received takes a message of a remote node. It reports whether Work has to follow; a heartbeat needs nothing more.
func (r *Relay) Received(now membership.Instant, id Stream, m *FromNode) bool {
	c := r.byStream[id]
	switch {
	case c == nil:
		r.endProbe(id, m.Hello != nil)
		return r.dirty
	case id == c.attempt && m.Hello != nil && m.Hello.Incarnation != 0:
		r.close(&c.stream)
		c.stream, c.attempt, c.hello = id, 0, Hello{Incarnation: m.Hello.Incarnation, Boot: agents.CleanLine(m.Hello.Boot, agents.MaxNameLength)}
		c.passed, c.results, c.recorded, c.offered, c.problem = 0, nil, 0, 0, ""
		r.send(c, ToNode{HeartbeatMS: max(r.w.Dead/heartbeatsInDeadTime, leastHeartbeat).Milliseconds()})
		r.dirty = true
	case id != c.stream:
		return false
	}
	r.dirty = r.dirty || c.search != nil || c.attempts > 0 || len(m.Results) > 0 || m.Leaving != c.leaving
	c.heard, c.leaving, c.search, c.attempts = now, m.Leaving, nil, 0
	r.close(&c.attempt)
	r.takeResults(c, m.Results)
	return r.dirty
}

// heartbeatsInDeadTime is how many heartbeats a remote node sends in the dead time. The search for it begins when two are missing.
const heartbeatsInDeadTime = 4

// Closed tells that a stream has ended, or could not be made.
func (r *Relay) Closed(id Stream, problem string) {
	c := r.byStream[id]
	if c == nil {
		r.endProbe(id, false)
		return
	}
	delete(r.byStream, id)
	if c.problem, r.dirty = problem, true; id == c.stream {
		c.stream = 0
	} else {
		c.attempt = 0
	}
}

// Work does what is due.
func (r *Relay) Work(w World) {
	changed := w.State != r.w.State || w.Quorate != r.w.Quorate || w.Leaving != r.w.Leaving
	if !r.dirty && !changed && w.Now < r.due {
		return
	}
	if w.State != r.w.State {
		r.pending = pendingIn(w.State, r.name)
	}
	paused := r.due != never && w.Now > r.due.Add(w.Dead/heartbeatsInDeadTime)
	r.w, r.due = w, never
	r.expireProbes()
	var reports []command.ConnectionReport
	underWay := false
	for _, c := range slices.Clone(r.connections) {
		if paused || !w.Quorate {
			c.search = nil // the fault may be this member's
		}
		if c = r.follow(c); c == nil {
			continue
		}
		r.passOn(c, r.pending.actions[c.target.Node])
		underWay = r.acknowledge(c) || underWay
		if report := r.reportOn(c); report != nil {
			reports = append(reports, *report)
		}
	}
	reports = append(reports, r.lookForUnreached()...)
	r.dirty = false
	if !underWay && w.Quorate {
		r.offerResults()
	}
	for list := range slices.Chunk(reports, maxResults) {
		r.member.Propose(&command.Entry{Kind: command.KindConnections, Connections: list})
	}
}

// wake has Work called again at a time that is still to come, and reports whether that has come already.
func (r *Relay) wake(at membership.Instant) (reached bool) {
	if r.w.Now >= at {
		return true
	}
	r.due = min(r.due, at)
	return false
}

// pendingActions is what the log has under way, as far as it concerns a relay.
type pendingActions struct {
	actions   map[string][]*command.Pending // by the remote node that is to run them
	openings  map[command.ActionID]bool     // operations of connections on this member
	migrating map[string]bool               // resources
	fencing   map[string]bool               // nodes
}

func pendingIn(s *command.State, relay string) pendingActions {
	found := pendingActions{map[string][]*command.Pending{}, map[command.ActionID]bool{}, map[string]bool{}, map[string]bool{}}
	held := map[string]bool{}
	for _, r := range s.Remotes {
		if r.Relay == relay {
			held[r.Node.Name] = true
		}
	}
	for i := range s.Pending {
		p := &s.Pending[i]
		switch {
		case p.Fences():
			found.fencing[p.Target] = true
		case p.Node == relay && p.IsConnection():
			found.openings[p.ID] = true
		case held[p.Node]:
			found.actions[p.Node] = append(found.actions[p.Node], p)
		}
		if p.Task == cib.OpMigrateTo || p.Task == cib.OpMigrateFrom {
			found.migrating[p.Resource] = true
		}
	}
	return found
}

// follow brings a connection into line with the state. It returns the one that its node has now, or nil.
func (r *Relay) follow(c *connection) *connection {
	w, name, pending := &r.w, c.target.Node, &r.pending
	known := w.State.Remote(name)
	if c.opening != nil && w.Leaving && (known.Vacant() || known.Absent) && c.stream == 0 {
		r.cancelOpening(w, c) // this member does not stay for a node that may never come
	}
	var waiting []command.Pending
	if c.opening != nil && !pending.openings[c.opening.ID] {
		c.opening, c.waiting, waiting = nil, nil, c.waiting
	}
	if c.opening == nil && (!known.HeldBy(r.name, c.number) || c.stopped && !w.Quorate) {
		if c.stopped && known != nil && known.Relay == "" {
			r.send(c, ToNode{Released: true})
		}
		r.keepLooking(c.target)
		r.remove(c)
	}
	for _, p := range waiting {
		if pending.openings[p.ID] {
			r.Do(*w, p)
		}
	}
	return r.connection(name)
}
