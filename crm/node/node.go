// Package node is one whole node of a cluster as a state machine: membership, raft replica, replicated state,
// controller, executor and fencing, wired together. The daemon (crm/daemon) drives it with real sockets,
// disks and processes, the simulation (crm/lab/simtest) with simulated ones; neither decides anything itself.
//
// A Node has no goroutine, clock, random source or I/O. Inputs are methods that take the time; Ready gives
// what is to be done as one Output value:
//
//   - Save goes to stable storage in one transaction, then Saved is called; only one is out at a time.
//   - Messages, Heartbeats and Snapshots may be sent at once: what depends on a Save is held back until Saved.
//   - Start and Cancel go to the runner; each start comes back in RunFinished. The runner keeps the result until
//     Ack names it, so that it is not lost when this process dies before the cluster has it.
//   - Replies answer proposals and reads that came by Propose and Read.
//   - Snapshot asks for the encoding of a state, to be given back by SnapshotTaken.
//   - Question asks for a decision, to be given back by Decided; only one is out at a time. It is worked out beside the
//     node's goroutine, because it may take long and everything else goes on meanwhile.
//
// A Node belongs to one goroutine.
package node

import (
	"errors"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/executor"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/node/alert"
	"github.com/quorate/quorate/crm/node/attribute"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/tiebreak"
)

// Config of a Node.
type Config struct {
	Name        string
	NodeID      membership.NodeID
	RaftID      membership.RaftID
	Incarnation membership.Incarnation
	Boot        string // of the machine, so that a restart of the daemon is told from one of the machine

	Replica replica.Config // ID, Incarnation and Storage are filled in here; zero fields get the defaults
	Storage replica.Storage
	// State is the newest stored snapshot; nil for a node that joins.
	State *command.State

	Timing Timing
	// IgnoreStreams says that StreamUp and StreamDown are not called (a simulation without streams).
	IgnoreStreams bool
	// Known are the members that a joining node was told of; they count until it has the document. KnownLinks
	// are the names of the cluster's links in the order of their numbers.
	Known      []Known
	KnownLinks []string
	// Feature is the newest feature level that the program can run; 0 = command.FeatureLevel. The simulation runs older ones.
	Feature uint32
	// Watchdog is the time after which the watchdog of this machine resets it unless it is fed; 0 = there is none.
	Watchdog time.Duration
	// SharedDisk says that others end this node by a message on a shared disk, and not by waiting.
	SharedDisk bool
	// MoreDisks is how many shared disks this node watches beside the first.
	MoreDisks int
	// WatchdogOfSbd says that "crm migrate" has taken the watchdog over from sbd, or is about to.
	WatchdogOfSbd bool
	// Resumes says that the process before this one ended less than ResumeWithin ago, in this boot, and was Resumable then.
	Resumes bool
	// Restarted says that an earlier process of this node has run in this boot.
	Restarted bool
	// WatchRunner says that Output.PingRunner is answered.
	WatchRunner bool
	// Backlog is what Node.Backlog returned last in an earlier process of this boot.
	Backlog []attribute.Write
	// MaxParallel bounds the agents that run at a time; 0 = the executor's default.
	MaxParallel int
}

// Timing are the times of a node that come from the cluster's settings.
type Timing struct {
	Heartbeat time.Duration
	Dead      time.Duration
	// QuorumTimeout is how long a node goes on without a leader before it looks after itself.
	QuorumTimeout time.Duration
}

// Output is what is to be done.
type Output struct {
	Err error // the node must end: storage failed, its identity is no longer valid, or it was fenced (ErrFenced)

	Save       *replica.Save
	Messages   []*raftpb.Message
	Snapshots  []replica.SnapshotMessage
	Snapshot   *TakeSnapshot
	Question   *controller.Question
	Heartbeats []Heartbeat
	// Renew are members that a stream is open to, but heartbeats do not pass: they need new streams, and with them new keys. Only the
	// side that dials can make them; both are told.
	Renew []membership.NodeID
	// Lost are members of which nothing is heard any more. Their streams may seem open for long.
	Lost []membership.NodeID
	// Routes are peers whose messages are to take another link.
	Routes []Route
	// Probes go on the streams to other members. Their answers are given to StreamAnswered.
	Probes []membership.Probe
	// PeerNotices go to other members, which give them to PeerNotice.
	PeerNotices []PeerNotice
	// Remote is what is to be done with the streams to remote nodes, and RemoteQueries go to other members, which give them to RemoteQuery.
	Remote        []remote.Command
	RemoteQueries []RemoteQuery

	// Claims go to the tie-breaker of the newest state. Each gets exactly one answer, by ClaimAnswered.
	Claims []tiebreak.Request

	Start  []agents.Request
	Cancel []string
	Ack    []string // runs whose results are recorded, or of no use to anybody: the runner may forget them

	ByHand    []agents.Result // of RunByHand
	Alerts    []alert.Event   // for the alert agents of the configuration
	Replies   []Reply
	Decisions []controller.DecisionRecord
	Notes     []Note

	// PingRunner asks for a question to the runner, whose answer is given to RunnerAnswered. Only one is out at a time.
	PingRunner bool

	// FeedUntil is until when the watchdog may be fed; 0 = as before.
	FeedUntil membership.Instant
	// Disarm asks that the watchdog is disarmed. The answer goes to WatchdogDisarmed.
	Disarm bool

	// StateChanged: entries were applied since the last Ready. MembersChanged: members, their addresses or
	// timings may be others.
	StateChanged, MembersChanged bool
	// BacklogChanged says that Node.Backlog is to be kept for the next process of this boot, before Replies are passed on.
	BacklogChanged bool
	// States are those after each applied entry, in order. A gap in their indexes is a snapshot that was taken over.
	States []*command.State
	// ClientMessages are those of clients to clients that were applied, in order.
	ClientMessages []command.Applied
	// Left: this node has left in order and may end.
	Left bool
}

// Route says which link messages to a peer take, and which are dead.
type Route struct {
	Node membership.NodeID
	Best membership.LinkID
	Dead [membership.MaxLinks]bool
}

// TakeSnapshot asks for the encoding of the state as of Index.
type TakeSnapshot struct {
	Index uint64
	State *command.State
}

// Note is something to be logged.
type Note struct {
	Level  Level
	Text   string
	Fields []any // pairs of name and value
}

// Level of a Note.
type Level uint8

// Levels of notes.
const (
	Debug Level = iota
	Info
	Warn
)

// Node is one node. Make it with New.
type Node struct {
	cfg   Config
	con   consensus
	mem   members
	votes votes

	learners idleLearners

	leader     *controller.Leader // nil while this node does not lead
	damped     attribute.Timers   // while this node leads
	member     *controller.Member
	exec       *executor.Core
	fences     fencer
	self       selfFence
	own        ownAttributes
	keep       keeping
	survivor   survivor
	agreement  agreement
	claimant   claimant
	correction *correction // nil = none waits
	runner     runnerWatch
	leases     ticketLeases
	relay      *remote.Relay

	now  membership.Instant
	wall time.Time

	runs         map[executor.Key]command.ActionID // actions given to the executor
	solo         uint64
	replayTo     uint64                      // entries up to here were applied, and logged, by an earlier process
	devices      map[string]bool             // fence devices that are active on this node
	local        []localResult               // results that need no agent
	taken        []string                    // runs that finished since the last Ready
	unacked      map[string]command.ActionID // runs whose results the cluster has not recorded yet
	late         []lateResult                // results of an earlier process, until the cluster has let this one join
	acted        bool                        // without quorum: this process, or an earlier one that could not tell what it stopped
	found        found
	defs         definitions
	leaving      bool
	together     bool // all members leave with it
	gone         bool
	started      bool
	conf         bool // a change of the raft members is under way
	resendAt     membership.Instant
	gatherSince  membership.Instant // when the oldest result that waits came
	gatherUntil  membership.Instant // 0 = no results wait for others
	refillBy     membership.Instant // until when more operations are expected for the last large lot of results
	question     uint64             // number of the one that is out; 0 = none
	asked        uint64             // questions so far
	dropped      []command.Kind     // proposals that were dropped, for retryAt
	retryAt      membership.Instant
	health       health
	lineage      lineage
	twins        twins
	reports      reports
	electionHold membership.Instant // see holdForElection
	out          Output
}

type localResult struct {
	id     command.ActionID
	result command.Result
}

// lateResult is the result of a run that an earlier process of this node asked for.
type lateResult struct {
	run    string
	id     command.ActionID
	result command.Result
}

// resendAfter is how long results may be on their way before they are proposed again. Raft forwards proposals
// without an answer, so one may be lost with a leader.
const resendAfter = 500 * time.Millisecond

// New makes a node at now. Its first Ready may give out entries that were applied before the restart.
func New(cfg Config, now membership.Instant, wall time.Time) (*Node, error) {
	if cfg.State == nil {
		cfg.State = command.New()
	}
	if cfg.Feature == 0 {
		cfg.Feature = command.FeatureLevel
	}
	cfg.Replica.ID, cfg.Replica.Incarnation, cfg.Replica.Storage = cfg.RaftID, cfg.Incarnation, cfg.Storage
	exec, err := executor.New(executor.Config{Incarnation: cfg.Incarnation, MaxParallel: cfg.MaxParallel})
	if err != nil {
		return nil, err
	}
	n := &Node{
		cfg: cfg, now: now, wall: wall, exec: exec,
		con:  consensus{name: cfg.Name, incarnation: cfg.Incarnation, state: cfg.State, own: map[replica.RequestID]ownRequest{}},
		runs: map[executor.Key]command.ActionID{}, devices: map[string]bool{}, unacked: map[string]command.ActionID{},
	}
	n.reports.received = map[membership.RaftID]receivedReport{}
	n.lineage.peers = map[membership.RaftID]peerLineage{}
	n.twins.of = map[membership.NodeID]*memberTwins{}
	n.member = controller.NewMember(controller.MemberConfig{Node: cfg.Name, Boot: cfg.Boot, Incarnation: uint64(cfg.Incarnation),
		QuorumTimeout: cfg.Timing.QuorumTimeout, Hears: n.hearsMember}, time.Duration(now))
	cfg.Replica.Fellows = n.con.fellows
	if n.con.rep, err = replica.New(cfg.Replica); err != nil {
		return nil, err
	}
	n.replayTo = n.con.rep.Applied()
	if err := n.mem.init(n); err != nil {
		return nil, err
	}
	n.survivor.init(n)
	n.agreement.n, n.claimant.n = n, n
	n.votes.init(n)
	n.fences.init(n)
	n.self.init(n)
	n.own.init(n)
	n.leases.n = n
	n.relay = remote.NewRelay(cfg.Name, relayMember{n})
	n.runner = runnerWatch{n: n, answered: now, next: now}
	return n, nil
}

// State is the newest replicated state. It is not changed any more.
func (n *Node) State() *command.State { return n.con.state }

// Role is what this node is in raft.
func (n *Node) Role() replica.Role { return n.con.role }

// Committed is the index of the last entry that is known to be committed.
func (n *Node) Committed() uint64 { return n.con.rep.Committed() }

// Fresh reports whether the state is caught up with the leader that is heard now.
func (n *Node) Fresh() bool { return n.con.fresh }

// Hello is what this node shows when it connects.
func (n *Node) Hello() replica.Hello { return n.con.rep.Hello() }

// Members is the raft configuration.
func (n *Node) Members() replica.ConfState { return n.con.rep.Members() }

// Leader reports the controller's state while this node leads; nil otherwise.
func (n *Node) Leader() *controller.Leader { return n.leader }

// Alone reports whether the node is without quorum and looks after itself.
func (n *Node) Alone() bool { return n.member.Alone() }

// Busy is the number of operations handed to this node that have no recorded result.
func (n *Node) Busy() int { return len(n.runs) + n.member.Outbox() }

func (n *Node) note(level Level, text string, fields ...any) {
	n.out.Notes = append(n.out.Notes, Note{level, text, fields})
}

func (n *Node) at(now membership.Instant, wall time.Time) {
	n.now, n.wall = now, wall
}

// Tick says that time has passed.
func (n *Node) Tick(now membership.Instant, wall time.Time) {
	n.at(now, wall)
	n.health.ticked(now)
	n.measurePace()
	n.con.rep.Tick(now)
	n.exec.Tick(now)
	n.runner.tick()
	n.mem.tick()
	n.fences.tick()
	n.self.tick()
	n.work()
}

// NextTick is the earliest time at which Tick matters if nothing else comes before.
func (n *Node) NextTick() membership.Instant {
	next := membership.Instant(1<<63 - 1)
	if t, ok := n.con.rep.NextTick(); ok {
		next = min(next, t)
	}
	if t, ok := n.exec.Deadline(); ok {
		next = min(next, t)
	}
	next = min(next, n.mem.nextTick(), n.fences.nextTick(), n.votes.nextTick(), n.self.nextTick(), n.nextExam())
	next = min(next, n.own.nextTick(), n.runner.nextTick(), n.survivor.nextTick(), n.relay.NextTick())
	if n.free() || !n.member.Alone() { // else it waits for the answer
		next = min(next, membership.Instant(n.member.Deadline()))
	}
	if n.resendAt != 0 {
		next = min(next, n.resendAt)
	}
	if n.gatherUntil != 0 {
		next = min(next, n.gatherUntil)
	}
	if n.learners.due != 0 {
		next = min(next, n.learners.due)
	}
	if n.retryAt != 0 {
		next = min(next, n.retryAt)
	}
	if t, ok := n.con.nextAsk(); ok {
		next = min(next, t)
	}
	leads := n.decides()
	if leads {
		at, holds := n.leases.nextTick()
		next, leads = min(next, at), !holds
	}
	if leads { // else its time does not come; see work
		if at := n.leader.Deadline(); !at.IsZero() {
			next = min(next, n.now.Add(max(0, at.Sub(n.wall))))
		}
		if at := n.leader.WaitsUntil(); at != 0 {
			next = min(next, membership.Instant(at))
		}
		if at, ok := n.damped.Deadline(); ok {
			next = min(next, membership.Instant(at))
		}
	}
	n.health.due = next
	return next
}

// Decided gives the answer to Output.Question.
func (n *Node) Decided(now membership.Instant, wall time.Time, a *controller.Answer) {
	n.at(now, wall)
	if a.Number != n.question {
		return
	}
	n.question = 0
	// Whose question it was may not be there any more.
	n.member.Decided(a, wall)
	n.survivor.decided(a)
	n.agreement.decided(a)
	if n.leader != nil {
		n.leader.Decided(a, time.Duration(now))
		n.out.Decisions = append(n.out.Decisions, n.leader.Records()...)
	}
	n.work()
}

// free reports whether a question can be asked now.
func (n *Node) free() bool { return n.question == 0 }

// ask gives a question out; nil = there is none.
func (n *Node) ask(q *controller.Question) {
	if q == nil {
		return
	}
	n.asked++
	q.Number, n.question = n.asked, n.asked
	n.out.Question = q
}

// Leave begins to leave in order: services move away, then Output.Left is set.
func (n *Node) Leave(now membership.Instant, wall time.Time) {
	n.at(now, wall)
	n.leaving = true
	n.mem.leave()
	n.member.Leave()
	n.work()
}

// Ready gives what is to be done since the last call.
func (n *Node) Ready() Output {
	for n.con.rep.HasReady() {
		if !n.replicate() {
			break
		}
	}
	n.work()
	// Work may have proposed entries: what raft makes of them goes out in the same Output.
	for n.con.rep.HasReady() {
		if !n.replicate() {
			break
		}
		n.work()
	}
	n.executorOutput()
	n.sendPeerNotices()
	n.mem.events()
	out := n.out
	n.out = Output{}
	n.batchForLearners(&out)
	n.tagMessages(&out)
	if out.Save != nil {
		n.self.save(true)
	}
	return out
}

// HasReady reports whether Ready has something to give.
func (n *Node) HasReady() bool {
	return n.con.rep.HasReady() || n.exec.HasReady() || n.out.Err != nil || len(n.out.Messages)+len(n.out.Start)+len(n.out.Cancel)+len(n.out.Replies)+
		len(n.out.Decisions)+len(n.out.ByHand)+len(n.out.Alerts)+len(n.out.Notes)+len(n.out.Heartbeats)+len(n.out.Renew)+len(n.out.Lost)+len(n.out.Routes)+len(n.out.PeerNotices)+len(n.out.Remote)+len(n.out.RemoteQueries)+len(n.out.Ack)+len(n.out.Claims)+len(n.taken) > 0 || n.out.Save != nil || n.out.Question != nil || n.out.Left || n.out.FeedUntil != 0 ||
		n.mem.core.HasReady() || n.learnersReady() || n.out.BacklogChanged || n.out.PingRunner || n.out.Disarm
}

// retryAfter is the time after which a proposal that was dropped is made again. While leadership is handed over
// raft drops every one at once, so that without a pause the node would do nothing else.
const retryAfter = 10 * time.Millisecond

// ErrPanic says, with ErrFenced, that the machine is to be reset at once.
var ErrPanic = errors.New("this machine is reset, as fencing-reaction=panic or a fencing by its watchdog demands")

// ErrFenced says that the cluster holds this node for fenced although it runs. It must stop all that it runs and end. A new process is
// admitted, and what runs here is probed.
var ErrFenced = errors.New("this node was fenced, or confirmed as down, and is still running: the fence device did not do what it said")

// ErrStorageHangs says that the disk does not answer. A node that cannot keep anything is worse than one that is gone.
var ErrStorageHangs = errors.New("the storage has not answered")

// goodbye ends the node: it runs nothing any more.
func (n *Node) goodbye() {
	if n.out.Left || n.gone {
		return
	}
	n.gone = true
	if first := n.Stopped().StartFirst; slices.Contains(first, n.cfg.Name) {
		n.note(Info, "this node takes the last votes with it: start this one first", "voters", strings.Join(first, ","))
	}
	n.own.leave()
	n.mem.core.Goodbye(n.now)
	n.mem.events()
	n.out.Left = true
}

// work lets the cores do what is due now.
func (n *Node) work() {
	n.con.refresh(n.now, nil)
	n.retry()
	n.survivor.work()
	heard := n.leaderHeard()
	if heard {
		n.member.LeaderHeard(time.Duration(n.now))
	}
	n.member.Hold(time.Duration(max(n.holdServices(heard), n.holdForElection(heard))))
	n.keepServices(heard)
	// Raft may know a leader over its streams that membership does not hear: the others are about to fence this
	// node then, so it begins nothing for them.
	n.member.Applied(n.con.state, n.con.fresh && heard)
	for _, k := range n.member.Forgotten() {
		n.exec.End(n.now, k.Resource, agents.Operation(k.Task), time.Duration(k.IntervalMS)*time.Millisecond)
	}
	n.acknowledge()
	if n.con.fresh && heard && n.started {
		n.lookForUnknown()
	}
	alone := n.member.Alone()
	n.member.Tick(time.Duration(n.now), n.wall, n.free())
	n.ask(n.member.Question())
	switch {
	case alone || !n.member.Alone():
	case n.member.Keeps(time.Duration(n.now)):
		n.note(Warn, "no leader with quorum is heard: this node keeps its services and starts nothing until the other voter is fenced or back")
	default:
		n.note(Warn, "no leader with quorum is heard: this node does what no-quorum-policy says with what runs here",
			"no-quorum-policy", options.Property(n.con.state.Document, n.wall, "no-quorum-policy"))
	}
	n.own.work()
	for _, p := range n.member.Do() {
		if n.own.holdsPromotion(&p) {
			continue
		}
		if n.member.Alone() {
			n.note(Info, "done without quorum", "resource", p.Resource, "operation", p.Task)
		}
		n.do(p)
	}
	if n.relay.Busy() {
		n.relay.Work(n.relayWorld())
	}
	n.sendPeerNotices()
	n.mem.leaderCheck()
	n.examine()
	n.sendReports()
	n.recordLineage()
	n.raiseTwinAlarm()
	// A leader that cannot hear a majority calls nobody lost: it is the one that is cut off, or starved, and
	// is deposed if that lasts.
	if n.decides() && !n.leases.revoke() {
		n.leader.SetView(n.mem.view())
		n.leader.Tick(time.Duration(n.now), n.wall, n.free() && n.fences.unclear() == 0)
		n.ask(n.leader.Question())
		for _, e := range n.leader.Take() {
			if !n.con.proposeOwn(n.now, e) {
				n.leader.DropProposal(e.Kind)
			}
		}
		n.writeDamped()
		if !n.together {
			n.raftMembers()
		}
	}
	if n.leader != nil && n.survivor.unconfirmed() {
		n.raftMembers() // members cannot follow before raft knows them
	}
	n.agreement.work()
	n.proposeCorrection()
	n.sendResults()
	if n.leaving && (n.member.Quiet() && n.self.mayDisarm() || n.con.state.ClusterID == "") {
		n.goodbye() // without quorum nobody can let it go; without a document it was never given anything to run
	}
	if n.released() && n.votes.mayGo() {
		n.goodbye()
	}
}

// decides reports whether this node is a leader that may decide now.
func (n *Node) decides() bool {
	return n.leader != nil && n.votes.majority() && !n.survivor.untold() && !n.survivor.unconfirmed()
}

// writeDamped proposes, as the leader, that attributes whose dampening has ended are written.
func (n *Node) writeDamped() {
	writes := n.damped.Tick(time.Duration(n.now))
	if len(writes) == 0 {
		return
	}
	e := &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: wallMS(n.wall), Attributes: writes}
	if !n.con.proposeOwn(n.now, e) {
		n.lost(command.KindAttributes)
	}
}

// leaderHeard reports whether a leader with quorum is heard now.
func (n *Node) leaderHeard() bool {
	switch {
	case n.stalled():
		return false // nothing that a leader says reaches the log here
	case n.con.role.State == replica.Leader:
		return n.con.role.Acting && !n.survivor.unconfirmed() && n.votes.majority() && n.mem.followed(n.mem.limits.MemberSilent)
	case n.con.role.Leader == 0:
		return false
	}
	return n.mem.leads(n.con.role.Leader) && !n.mem.part.silent(n.con.role.Leader, n.now, n.mem.limits.LeaderSilent)
}

// While a node has far more to do than it can run at a time, its results travel together: each entry costs every node a save
// and a copy of the node's history, and nothing that follows could begin here at once. Failures, and what a recurring monitor found, never wait.
// After a large lot the node counts as busy for refillTime, in which the next operations come.
const (
	refillTime    = 100 * time.Millisecond
	gatherTime    = time.Second
	gatherResults = 96
	gatherRuns    = 2 * executor.DefaultParallel
)

// lookAgain is the time after which the raft members are looked at again although no member is there in another way. It grows to
// lookAtLast while nothing happens.
const lookAgain, lookAtLast = 100 * time.Millisecond, time.Second

// ownRuns is set in the transition of what a node decided by itself; no leader counts so far.
const ownRuns = 1 << 62
