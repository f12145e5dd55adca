package daemon

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// timingBounds are the buckets: from a decision of a small cluster to the start of a large database.
var timingBounds = []time.Duration{
	5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute, 5 * time.Minute,
}

// timings counts how long decisions, operations and failovers took since this process began. Nothing depends on it. Its methods may be
// called by several goroutines.
type timings struct {
	now func() time.Time

	mu     sync.Mutex // guards what follows
	counts map[timingKey]*api.Timing
	runs   map[string]timingKey // runs without a result, by id
	signs  map[membership.NodeID]time.Time
	lost   map[string]*failover // by node
	gone   map[string]api.Lost  // by node, until it is back
}

// timingKey is what a Timing is about.
type timingKey struct{ kind, agent, operation, phase string }

// failover is what became of a lost node so far.
type failover struct {
	sign, known time.Time // last sign of life, and when the cluster knew
	index       uint64    // of the state that says so
	fenced      time.Time
	services    map[string]bool // that were active there and are nowhere yet
}

func newTimings(now func() time.Time) *timings {
	return &timings{now: now, counts: map[timingKey]*api.Timing{}, runs: map[string]timingKey{}, signs: map[membership.NodeID]time.Time{}, lost: map[string]*failover{}, gone: map[string]api.Lost{}}
}

// add counts something. The caller holds the lock.
func (t *timings) add(k timingKey, took time.Duration) {
	c := t.counts[k]
	if c == nil {
		c = &api.Timing{Kind: k.kind, Agent: k.agent, Operation: k.operation, Phase: k.phase, Buckets: make([]api.Bucket, len(timingBounds))}
		for i, most := range timingBounds {
			c.Buckets[i].Most = most
		}
		t.counts[k] = c
	}
	took = max(took, 0)
	c.Count++
	c.Sum += took
	for i := range c.Buckets {
		if took <= c.Buckets[i].Most {
			c.Buckets[i].Count++
		}
	}
}

// list returns all that was counted, in a fixed order.
func (t *timings) list() []api.Timing {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make([]api.Timing, 0, len(t.counts))
	for _, c := range t.counts {
		one := *c
		one.Buckets = slices.Clone(c.Buckets)
		out = append(out, one)
	}
	slices.SortFunc(out, func(a, b api.Timing) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Agent, b.Agent), cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Phase, b.Phase))
	})
	return out
}

func (t *timings) decided(took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.add(timingKey{kind: api.TimingDecision}, took)
}

// began notes a run that is given to the runner.
func (t *timings) began(r *agents.Request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.runs[r.ID] = timingKey{kind: api.TimingOperation, agent: r.Agent.String(), operation: string(r.Operation)}
}

// ended counts a run. What did not run took no time.
func (t *timings) ended(r *agents.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k, known := t.runs[r.ID]
	delete(t.runs, r.ID)
	if known && (r.Status == agents.StatusDone || r.Status == agents.StatusTimeout) {
		t.add(k, r.ExecTime)
	}
}

// heard notes a sign of life.
func (t *timings) heard(n membership.NodeID) {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.signs[n] = now
}

// lastHeard returns the time of the last sign of life of a node, or zero.
func (t *timings) lastHeard(n membership.NodeID) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.signs[n]
}

// happened follows what becomes of lost nodes and their services.
func (t *timings) happened(before, after *command.State, list []api.Event) {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range after.Members {
		m := &after.Members[i]
		old := before.Member(m.Name)
		switch {
		case m.Removed && after.Member(m.Name) != nil: // another one has its name now
		case m.Online || m.Removed:
			delete(t.lost, m.Name)
			delete(t.gone, m.Name)
		case old != nil && old.Online:
			f := &failover{sign: now, known: now, index: after.Index, services: active(before.Document, m.Name)}
			t.gone[m.Name] = lostAt(before, m.Name, after.Index, now)
			if len(f.services) == 0 {
				continue // it left in order, or ran nothing
			}
			sign, ok := t.signs[membership.NodeID(m.NodeID)]
			if !ok {
				continue // it was lost before this process began, which reads of it in the log
			}
			f.sign = sign
			t.add(timingKey{kind: api.TimingFailover, phase: "detection"}, now.Sub(sign))
			t.lost[m.Name] = f
		}
	}
	for was, is := range command.ChangedRemotes(before, after) {
		if name := cmp.Or(is, was).Node.Name; is == nil || is.Present() {
			delete(t.gone, name)
		} else if was.Present() {
			t.gone[name] = lostAt(before, name, after.Index, now)
		}
	}
	for node, f := range t.lost {
		done := func(r command.FencingRecord) bool { return r.OK && r.Target == node && r.Index >= f.index }
		if f.fenced.IsZero() && slices.ContainsFunc(after.Fencing, done) {
			f.fenced = now
			t.add(timingKey{kind: api.TimingFailover, phase: "fencing"}, now.Sub(f.known))
		}
		for _, e := range list {
			if e.Kind != api.EventOperation || e.Node == node || !f.services[e.Resource] || e.RC == nil || *e.RC != int(agents.RCOK) || e.Task != string(agents.OpStart) {
				continue
			}
			delete(f.services, e.Resource)
			from := f.known // without fencing
			if !f.fenced.IsZero() {
				from = f.fenced
			}
			t.add(timingKey{kind: api.TimingFailover, phase: "start"}, now.Sub(from))
			t.add(timingKey{kind: api.TimingFailover, phase: "total"}, now.Sub(f.sign))
		}
		if len(f.services) == 0 {
			delete(t.lost, node)
		}
	}
}

// lostAt describes a node that has gone with the entry of that index.
func lostAt(before *command.State, node string, index uint64, now time.Time) api.Lost {
	return api.Lost{Node: node, Time: now.UTC().Truncate(time.Second), Index: index,
		Services: slices.Sorted(maps.Keys(active(before.Document, node))), Promoted: promotedOn(before.Document, node)}
}

// away returns the nodes that were lost and are not back, with what they ran.
func (t *timings) away() []api.Lost {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.SortedFunc(maps.Values(t.gone), func(a, b api.Lost) int { return cmp.Compare(a.Node, b.Node) })
}

// active are the services that ran on a node, by the newest operation of each.
func active(doc *cib.Document, node string) map[string]bool {
	out := map[string]bool{}
	if n := doc.Status.Node(node); n != nil {
		for _, h := range n.History {
			if h.Class != agents.ClassFence && h.Active() {
				out[h.ID] = true
			}
		}
	}
	return out
}

// promotedOn are the services that were promoted on a node, by the newest operation of each.
func promotedOn(doc *cib.Document, node string) (ids []string) {
	n := doc.Status.Node(node)
	if n == nil {
		return nil
	}
	for _, h := range n.History {
		if !h.Active() {
			continue
		}
		newest := slices.MaxFunc(h.Operations, func(a, b cib.HistoryOp) int { return cmp.Compare(a.CallID, b.CallID) })
		rc := agents.ExitCode(newest.RC)
		if newest.Operation == string(agents.OpPromote) || rc == agents.RCRunningPromoted || rc == agents.RCDegradedPromoted {
			ids = append(ids, h.ID)
		}
	}
	return ids
}
