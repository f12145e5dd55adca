package daemon

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/alert"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/raftlog"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/fencing/watchdog"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/tiebreak"
)

// Bounds of the loop.
const (
	inputQueue = 8192 // inputs that wait for the loop; network readers wait when it is full
	batch      = 256  // inputs taken before outputs are carried out
)

// sender is what the loop needs of the network. No method may block.
type sender interface {
	Raft(m *raftpb.Message) error
	Snapshot(ctx context.Context, m replica.SnapshotMessage, done func(ok bool))
	Heartbeat(h node.Heartbeat)
	// Renew makes new streams to a member, with new keys for the datagrams.
	Renew(id membership.NodeID)
	// Ping finds out whether the streams to a member are dead.
	Ping(id membership.NodeID)
	// Probe asks a member for an answer on the stream of one link.
	Probe(p membership.Probe)
	// Route has messages to a member take the best link.
	Route(r node.Route)
	// MembersChanged tells that addresses, keys or timings may be others.
	MembersChanged(s *command.State)
}

// runs is what the loop needs of the runner.
type runs interface {
	Start(agents.Request) error
	Cancel(id string) error
	Ack(id string) error
	Sync(ctx context.Context)
}

// loop owns a node.Node: it carries its inputs to it and its outputs to the world. It decides nothing.
type loop struct {
	// renamed returns an error when the node has another name in a state than this process.
	renamed func(*command.State) error

	n           *node.Node
	log         *raftlog.Log
	net         sender
	run         runs
	hc          hclog.Logger
	start       time.Time
	incarnation membership.Incarnation
	name        string // of this node
	in          chan func()
	quit        chan struct{} // closed when the loop has ended
	failed      chan error    // has room for the one error that ends the loop

	feed         func(until time.Duration) // lets the watchdog be fed; 0 = disarms it
	byHand       func(agents.Result)       // takes the result of an operation by hand; must not block
	onDecision   func(controller.DecisionRecord)
	onPeerNotice func(node.PeerNotice)
	onRemote     func(*node.Output)                      // takes what concerns remote nodes; must not block
	onAlerts     func(*cib.Configuration, []alert.Event) // must not block
	claim        func(context.Context, *command.State, tiebreak.Request) tiebreak.Answer
	onStart      func(*agents.Request)
	spared       func(*agents.Request) bool                    // whether it is not to be carried out now
	onMessages   func([]command.Applied)                       // takes messages from client to client; must not block
	onStates     func([]*command.State)                        // takes the state after each entry; must not block
	onAnswer     func(took time.Duration)                      // a decision was made
	onDeferred   func(term uint64, list []controller.Deferral) // takes what this node, as the leader, does not begin yet
	deferred     [2]uint64                                     // term and number of the last such list
	decide       func(policy.Input) (*policy.Decision, error)  // the policy; nil = policy.Decide

	waiting     map[replica.RequestID]chan node.Reply // owned by the loop's goroutine, as what follows
	left        bool
	quorate     bool        // what the node said last of a leader with quorum
	hadQuorum   bool        // at any time
	quorumSince time.Time   // and since when it says so
	hasQuorum   atomic.Bool // quorate, for others

	attributes groupCommit
	resume     resumeMark
	backlog    backlogFile
	leaderless atomic.Int64 // the instant since which no leader answers, or 0 if one does

	mu    sync.Mutex // guards what follows
	state *command.State
	role  replica.Role
	hello replica.Hello
	wake  chan struct{} // closed and replaced when the state has changed
}

// errLeft ends the loop after the node has left in order.
var errLeft = errors.New("the node has left the cluster in order")

// removed reports whether the cluster has removed this node.
func (l *loop) removed() bool {
	s := l.n.State()
	return len(s.Members) > 0 && s.MemberByRaftID(uint64(l.n.Hello().ID)) == nil && s.NextRaftID > uint64(l.n.Hello().ID)
}

func newLoop(n *node.Node, log *raftlog.Log, hc hclog.Logger, start time.Time) *loop {
	return &loop{n: n, log: log, hc: hc, start: start, in: make(chan func(), inputQueue), quit: make(chan struct{}), failed: make(chan error, 1),
		waiting: map[replica.RequestID]chan node.Reply{}, state: n.State(), hello: n.Hello(), wake: make(chan struct{})}
}

// fail ends the loop with an error, of which the first counts.
func (l *loop) fail(err error) {
	select {
	case l.failed <- err:
	default:
	}
}

// now is the monotonic time since the process started.
func (l *loop) now() membership.Instant { return membership.Instant(time.Since(l.start)) }

// post hands an input to the loop. It waits while the queue is full and returns false once the loop has
// ended.
func (l *loop) post(f func()) bool {
	select {
	case l.in <- f:
		return true
	case <-l.quit:
		return false
	}
}

// errLoopEnded is the cause with which the contexts of whileRunning end when the loop does.
var errLoopEnded = errors.New("the daemon ends")

// whileRunning returns a context that also ends with the loop.
func (l *loop) whileRunning(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-l.quit:
			cancel(errLoopEnded)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// Run works until ctx ends, the node has left, or storage fails.
func (l *loop) Run(ctx context.Context) (err error) {
	defer close(l.quit)
	defer func() {
		if err != nil { // else it ends with its runner, which was killed
			err = errors.Join(err, l.mark(true))
		}
	}()
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	saves := make(chan replica.Save, 1)
	group.Go(func() { l.saver(ctx, saves) })
	defer group.Wait()
	defer cancel()

	timer := time.NewTimer(time.Minute)
	defer timer.Stop()
	for {
		if err := l.output(ctx, &group, saves); err != nil {
			return err
		}
		l.noteLeader()
		now := l.now()
		timer.Reset(min(l.n.NextTick(), now.Add(time.Minute)).Sub(now))
		select {
		case <-ctx.Done():
			return nil
		case err := <-l.failed:
			return err
		case f := <-l.in:
			f()
			l.drain()
			if l.now() >= l.n.NextTick() {
				l.n.Tick(l.now(), time.Now())
			}
		case <-timer.C:
			l.n.Tick(l.now(), time.Now())
		}
	}
}

// drain takes the inputs that wait, up to a batch, so that the node knows of them before it acts on the time.
func (l *loop) drain() {
	for range batch {
		select {
		case f := <-l.in:
			f()
		default:
			return
		}
	}
}

// heartbeat gives one to the node.
func (l *loop) heartbeat(from membership.NodeID, link membership.LinkID, payload []byte) {
	if err := l.n.HeartbeatReceived(l.now(), time.Now(), from, link, payload); err != nil {
		l.hc.Warn("heartbeat", "peer", int(from), "error", err)
	}
}

// saver writes what raft wants saved. It has a goroutine of its own, so that heartbeats go on during an fsync.
func (l *loop) saver(ctx context.Context, saves <-chan replica.Save) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-saves:
			if err := l.log.Save(s); err != nil {
				l.fail(fmt.Errorf("raft log: %w", err))
				return
			}
			ok := l.post(func() {
				if err := l.n.Saved(l.now(), time.Now()); err != nil {
					l.hc.Error("replica", "error", err)
				}
				l.mu.Lock()
				l.hello = l.n.Hello()
				l.mu.Unlock()
			})
			if !ok {
				return
			}
		}
	}
}

// output carries out what the node wants done.
func (l *loop) output(ctx context.Context, group *sync.WaitGroup, saves chan<- replica.Save) error {
	if q := l.n.Quorate(); q != l.quorate || l.quorumSince.IsZero() {
		l.quorate, l.quorumSince, l.hadQuorum = q, time.Now().UTC(), l.hadQuorum || q
		l.hasQuorum.Store(q)
	}
	for l.n.HasReady() {
		out := l.n.Ready()
		if err := l.mark(out.Err != nil); err != nil {
			return errors.Join(out.Err, err)
		}
		if out.BacklogChanged {
			if err := l.backlog.store(l.n.Backlog()); err != nil {
				l.hc.Error("the attribute backlog is not kept for the next process", "error", err)
			}
		}
		if errors.Is(out.Err, node.ErrStorageHangs) {
			// What waits for the disk would be waited for. The next process finds out whether it answers again.
			l.hc.Error("this process ends", "error", out.Err)
			Exit(1)
		}
		if out.Err != nil {
			return out.Err
		}
		for i := range out.Notes {
			l.note(&out.Notes[i])
		}
		if out.PingRunner {
			group.Go(func() {
				l.run.Sync(ctx)
				l.post(func() { l.n.RunnerAnswered(l.now()) })
			})
		}
		if out.FeedUntil != 0 {
			until := watchdog.Now() + out.FeedUntil.Sub(l.now())
			group.Go(func() { l.feed(until) })
		}
		if out.Disarm {
			group.Go(func() { l.feed(0) })
		}
		for _, h := range out.Heartbeats {
			l.net.Heartbeat(h)
		}
		for _, p := range out.Probes {
			l.net.Probe(p)
		}
		for _, id := range out.Renew {
			l.net.Renew(id)
		}
		for _, id := range out.Lost {
			l.net.Ping(id)
		}
		for _, n := range out.PeerNotices {
			if l.onPeerNotice != nil {
				l.onPeerNotice(n)
			}
		}
		if l.onRemote != nil {
			l.onRemote(&out)
		}
		for _, r := range out.Routes {
			l.net.Route(r)
		}
		for _, m := range out.Messages {
			if err := l.net.Raft(m); err != nil {
				l.n.Unreachable(l.now(), membership.RaftID(m.GetTo()))
			}
		}
		for _, m := range out.Snapshots {
			to := m.To
			l.net.Snapshot(ctx, m, func(ok bool) {
				l.post(func() { l.n.SnapshotSent(l.now(), to, ok) })
			})
		}
		if out.Save != nil {
			saves <- *out.Save
		}
		for _, r := range out.Claims {
			s := l.n.State()
			group.Go(func() {
				a := l.claim(ctx, s, r)
				l.post(func() { l.n.ClaimAnswered(l.now(), time.Now(), a) })
			})
		}
		if s := out.Snapshot; s != nil {
			group.Go(func() {
				data, err := s.State.Encode()
				if err != nil {
					l.hc.Error("encode snapshot", "index", s.Index, "error", err)
				}
				l.post(func() { l.n.SnapshotTaken(l.now(), s.Index, data) })
			})
		}
		if q := out.Question; q != nil {
			group.Go(func() {
				began := time.Now()
				a := q.Answer(l.decide)
				if l.onAnswer != nil {
					l.onAnswer(time.Since(began))
				}
				l.post(func() { l.n.Decided(l.now(), time.Now(), a) })
			})
		}
		for _, id := range out.Cancel {
			if err := l.run.Cancel(id); err != nil {
				l.hc.Warn("cancel run", "id", id, "error", err)
			}
		}
		for _, id := range out.Ack {
			if err := l.run.Ack(id); err != nil {
				l.hc.Debug("acknowledge result", "id", id, "error", err)
			}
		}
		for _, req := range out.Start {
			if l.onStart != nil {
				l.onStart(&req)
			}
			attachSecrets(&req, l.n.FencingState(), l.name)
			if l.spared != nil && l.spared(&req) {
				l.n.RunFinished(l.now(), time.Now(), agents.Refused(req, agents.StatusError, agents.RCGeneric, "not run: this node is cut off for a drill, and those whom it does not hear are well"))
				continue
			}
			if err := l.run.Start(req); err != nil {
				l.n.RunFinished(l.now(), time.Now(), agents.Refused(req, agents.StatusError, agents.RCGeneric, err.Error()))
			}
		}
		// Before the replies: who was answered reads the state at once, and must find in it what he was told.
		if out.StateChanged || l.role != l.n.Role() {
			l.publish()
		}
		if len(out.States) > 0 && l.onStates != nil {
			l.onStates(out.States)
		}
		if len(out.ClientMessages) > 0 && l.onMessages != nil {
			l.onMessages(out.ClientMessages)
		}
		for _, r := range out.Replies {
			if ch, ok := l.waiting[r.Request]; ok {
				delete(l.waiting, r.Request)
				ch <- r // has room
			}
		}
		if out.StateChanged && l.removed() {
			return errRemoved
		}
		if out.StateChanged && l.renamed != nil {
			if err := l.renamed(l.n.State()); err != nil {
				return err
			}
		}
		for _, r := range out.ByHand {
			l.byHand(r)
		}
		if len(out.Alerts) > 0 && l.onAlerts != nil && !l.n.State().Held() {
			l.onAlerts(&l.n.State().Document.Config, out.Alerts)
		}
		for _, d := range out.Decisions {
			if l.onDecision != nil {
				l.onDecision(d)
			}
		}
		if ld := l.n.Leader(); ld != nil && l.onDeferred != nil {
			list, number := ld.Deferred()
			if now := [2]uint64{l.n.Role().Term, uint64(number)}; now != l.deferred {
				l.deferred = now
				l.onDeferred(now[0], list)
			}
		}
		if out.MembersChanged {
			l.net.MembersChanged(l.n.State())
		}
		if out.Left {
			l.left = true
			return errLeft
		}
	}
	return nil
}

// attachSecrets adds the stored secrets that the parameters of a request refer to. The runner opens them.
func attachSecrets(req *agents.Request, s *command.State, node string) {
	for _, value := range req.Params {
		name, found := strings.CutPrefix(value, runner.SecretPrefix+"store:")
		if !found {
			continue
		}
		if sec := s.Secret(name); sec != nil && sec.For(node) != nil {
			if req.Sealed == nil {
				req.Sealed = map[string][]byte{}
			}
			req.Sealed[name] = sec.For(node)
		}
	}
}

func (l *loop) note(n *node.Note) {
	switch n.Level {
	case node.Warn:
		l.hc.Warn(n.Text, n.Fields...)
	case node.Info:
		l.hc.Info(n.Text, n.Fields...)
	default:
		l.hc.Debug(n.Text, n.Fields...)
	}
}

// publish makes the newest state visible to readers.
func (l *loop) publish() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state, l.role, l.hello = l.n.State(), l.n.Role(), l.n.Hello()
	close(l.wake)
	l.wake = make(chan struct{})
}

// State returns the newest applied state; linear asks the leader first.
func (l *loop) State(ctx context.Context, linear bool) (*command.State, error) {
	if linear {
		if _, err := l.request(ctx, server.ErrNoQuorum, func() (replica.RequestID, error) { return l.n.Read(l.now(), time.Now()) }); err != nil {
			return nil, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state, nil
}

// Wait returns the state once its index is above after, or ctx's error.
func (l *loop) Wait(ctx context.Context, after uint64) (*command.State, error) {
	for {
		l.mu.Lock()
		s, wake := l.state, l.wake
		l.mu.Unlock()
		if s.Index > after {
			return s, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-l.quit:
			return nil, server.ErrNoQuorum
		case <-wake:
		}
	}
}

// Propose has an entry applied on this node.
func (l *loop) Propose(ctx context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	if e.Kind == command.KindAttributes {
		defer l.attributes.joinAttribute()()
	}
	r, err := l.request(ctx, server.ErrUnknown, func() (replica.RequestID, error) { return l.n.Propose(l.now(), time.Now(), e) })
	if err != nil {
		return 0, command.Outcome{}, err
	}
	return r.Index, r.Outcome, nil
}

// quorumTime is how long a change by a client waits for a leader with quorum: longer than it takes to elect one.
const quorumTime = 5 * time.Second

// awaitQuorum returns an error if there is no quorum in time. A change that begins without it would lie about, and its fate would not be known.
func (l *loop) awaitQuorum(ctx context.Context) error {
	if l.hasQuorum.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, quorumTime)
	defer cancel()
	again := time.NewTicker(retryPause)
	defer again.Stop()
	for !l.hasQuorum.Load() {
		select {
		case <-again.C:
		case <-ctx.Done():
			return server.ErrNoQuorum
		case <-l.quit:
			return server.ErrNoQuorum
		}
	}
	return nil
}

// retryPause is how long a request that found no leader waits before it asks again.
const retryPause = 20 * time.Millisecond

// request runs a request on the loop and waits for its reply. Where no leader is known yet it asks again until
// ctx ends; a proposal that was lost on the way is not repeated, since it may still be applied. unanswered is the error for a
// request that has begun, or may have.
func (l *loop) request(ctx context.Context, unanswered error, start func() (replica.RequestID, error)) (node.Reply, error) {
	for {
		reply := make(chan node.Reply, 1)
		began := make(chan error, 1)
		ok := l.post(func() {
			id, err := start()
			if err == nil {
				l.waiting[id] = reply
			}
			began <- err
		})
		if !ok {
			return node.Reply{}, server.ErrNoQuorum
		}
		var err error
		select {
		case err = <-began:
		case <-l.quit:
			return node.Reply{}, unanswered
		}
		if err == nil {
			select {
			case r := <-reply:
				if r.Err == nil {
					return r, nil
				}
				if !r.Read && !errors.Is(r.Err, replica.ErrNoLeader) && !errors.Is(r.Err, replica.ErrBusy) { // else raft has not taken it
					return r, unanswered
				}
			case <-ctx.Done():
				return node.Reply{}, ctx.Err()
			case <-l.quit:
				return node.Reply{}, unanswered
			}
		} else if !errors.Is(err, replica.ErrNoLeader) && !errors.Is(err, replica.ErrBusy) {
			return node.Reply{}, err
		}
		pause := time.NewTimer(retryPause)
		select {
		case <-ctx.Done():
			pause.Stop()
			return node.Reply{}, server.ErrNoQuorum
		case <-pause.C:
		}
	}
}
