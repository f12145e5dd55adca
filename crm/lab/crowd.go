package lab

import (
	"bytes"
	"container/heap"
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/raftlog"
	"github.com/quorate/quorate/crm/store/raftlog/simdisk"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/datagram"
)

// Sizes of the large cluster: it is more than a machine can run as processes.
const (
	crowdVoters    = 7
	crowdWorkers   = 200
	crowdResources = 5000
)

// crowds measures what nodes cost by their number: whole nodes as the daemon drives them, in one process and in virtual time, with sealed
// datagrams, but without sockets. What they cost is processor time.
func crowds(r *report, b *bench) {
	small, err := newCrowd(3, 3, 30)
	if err == nil {
		err = small.idle(r, b, "3")
	}
	var large *crowd
	if err == nil {
		large, err = newCrowd(crowdVoters, crowdWorkers, crowdResources)
	}
	if err == nil {
		err = large.idle(r, b, fmt.Sprint(crowdWorkers))
	}
	if err == nil {
		r.take(b, r.add(fmt.Sprintf("heap of a member without a vote there, with its own state of %d resources", crowdResources), "MB", 0, 0), 1,
			func(int) (float64, error) { return large.heapOfOne() })
		r.take(b, r.add(fmt.Sprintf("one of %d nodes lost with its part of %d resources: decided and dispatched", crowdVoters+crowdWorkers, crowdResources), "s", 0.3, 0.3), r.few,
			func(i int) (float64, error) { return large.lose(crowdVoters + 10 + i) })
	}
	if err != nil {
		r.failed = append(r.failed, err)
		fmt.Fprintf(r.cfg.Out, "failed: %v\n", err)
	}
}

// crowd is a cluster of whole nodes in virtual time.
type crowd struct {
	now   time.Duration
	wall  time.Time
	seq   int
	queue crowdQueue
	nodes []*crowdNode
	err   error

	lostAt  time.Duration // when the leader called a node lost; 0 = it did not yet
	led     *crowdNode    // the leader then, and what it had cost
	spent   time.Duration
	started int           // starts handed to agents since
	took    time.Duration // until the last of these, with the leader's processor time, which costs no virtual time
}

type crowdEvent struct {
	at  time.Duration
	seq int
	do  func()
}

type crowdQueue []crowdEvent

func (q crowdQueue) Len() int { return len(q) }
func (q crowdQueue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].seq < q[j].seq
}
func (q crowdQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *crowdQueue) Push(x any)   { *q = append(*q, x.(crowdEvent)) }
func (q *crowdQueue) Pop() any {
	old := *q
	e := old[len(old)-1]
	old[len(old)-1] = crowdEvent{}
	*q = old[:len(old)-1]
	return e
}

// crowdNode is one of its nodes.
type crowdNode struct {
	c    *crowd
	id   membership.NodeID
	n    *node.Node
	log  *simdisk.Log
	keys map[membership.NodeID]*datagram.Session
	cpu  time.Duration // what its inputs have cost
	wake time.Duration
	dead bool
}

// newCrowd makes a cluster in which everything runs, and lets it come to rest.
func newCrowd(voters, workers, resources int) (*crowd, error) {
	state, index, err := crowdState(voters+workers, resources)
	if err != nil {
		return nil, err
	}
	c := &crowd{wall: time.Unix(1_700_000_100, 0)}
	conf := &raftpb.ConfState{}
	for i := range voters + workers {
		if i < voters {
			conf.Voters = append(conf.Voters, uint64(i+1))
		} else {
			conf.Learners = append(conf.Learners, uint64(i+1))
		}
	}
	for i := range voters + workers {
		id := i + 1
		first := replica.Founding(membership.RaftID(id), []byte{1})
		first.HardState.Commit = &index
		first.Snapshot.Metadata.Index, first.Snapshot.Metadata.ConfState = &index, conf
		log, err := simdisk.New().Create(raftlog.Identity{ClusterID: "crowd", NodeID: membership.NodeID(id), RaftID: membership.RaftID(id)}, first)
		if err != nil {
			return nil, err
		}
		p := &crowdNode{c: c, id: membership.NodeID(id), log: log, keys: map[membership.NodeID]*datagram.Session{}, wake: math.MaxInt64}
		if p.n, err = node.New(node.Config{Name: fmt.Sprint("node", id), NodeID: p.id, RaftID: membership.RaftID(id), Incarnation: membership.Incarnation(id),
			Boot: fmt.Sprint("boot", id), Feature: command.FeatureLevel, Storage: log, State: state, IgnoreStreams: true}, 0, c.wall); err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, p)
	}
	for _, p := range c.nodes {
		p.input(func() { p.n.Adopt(0, nil) })
	}
	c.run(10 * time.Second)
	for limit := c.now + 2*time.Minute; c.err == nil && !c.rests(); c.run(time.Second) {
		if c.now > limit {
			return nil, fmt.Errorf("the simulated cluster does not come to rest: %s", c.trouble())
		}
	}
	return c, c.err
}

// crowdState is the state of a cluster whose nodes are there and run the resources in turn.
func crowdState(nodes, resources int) (*command.State, uint64, error) {
	var text, status strings.Builder
	text.WriteString(`<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config><cluster_property_set id="o">
<nvpair id="o1" name="stonith-enabled" value="false"/><nvpair id="o2" name="enable-startup-probes" value="false"/></cluster_property_set></crm_config><nodes/><resources>`)
	for i := range resources {
		fmt.Fprintf(&text, `<primitive id="r%d" class="ocf" provider="pacemaker" type="Dummy"/>`, i)
	}
	text.WriteString(`</resources><constraints/><rsc_defaults><meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults></configuration><status>`)
	for i := range nodes {
		fmt.Fprintf(&status, `<node_state id="%d" uname="node%[1]d" in_ccm="1" crmd="1" join="member" expected="member"><lrm id="%[1]d"><lrm_resources>`, i+1)
		for k := i; k < resources; k += nodes {
			fmt.Fprintf(&status, `<lrm_resource id="r%d" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="r%[1]d_last_0" operation_key="r%[1]d_start_0" operation="start" interval="0"
 rc-code="0" op-status="0" call-id="%d" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" last-rc-change="1700000000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" crm_feature_set="3.16.1"/></lrm_resource>`, k, k+1)
		}
		status.WriteString(`</lrm_resources></lrm></node_state>`)
	}
	doc, _, err := cibxml.Read([]byte(text.String() + status.String() + `</status></cib>`))
	if err != nil {
		return nil, 0, err
	}
	histories := doc.Status.Nodes
	config := *doc
	config.Status = cib.Status{}
	s, index := command.New(), uint64(0)
	apply := func(e *command.Entry) error {
		data, err := e.Encode()
		if err != nil {
			return err
		}
		index++
		var out command.Outcome
		s, out = command.Apply(s, index, 1, data)
		return out.Err
	}
	member := func(i int) command.MemberAdd {
		return command.MemberAdd{Name: fmt.Sprint("node", i), Key: []byte{byte(i), byte(i >> 8)}, Feature: command.FeatureLevel,
			Links: []cib.NodeLink{{Link: "lan", Address: fmt.Sprintf("10.0.%d.%d", i/250, i%250+1)}}}
	}
	if err := apply(&command.Entry{Kind: command.KindBootstrap, Bootstrap: &command.Bootstrap{ClusterID: "crowd", CA: []byte{1}, First: member(1), Config: &config}}); err != nil {
		return nil, 0, err
	}
	facts := []command.NodeFact{}
	for i := 1; i <= nodes; i++ {
		if add := member(i); i > 1 {
			if err := apply(&command.Entry{Kind: command.KindMemberAdd, MemberAdd: &add}); err != nil {
				return nil, 0, err
			}
		}
		facts = append(facts, command.NodeFact{Name: fmt.Sprint("node", i), Change: command.NodeJoined, Incarnation: uint64(i), Boot: fmt.Sprint("boot", i)})
	}
	if err := apply(&command.Entry{Kind: command.KindNodes, Time: 1_700_000_000_000, Nodes: &command.Nodes{Facts: facts}}); err != nil {
		return nil, 0, err
	}
	// What runs is put in by hand: to have it started takes much longer than all that is measured.
	full, status2 := *s, *s.Document
	status2.Status.Nodes = append([]cib.NodeState(nil), s.Document.Status.Nodes...)
	for i := range status2.Status.Nodes {
		st := &status2.Status.Nodes[i]
		for j := range histories {
			if histories[j].Name == st.Name {
				st.History, st.HasHistory = histories[j].History, true
			}
		}
	}
	full.Document = &status2
	return &full, index, nil
}

func (c *crowd) after(d time.Duration, f func()) {
	c.seq++
	heap.Push(&c.queue, crowdEvent{c.now + d, c.seq, f})
}

func (c *crowd) run(d time.Duration) {
	runtime.LockOSThread() // processor time is taken by thread
	defer runtime.UnlockOSThread()
	for end := c.now + d; c.err == nil; {
		if len(c.queue) == 0 || c.queue[0].at > end {
			c.now = end
			return
		}
		e := heap.Pop(&c.queue).(crowdEvent)
		c.now = e.at
		e.do()
	}
}

func (c *crowd) leader() *crowdNode {
	for _, p := range c.nodes {
		if !p.dead && p.n.Leader() != nil {
			return p
		}
	}
	return nil
}

func (c *crowd) rests() bool {
	l := c.leader()
	return l != nil && l.n.Leader().Idle()
}

// trouble says what keeps the cluster from resting.
func (c *crowd) trouble() string {
	l := c.leader()
	if l == nil {
		return "it has no leader"
	}
	s := l.n.State()
	pending := ""
	if len(s.Pending) > 0 {
		pending = s.Pending[0].Key + " on " + s.Pending[0].Node
	}
	return fmt.Sprintf("index %d, %d actions are pending (%s), the last decision: %q", s.Index, len(s.Pending), pending, l.n.Leader().Failure())
}

// threadTime is the processor time of this thread.
func threadTime() time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// input gives a node something, and takes what it wants done.
func (p *crowdNode) input(f func()) {
	if p.dead || p.c.err != nil {
		return
	}
	began := threadTime()
	f()
	var outs []node.Output
	for p.n.HasReady() && len(outs) < 1000 {
		outs = append(outs, p.n.Ready())
	}
	next := time.Duration(p.n.NextTick())
	p.cpu += threadTime() - began
	for i := range outs {
		p.output(&outs[i])
	}
	if next = max(next, p.c.now); next < p.wake {
		p.wake = next
		if next < p.c.now+time.Hour {
			p.c.after(next-p.c.now, func() {
				if p.wake == next {
					p.wake = math.MaxInt64
					p.input(func() { p.n.Tick(p.clock()) })
				}
			})
		}
	}
}

func (p *crowdNode) clock() (membership.Instant, time.Time) {
	return membership.Instant(p.c.now), p.c.wall.Add(p.c.now)
}

// session is what two nodes seal their datagrams with.
func (p *crowdNode) session(peer membership.NodeID) *datagram.Session {
	s := p.keys[peer]
	if s == nil {
		var err error
		if s, err = datagram.NewSession(datagram.Config{Local: p.id, Peer: peer}); err == nil {
			now, _ := p.clock()
			err = s.Install(datagram.Chain{Seq: 1}, now)
		}
		if err != nil {
			p.c.err = err
		}
		p.keys[peer] = s
	}
	return s
}

const (
	crowdHop   = 300 * time.Microsecond // of a packet
	crowdSave  = time.Millisecond
	crowdAgent = 10 * time.Millisecond
)

// output carries out what a node wants done.
func (p *crowdNode) output(o *node.Output) {
	c := p.c
	if o.Err != nil {
		c.err = fmt.Errorf("node %d ends: %w", p.id, o.Err)
		return
	}
	for i := range o.Notes {
		if o.Notes[i].Text == "node is lost" && p.n.Leader() != nil && c.lostAt == 0 {
			c.lostAt, c.led, c.spent = c.now, p, p.cpu
		}
	}
	for _, h := range o.Heartbeats {
		to, link := c.nodes[h.To-1], h.Link
		s, r := p.session(to.id), to.session(p.id)
		began := threadTime()
		now, _ := p.clock()
		packet, err := s.Seal(nil, link, h.Payload, now)
		p.cpu += threadTime() - began
		if err != nil {
			c.err = err
			return
		}
		c.after(crowdHop, func() {
			to.input(func() {
				now, wall := to.clock()
				if payload, why := r.Open(packet, link, now); why == datagram.Accepted {
					_ = to.n.HeartbeatReceived(now, wall, p.id, link, bytes.Clone(payload)) // the daemon logs what is wrong with one
				}
			})
		})
	}
	for _, m := range o.Messages {
		to, m := c.nodes[m.GetTo()-1], proto.CloneOf(m)
		c.after(crowdHop, func() {
			to.input(func() {
				now, wall := to.clock()
				if err := to.n.Raft(now, wall, m); err != nil {
					c.err = fmt.Errorf("node %d: message of node %d: %w", to.id, p.id, err)
				}
			})
		})
	}
	for _, s := range o.Snapshots {
		c.err = fmt.Errorf("node %d sends a snapshot to %d: a run is shorter than that", p.id, s.To)
	}
	if o.Save != nil {
		if err := p.log.Start(*o.Save); err != nil {
			c.err = err
			return
		}
		c.after(crowdSave, func() {
			p.input(func() {
				now, wall := p.clock()
				if err := errors.Join(p.log.Finish(), p.n.Saved(now, wall)); err != nil {
					c.err = err
				}
			})
		})
	}
	if s := o.Snapshot; s != nil {
		c.after(crowdSave, func() { p.input(func() { now, _ := p.clock(); p.n.SnapshotTaken(now, s.Index, nil) }) })
	}
	if q := o.Question; q != nil {
		began := threadTime()
		a := q.Answer(nil)
		c.after(threadTime()-began, func() {
			p.input(func() { now, wall := p.clock(); p.n.Decided(now, wall, a) })
		})
	}
	for _, req := range o.Start {
		if req.Operation == agents.OpStart && c.lostAt != 0 {
			c.started, c.took = c.started+1, c.now-c.lostAt+c.led.cpu-c.spent
		}
		c.after(crowdAgent, func() {
			p.input(func() {
				now, wall := p.clock()
				p.n.RunFinished(now, wall, agents.Result{ID: req.ID, Finished: wall})
			})
		})
	}
}

// idle measures what nodes cost that have nothing to do, in percent of a core.
func (c *crowd) idle(r *report, b *bench, workers string) error {
	const length = 5 * time.Second
	voter, worker := 0.0, 0.0
	l := c.leader()
	if l == nil {
		return errors.New("the simulated cluster has no leader")
	}
	before := make([]time.Duration, len(c.nodes))
	for i, p := range c.nodes {
		before[i] = p.cpu
	}
	c.run(length)
	workersSeen := 0
	for i, p := range c.nodes {
		share := 100 * float64(p.cpu-before[i]) / float64(length)
		if i < len(p.n.Members().Voters) {
			voter = max(voter, share)
		} else {
			worker += share
			workersSeen++
		}
	}
	worker /= float64(max(workersSeen, 1))
	r.take(b, r.add("idle member without a vote among "+workers+", without system calls", "% of a core", 0, 0), 1, func(int) (float64, error) { return worker, c.err })
	r.take(b, r.add("busiest idle voter there", "% of a core", 5, 0), 1, func(int) (float64, error) { return voter, c.err })
	return c.err
}

// heapOfOne is the memory in use of one node in megabytes: its share of all, and a state of its own, since here they share most of that.
func (c *crowd) heapOfOne() (float64, error) {
	inUse := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	all := inUse()
	data, err := c.nodes[len(c.nodes)-1].n.State().Encode()
	if err != nil {
		return 0, err
	}
	own, err := command.DecodeState(data)
	defer runtime.KeepAlive(own)
	return inUse() - all + all/float64(len(c.nodes)), err
}

// lose ends a node, and gives the time from when the leader calls it lost until all that ran there was handed to agents elsewhere.
func (c *crowd) lose(id int) (float64, error) {
	c.lostAt, c.started = 0, 0
	victim, l := c.nodes[id-1], c.leader()
	if l == nil {
		return 0, errors.New("the simulated cluster has no leader")
	}
	victim.dead = true
	c.run(4 * time.Second)
	for limit := c.now + time.Minute; c.err == nil && (!c.rests() || c.started == 0); c.run(time.Second) {
		if c.now > limit {
			return 0, errors.New("what ran on the lost node is not started elsewhere")
		}
	}
	return c.took.Seconds(), c.err
}
