package daemon

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/executor"
	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/daemon/auditcopy"
	"github.com/quorate/quorate/crm/daemon/authority"
	"github.com/quorate/quorate/crm/daemon/messages"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/daemon/tiebreaker"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/raftlog"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/fencing/watchdog"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/keyring"
)

// instance is a node that is in a cluster, from its start to its end.
type instance struct {
	name    string
	paths   Paths
	config  *Config
	log     hclog.Logger
	keys    *keyring.Folder
	id      *keyring.Node
	loop    *loop
	net     *network
	client  *runner.Client
	started time.Time

	peers     *peer.Endpoint
	authority *authority.Authority
	rotated   uint64 // index of the rotation for which connections were made anew; belongs to runRounds
	ables     *unrunnable
	rounds    chan struct{} // asks for a round of the authority

	tieBreaker *tiebreaker.Service

	relay     *relay
	manualOps *manualOps
	deferred  *deferrals
	alerts    *alerts
	decisions *decisions
	requests  *peerRequests
	copies    *auditcopy.Replicator
	anomalies *anomalies
	events    *events
	bus       *messages.Bus
	timings   *timings
	incidents *incidents
	trace     *trace

	changes changeLog
	unarmed atomic.Pointer[string] // why the watchdog could not be armed; nil = it could
	feeding sync.Mutex             // is held from a request about the watchdog until the node has been told the answer

	mu       sync.Mutex // guards what follows
	attempts keyring.Attempts
	// auditSeen says that the audit log was compared with what the cluster knows of it; auditLost what was found; "" = nothing is wrong.
	auditSeen bool
	auditLost string
}

// openInstance opens what is on disk and makes the node. runs are those that the runner still knows of.
func openInstance(p Paths, cfg *Config, log hclog.Logger, client *runner.Client, started time.Time) (_ *instance, err error) {
	d := &instance{paths: p, config: cfg, log: log, client: client, started: started, rounds: make(chan struct{}, 1)}
	if d.keys, err = keyring.OpenFolder(p.keyDir()); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			d.keys.Close()
		}
	}()
	if d.id, err = d.keys.LoadNode(); err != nil {
		return nil, err
	}
	d.changes.d, d.changes.refused.write = d, d.note
	d.anomalies = newAnomalies(d)
	var snap *raftpb.Snapshot
	rlog, err := raftlog.Open(p.logDir(), raftlog.Options{Checked: func(s *raftpb.Snapshot) { snap = s }})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			rlog.Close()
		}
	}()
	ident := rlog.Identity()
	if ident.ClusterID != string(d.id.Cluster) || ident.NodeID != d.id.ID {
		return nil, fmt.Errorf("the raft log is of node %d of cluster %s, but the keys are of node %d of cluster %s: one of the folders is from somewhere else",
			ident.NodeID, ident.ClusterID, d.id.ID, d.id.Cluster)
	}
	state, err := storedState(snap)
	if err != nil {
		return nil, err
	}
	known, err := d.knownPeers()
	if err != nil {
		return nil, err
	}
	if d.name = nameOf(state, known.members, uint16(ident.NodeID)); d.name == "" {
		r := removal{Cluster: ident.ClusterID, Node: fmt.Sprintf("node %d", ident.NodeID), Noticed: time.Now()}
		if state != nil {
			r.Cluster, r.Node = state.ClusterName(), orElse(formerName(state, ident.NodeID), r.Node)
		}
		return nil, errors.Join(p.wasRemoved(r), errDismissed)
	}
	own := p.newestName(d.name, state)
	d.name = own.name
	d.log = log.With("node", d.name)
	incarnation, err := newIncarnation()
	if err != nil {
		return nil, err
	}
	mark, resumes, err := takeResumeMark(p, fmt.Sprint(ident.ClusterID, "/", ident.RaftID), watchdog.Now())
	if err != nil {
		return nil, err
	}
	backlog := newBacklogFile(p, fmt.Sprint(ident.ClusterID, "/", ident.RaftID))
	accepted, err := backlog.load()
	if err != nil {
		d.log.Error("the attribute backlog of the previous process is lost", "error", err)
	}
	began := time.Now() // not of the process, which may have waited long for somebody to have it join: the node would take that for a pause
	n, err := node.New(node.Config{
		Name: d.name, NodeID: ident.NodeID, RaftID: ident.RaftID, Incarnation: incarnation, Boot: bootID(),
		Storage: rlog, State: state, Replica: replica.Config{Retired: ident.Retired, Doubted: rlog.Doubted()}, Known: known.members, KnownLinks: known.links,
		Watchdog: cfg.Watchdog.time, SharedDisk: cfg.Watchdog.Disk != "", MoreDisks: cfg.Watchdog.moreDisks, WatchdogOfSbd: cfg.Watchdog.Sbd,
		Resumes: resumes, Backlog: accepted, WatchRunner: true, Restarted: restarted(p),
	}, 0, began)
	if err != nil {
		return nil, err
	}
	d.loop = newLoop(n, rlog, d.log, began)
	d.loop.run, d.loop.incarnation, d.loop.name, d.loop.resume = client, incarnation, d.name, mark
	d.loop.backlog = backlog
	d.loop.renamed = func(s *command.State) error { return own.check(p, s, uint16(ident.NodeID)) }
	d.events = newEvents(n.State())
	d.loop.onStates = d.events.applied
	d.decisions = openDecisions(p.decisionDir(), d.name, d.log)
	d.loop.onDecision, d.loop.feed = d.record, d.feedWatchdog
	d.ables = newUnrunnable(d)
	d.timings = newTimings(time.Now)
	d.incidents = openIncidents(d, p, uint64(incarnation))
	conf := &corosyncConf{path: p.corosyncConf(), log: d.log}
	conf.update(n.State())
	d.events.also = func(before, after *command.State, list []api.Event) {
		conf.update(after)
		d.timings.happened(before, after, list)
		d.incidents.happened(before, after, list)
		d.anomalies.happened(after, list)
		d.changes.fenced(before, after)
		if slices.ContainsFunc(list, func(e api.Event) bool {
			return e.Node == d.name || e.Kind == api.EventNode || e.Kind == api.EventFencing
		}) {
			d.copies.Wake() // the runner has recorded a run, or others keep the log now
		}
	}
	d.loop.onAnswer = d.timings.decided
	d.loop.onStart = func(r *agents.Request) {
		d.ables.asked(r)
		d.timings.began(r)
		d.incidents.began(r)
	}
	d.trace = newTrace(func(id membership.NodeID) string {
		if s, err := d.loop.State(context.Background(), false); err == nil {
			if m := s.MemberByID(uint16(id)); m != nil {
				return m.Name
			}
		}
		return fmt.Sprint("node ", id)
	})
	if d.net, err = newNetwork(d, known); err != nil {
		return nil, err
	}
	d.loop.net, d.loop.spared = d.net, d.net.spared
	d.peers = peer.New(peer.Config{Streams: d.net.stream, Log: d.log, Spawn: d.net.group.Go, Numbers: uint64(incarnation)})
	d.manualOps = newManualOps(d, d.peers)
	d.requests = newPeerRequests(d, d.peers)
	d.copies = newAuditCopies(d)
	d.tieBreaker = newTieBreaker(d)
	d.loop.claim = d.tieBreaker.Claim
	d.loop.byHand = d.manualOps.finished
	d.alerts = newAlerts(d.name, uint64(incarnation), time.Now(), func(req agents.Request) error {
		if s, err := d.loop.State(context.Background(), false); err == nil {
			attachSecrets(&req, s, d.name)
		}
		return client.Start(req)
	}, client.Ack)
	d.loop.onAlerts = d.alerts.tell
	d.deferred = newDeferrals(d.net.all)
	d.loop.onDeferred = d.deferred.set
	d.relayNotifications()
	d.relay = newRelay(d)
	peer.Handle(d.peers, peer.MaxNotice, func(_ context.Context, _ membership.NodeID, n *deferredNotice) {
		d.deferred.take(n, time.Now())
	}, peer.KindDeferred)
	d.bus = messages.New(messages.Config{Node: d.name, Peers: d.peers, Members: d.busMembers, Publish: d.events.now, Level2: func() bool {
		s, err := d.loop.State(context.Background(), false)
		return err == nil && s.Feature >= command.Level2
	}})
	d.loop.onMessages = func(list []command.Applied) { d.bus.Ordered(list, time.Now()) }
	d.authority, err = authority.New(authority.Config{Node: d.id, Keys: d.keys, Peers: d.peers, Log: d.log,
		Show: d.net.show, Note: d.note, Propose: d.proposeAuthority, Report: d.reportRenewal})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// storedState decodes a stored snapshot; nil when there is none yet.
func storedState(snap *raftpb.Snapshot) (*command.State, error) {
	if snap == nil {
		return nil, nil
	}
	meta := snap.GetMetadata()
	s, err := command.DecodeState(snap.GetData())
	if err != nil {
		return nil, fmt.Errorf("snapshot at index %d: %w", meta.GetIndex(), err)
	}
	n := *s
	n.Index, n.Term = meta.GetIndex(), meta.GetTerm()
	return &n, nil
}

// Run works until ctx ends or the node has left.
func (d *instance) Run(ctx context.Context) error {
	defer d.keys.Close()
	defer d.loop.log.Close()
	if d.paths.diskDrilled() {
		return errDiskDrill
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var group sync.WaitGroup
	errs := make(chan error, 2)
	d.relay.ctx = ctx
	group.Go(func() { errs <- d.net.Run(ctx) })
	group.Go(func() { errs <- d.loop.Run(ctx) })
	group.Go(func() { d.runRounds(ctx) })
	group.Go(func() { d.decisions.Run(ctx) })
	group.Go(func() { d.syncSecrets(ctx) })
	group.Go(func() { d.copies.Run(ctx) })
	group.Go(func() { d.anomalies.Run(ctx) })
	group.Go(func() { d.tellFiles(ctx) })
	group.Go(func() { d.testFencing(ctx) })
	group.Go(func() { d.tieBreaker.Run(ctx) })
	group.Go(func() { d.ables.Run(ctx) })
	group.Go(func() { d.watchMissing(ctx) })
	group.Go(func() { d.watchClock(ctx) })
	group.Go(func() { d.watchSecrets(ctx) })
	group.Go(func() { d.watchLoad(ctx) })
	group.Go(func() { d.deferred.Run(ctx) })
	links := &links{d: d}
	d.events.look = links.look
	group.Go(func() { d.events.Run(ctx) })
	group.Go(func() { d.incidents.Run(ctx) })
	group.Go(func() { d.bus.Run(ctx) })
	group.Go(func() { links.Run(ctx) })
	err := <-errs
	cancel()
	group.Wait()
	d.relay.group.Wait()
	if second := <-errs; err == nil {
		err = second
	}
	return err
}

// epochTime is how long the secrets of a connection serve; then the dialling side makes a new one.
const epochTime = time.Hour

// runRounds does what is due from time to time, until ctx ends.
func (d *instance) runRounds(ctx context.Context) {
	round := time.NewTicker(authority.RoundTime)
	defer round.Stop()
	// All nodes do it at the full minute, so that their entries share the saves.
	untilVouch := func() time.Duration {
		return time.Until(time.Now().Truncate(authority.RoundTime).Add(authority.RoundTime))
	}
	vouch := time.NewTimer(untilVouch())
	defer vouch.Stop()
	key := time.NewTimer(0)
	defer key.Stop()
	epoch := time.NewTicker(epochTime)
	defer epoch.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-epoch.C:
			d.net.refresh()
		case <-round.C:
			d.round()
			d.publishKey(ctx)
		case <-vouch.C:
			d.vouch(ctx)
			vouch.Reset(untilVouch())
		case <-d.rounds:
			d.round()
		case <-key.C:
			if !d.publishKey(ctx) || !d.tellLast(ctx) {
				key.Reset(time.Second)
				continue
			}
			d.vouch(ctx)
		}
	}
}

// wakeRounds asks for a round soon.
func (d *instance) wakeRounds() {
	select {
	case d.rounds <- struct{}{}:
	default:
	}
}

func (d *instance) round() {
	p := authority.Peers{Keys: map[membership.NodeID][]byte{}, Connected: d.net.connected()}
	done := make(chan struct{})
	ok := d.loop.post(func() {
		defer close(done)
		s := d.loop.n.State()
		p.CAs, p.Rotation = s.CAs, s.Rotation
		if m := s.Member(d.name); m != nil {
			p.Renewal, p.Records = m.Renewal, s.Feature >= command.Level5
		}
		for i := range s.Members {
			if m := &s.Members[i]; !m.Removed {
				p.Keys[membership.NodeID(m.NodeID)] = m.Key
			}
		}
		for _, id := range d.loop.n.Members().Voters {
			if m := s.MemberByRaftID(uint64(id)); m != nil {
				p.Voters = append(p.Voters, membership.NodeID(m.NodeID))
			}
		}
	})
	if !ok {
		return
	}
	select {
	case <-done:
		if r := p.Rotation; r != nil && r.Index > max(d.rotated, p.Renewal.Rotation) {
			d.rotated = r.Index
			d.net.refresh()
		}
		d.authority.Round(time.Now(), p)
	case <-d.loop.quit:
	}
}

// proposeAuthority tells the cluster of a new CA that this node has made. It does not wait: a later round tries again.
func (d *instance) proposeAuthority(a *command.Authority) {
	go d.proposeOfKeys(&command.Entry{Kind: command.KindAuthority, Actor: "cluster", Authority: a})
}

// reportRenewal has the cluster record which certificates this node has. A later round repeats it if it is lost.
func (d *instance) reportRenewal(r command.Renewal) {
	go d.proposeOfKeys(&command.Entry{Kind: command.KindMemberUpdate, Actor: "cluster", MemberUpdate: &command.MemberUpdate{Name: d.name, Renewal: r}})
}

func (d *instance) proposeOfKeys(e *command.Entry) {
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	if _, _, err := d.loop.Propose(ctx, e); err != nil {
		d.log.Debug("rotation of keys", "error", err)
	}
}

// vouch writes the head of this node's audit log into the replicated state, so that root of one node cannot rewrite
// its history without contradicting the others.
func (d *instance) vouch(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	head, err := d.client.Head(ctx)
	if err != nil {
		d.log.Warn("head of the audit log", "error", err)
		return
	}
	d.copies.Wake()
	// A question to the leader wakes every member. It is needless where the log was compared, and has not grown.
	s, err := d.loop.State(ctx, false)
	d.mu.Lock()
	compared := d.auditSeen
	d.mu.Unlock()
	if err == nil && (!compared || head.Seq > s.AuditHeads[d.name].Seq) {
		s, err = d.loop.State(ctx, true)
	}
	if err != nil {
		return
	}
	known := s.AuditHeads[d.name]
	if !d.continued(ctx, known) || head.Seq <= known.Seq {
		return
	}
	_, _, err = d.loop.Propose(ctx, &command.Entry{Kind: command.KindAuditHead, Actor: "cluster", AuditHead: &command.AuditHead{Seq: head.Seq, Hash: head.Hash}})
	if err != nil && ctx.Err() == nil {
		d.log.Debug("head of the audit log", "error", err)
	}
}

// continued reports whether this node's audit log still has the record that the cluster knows. A log whose end was cut grows beyond it
// with other records; then the cluster keeps what it knows, so that the contradiction stays, and this node says so for good.
func (d *instance) continued(ctx context.Context, known command.AuditHead) bool {
	d.mu.Lock()
	done, lost := d.auditSeen, d.auditLost
	d.mu.Unlock()
	if done || known.Seq == 0 {
		return lost == ""
	}
	hash, err := d.client.HashOf(ctx, known.Seq)
	if err != nil {
		d.log.Warn("audit log", "record", known.Seq, "error", err)
		return false
	}
	if hash != known.Hash {
		lost = fmt.Sprintf("the audit log of %s was changed or cut: the cluster knows a record %d that is not in it (crm audit verify)", d.name, known.Seq)
		d.log.Error(lost)
		d.note(audit.EventLost, map[string]any{"record": known.Seq, "known": known.Hash, "found": hash})
		// Alert agents are called as for other changed files, and each node shows it.
		if err := d.paths.keepChanged([]string{fmt.Sprintf("the audit log was changed or cut: record %d, which the cluster knows, is not in it", known.Seq)}); err != nil {
			d.log.Error("audit log", "error", err)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.auditSeen, d.auditLost = true, lost
	return lost == ""
}

// publishKey tells the cluster the public key to which secrets for this node are sealed. It reports whether the cluster
// knows it.
func (d *instance) publishKey(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	key, err := d.client.SealKey(ctx)
	if err != nil {
		d.log.Debug("key of stored secrets", "error", err)
		return false
	}
	s, err := d.loop.State(ctx, false)
	if err != nil {
		return false
	}
	m := s.Member(d.name)
	if m == nil || bytes.Equal(m.Seal, key) {
		return m != nil
	}
	_, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindMemberUpdate, Actor: "cluster", MemberUpdate: &command.MemberUpdate{Name: d.name, Seal: key}})
	return err == nil && out.Err == nil
}

// note writes an audit record. It does not wait for it.
func (d *instance) note(event string, data map[string]any) {
	if err := d.client.Note(event, audit.Fit(data)); err != nil {
		d.log.Error("audit log", "event", event, "error", err)
	}
	d.copies.Wake()
}

// adoptable lists the runs of an earlier node process for the executor.
func adoptable(list []runner.RunInfo) (known []executor.Running) {
	for _, r := range list {
		if strings.HasPrefix(r.ID, alertPrefix) {
			continue // its result is acknowledged when it comes
		}
		known = append(known, executor.Running{ID: r.ID, Resource: r.Resource, Operation: r.Operation, Interval: r.Interval,
			Timeout: r.Timeout, Age: r.Age, Finished: r.Finished})
	}
	return known
}

// leave begins to leave in order.
func (d *instance) leave() {
	d.log.Info("stopping in order: resources move to other nodes first")
	d.loop.post(func() { d.loop.n.Leave(d.loop.now(), time.Now()) })
}

// onHello takes over the runs of an earlier node process, and what may be active from before.
func (d *instance) onHello(list []runner.RunInfo, active []runner.ActiveInfo) {
	known := adoptable(list)
	found := make([]node.Found, len(active))
	for i, a := range active {
		found[i] = node.Found(a)
	}
	d.loop.post(func() {
		d.loop.n.Adopt(d.loop.now(), known)
		d.loop.n.Inherit(found)
	})
}

// onResult hands the result of a run to the node.
func (d *instance) onResult(r agents.Result) {
	if d.alerts.finished(r) {
		return
	}
	d.ables.answered(&r)
	d.timings.ended(&r)
	d.loop.post(func() { d.loop.n.RunFinished(d.loop.now(), time.Now(), r) })
}

// attempt asks whether a join may be tried (0), or counts a wrong try.
func (d *instance) attempt(now time.Time, wrong bool) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := d.loop.now()
	if wrong {
		d.attempts.Fail(at)
		return 0
	}
	return d.attempts.Allow(at)
}

// record keeps a decision for the API and the log.
func (d *instance) record(r controller.DecisionRecord) {
	switch {
	case r.Overtaken:
		d.log.Debug("decision overtaken", "term", r.Term, "index", r.Index)
		return
	case r.Err != "":
		d.log.Error("no decision", "term", r.Term, "transition", r.Transition, "index", r.Index, "error", r.Err)
	case len(r.Changes) > 0:
		d.log.Info("decision", "term", r.Term, "transition", r.Transition, "index", r.Index, "actions", r.Actions, "changes", strings.Join(r.Changes, "; "))
	default:
		d.log.Debug("decision", "term", r.Term, "transition", r.Transition, "index", r.Index, "actions", r.Actions)
	}
	d.decisions.add(&r)
}

// commit has a client's entry applied, and records who changed what.
func (d *instance) commit(ctx context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	if d.acceptsRemoval(e) {
		return 0, command.Outcome{}, errDismissed
	}
	if d.loop.corrects(e) {
		return d.correct(ctx, e)
	}
	if err := d.loop.awaitQuorum(ctx); err != nil {
		return 0, command.Outcome{}, err
	}
	if e.Kind == command.KindTieBreaker && e.TieBreaker != nil && e.TieBreaker.Settings != nil {
		if _, err := d.testTieBreaker(ctx, e.TieBreaker.Settings); err != nil {
			return 0, command.Outcome{}, err
		}
	}
	record, err := d.changes.begin(ctx, e, false)
	if err != nil {
		return 0, command.Outcome{}, err
	}
	var index uint64
	var out command.Outcome
	giveBack, err := d.takeVote(ctx, e)
	if err == nil {
		index, out, err = d.loop.Propose(ctx, e)
	}
	if err != nil || out.Err != nil {
		giveBack()
	}
	if unsafe := (*command.NetworkError)(nil); errors.As(err, &unsafe) {
		err = &server.RefusedError{Err: unsafe}
	}
	record(index, out.Err, err)
	return index, out, err
}

func alreadyMember(name string) error {
	return &server.StateError{Message: "this node is already in a cluster, as " + name,
		Hint: `"crm cluster leave" takes it out; then start quorated again`}
}

func (d *instance) leaderName(s *command.State) string {
	d.loop.mu.Lock()
	id := d.loop.role.Leader
	d.loop.mu.Unlock()
	if m := s.MemberByRaftID(uint64(id)); m != nil {
		return m.Name
	}
	return ""
}

// recover has this node go on as the only voter.
func (d *instance) recover(ctx context.Context, r api.RecoverRequest, actor string) (reply api.RecoverReply, err error) {
	if text := d.net.drillText(); text != "" { // the others are well
		return reply, &server.StateError{Message: text, Hint: `see "crm cluster status"`}
	}
	type answer struct {
		remove bool
		err    error
	}
	done := make(chan answer, 1)
	if !d.loop.post(func() {
		remove, err := d.loop.n.Recover(d.loop.now(), time.Now(), r.Dead, actor)
		done <- answer{remove, err}
	}) {
		return reply, server.ErrNoQuorum
	}
	data := addWho(map[string]any{"actor": actor, "dead": r.Dead}, server.Caller(ctx))
	select {
	case a := <-done:
		reply.Remove, err = a.remove, a.err
	case <-d.loop.quit:
		return reply, server.ErrNoQuorum
	case <-ctx.Done():
		return reply, ctx.Err()
	}
	if err != nil {
		data["refused"] = err.Error()
		err = &server.StateError{Message: err.Error(), Hint: `see "crm cluster status"`}
	}
	d.note("recover", data)
	return reply, err
}

// startingTime is how long a node that has just started may look for the others before that is a fault.
const startingTime = 3 * time.Second

// local tells what this node sees.
func (d *instance) local() api.Local {
	out := api.Local{Version: version.Version, Node: d.name, ClusterID: string(d.id.Cluster), Started: d.started.UTC()}
	config := &cib.Configuration{}
	done := make(chan struct{})
	ok := d.loop.post(func() {
		defer close(done)
		n := d.loop.n
		s := n.State()
		config = &s.Document.Config
		role := n.Role()
		out.Cluster, out.Applied, out.Term, out.RaftID = s.ClusterName(), s.Index, role.Term, uint64(n.Hello().ID)
		if m := s.MemberByRaftID(uint64(role.Leader)); m != nil {
			out.Leader = m.Name
		}
		out.Quorate, out.Waits, out.Committed = n.Quorate(), n.Waits(), n.Committed()
		if out.Quorate == d.loop.quorate {
			out.QuorumSince = d.loop.quorumSince
			out.Starting = !d.loop.hadQuorum && time.Since(out.QuorumSince) < startingTime
		}
		out.Alone, out.PendingRuns = n.Alone(), n.Busy()
		out.Troubles, out.Fencings = n.Warnings(), n.OwnFencings()
		if stopped := n.StoppedAlone(); len(stopped) > 0 && !out.Quorate {
			out.Warnings = append(out.Warnings, fmt.Sprintf("not running on %s any more, which cannot be recorded without quorum: %s", d.name, short(strings.Join(stopped, " "))))
		}
		conf := n.Members()
		out.Role = "learner"
		for _, id := range conf.Voters {
			if m := s.MemberByRaftID(uint64(id)); m != nil {
				out.Voters = append(out.Voters, m.Name)
				if m.Name == d.name {
					out.Role = "voter"
				}
			}
		}
		for _, id := range conf.Learners {
			if m := s.MemberByRaftID(uint64(id)); m != nil {
				out.Learners = append(out.Learners, m.Name)
			}
		}
		if l := n.Leader(); l != nil {
			out.Role = "leader"
			out.Idle = l.Idle()
			out.Decision = l.Failure()
		}
		out.Deferred = d.deferred.of(role.Term, out.Quorate, time.Now())
		out.Peers, out.Matrix = n.Peers()
	})
	if ok {
		select {
		case <-done:
		case <-d.loop.quit:
		}
	}
	if text := d.net.drillText(); text != "" {
		if out.Quorate {
			out.Warnings = append(out.Warnings, text)
		} else {
			out.Waits = text
		}
	}
	out.Lost = d.timings.away()
	out.Troubles = append(out.Troubles, d.net.splitBrains(out.Quorate)...)
	out.Warnings = append(out.Warnings, out.Troubles...)
	d.net.describe(&out)
	d.routes(&out, config)
	d.health(&out, config.Alerts, time.Now())
	return out
}

// bootID names this boot of the machine.
func bootID() string {
	data, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}

func newIncarnation() (membership.Incarnation, error) {
	var b [8]byte
	for {
		if _, err := rand.Read(b[:]); err != nil {
			return 0, err
		}
		if v := binary.BigEndian.Uint64(b[:]); v != 0 {
			return membership.Incarnation(v), nil
		}
	}
}

func nameOf(s *command.State, peers []node.Known, id uint16) string {
	if s != nil {
		if m := s.MemberByID(id); m != nil {
			return m.Name
		}
	}
	for _, p := range peers {
		if uint16(p.Node) == id {
			return p.Name
		}
	}
	return ""
}

var errNotMember = errors.New("this node is in no cluster")
