package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit/anomaly"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/datagram"
)

// dropsEvery is how often the counters of dropped packets are read, and alarms that the cluster has not taken are told again.
const dropsEvery = 5 * time.Second

// anomalies feeds the rules of crm/audit/anomaly and raises their alarms: a record in the audit log, and an attribute of this node, for which
// alert agents are called. Its methods may be called by several goroutines.
type anomalies struct {
	d       *instance
	changed map[string]anomaly.Rule // by quorated.toml
	raised  chan command.Attribute
	live    atomic.Uint64 // entries up to this index are from before the start of this process; 0 = not known yet

	mu       sync.Mutex
	detector anomaly.Detector
}

func newAnomalies(d *instance) *anomalies {
	return &anomalies{d: d, changed: d.config.anomalies, raised: make(chan command.Attribute, 64)} // more than all rules fire in their times
}

// observe counts something that this node alone has seen.
func (a *anomalies) observe(r anomaly.Rule, subject string, times uint64) {
	if alarm, fires := a.count(r, subject, times); fires {
		a.raise(alarm)
	}
}

// refused counts a denied request. Commands ask for the metadata of agents by themselves and go on without them, so
// these requests are left out: allowed work would raise the alarm.
func (a *anomalies) refused(what *acl.DeniedError) {
	if what.Verb != acl.AgentRead {
		a.observe(anomaly.Refusals, what.Identity.Name(), 1)
	}
}

func (a *anomalies) count(r anomaly.Rule, subject string, times uint64) (anomaly.Alarm, bool) {
	if own, is := a.changed[r.Name]; is {
		r = own
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.detector.Observe(time.Now(), r, short(subject), times)
}

func (a *anomalies) raise(alarm anomaly.Alarm) {
	a.d.log.Warn("anomaly", "rule", alarm.Rule.Name, "what", alarm.String())
	a.d.note("anomaly", map[string]any{"rule": alarm.Rule.Name, "object": alarm.Subject, "count": alarm.Count, "reason": alarm.String()})
	select {
	case a.raised <- command.Attribute{Node: a.d.name, Name: command.AnomalyPrefix + alarm.Rule.Name, Value: time.Now().UTC().Format(time.RFC3339) + " " + alarm.String()}:
	default: // no quorum for long: the audit log has it
	}
}

// happened counts what an entry of the log did. All nodes count, so that a series survives the leader, who alone raises the alarm.
func (a *anomalies) happened(s *command.State, list []api.Event) {
	if live := a.live.Load(); live == 0 || s.Index <= live {
		return
	}
	for i := range list {
		if r, subject := ruleOf(s, &list[i]); subject != "" {
			if alarm, fires := a.count(r, subject, 1); fires && a.d.leaderName(s) == a.d.name {
				a.raise(alarm)
			}
		}
	}
}

// ruleOf says which rule counts an event that led to s, and for whom; "" = none does.
func ruleOf(s *command.State, e *api.Event) (r anomaly.Rule, subject string) {
	switch e.Kind {
	case api.EventFencing:
		if e.Task != "on" && e.State != "failed" { // a failure is tried again and again, and has a notice of its own
			return anomaly.FencingBurst, "the cluster"
		}
	case api.EventNode:
		// A guest goes with each stop of its launcher, whose failures have a rule of their own.
		if r := s.Remote(e.Node); strings.HasSuffix(e.Text, " offline") && (r == nil || r.Launcher == "") {
			return anomaly.FlappingNode, e.Node
		}
	case api.EventOperation:
		if *e.RC != 0 && failedLast(s.Document.Status.Node(e.Node), e) {
			return anomaly.FlappingResource, e.Resource
		}
	}
	return r, ""
}

// failedLast reports whether the result that an event tells of is a failure: what a probe finds is none, nor is a promoted or degraded service.
func failedLast(st *cib.NodeState, e *api.Event) bool {
	if e.Task != "monitor" {
		return true
	}
	if st == nil || slices.Contains([]agents.ExitCode{agents.RCRunningPromoted, agents.RCDegraded, agents.RCDegradedPromoted}, agents.ExitCode(*e.RC)) {
		return false
	}
	// Most such results are of probes, thousands at a time. A failure has a count, which is found sooner than the history.
	prefix := "fail-count-" + e.Resource + "#"
	if !slices.ContainsFunc(st.Attributes, func(set cib.AttributeSet) bool {
		return slices.ContainsFunc(set.Pairs, func(p cib.NVPair) bool { return strings.HasPrefix(p.Name, prefix) })
	}) {
		return false
	}
	h := st.Resource(e.Resource)
	return h != nil && slices.ContainsFunc(h.Operations, func(o cib.HistoryOp) bool { return o.Operation == e.Task && o.Interval > 0 && o.RC == *e.RC })
}

// Run counts dropped packets and tells the cluster of alarms until ctx ends.
func (a *anomalies) Run(ctx context.Context) {
	tick := time.NewTicker(dropsEvery)
	defer tick.Stop()
	counted := map[dropKind]uint64{}
	var droppedRecords uint64
	var untold []command.Attribute
	for {
		limited, cancel := context.WithTimeout(ctx, dropsEvery)
		if a.live.Load() == 0 && a.d.loop.awaitQuorum(limited) == nil {
			if s, err := a.d.loop.State(limited, true); err == nil {
				a.live.Store(s.Index)
			}
		}
		raised := a.raised
		if untold != nil {
			if _, out, err := a.d.loop.Propose(limited, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: time.Now().UnixMilli(), Attributes: untold}); err == nil && out.Err == nil {
				untold = nil
			} else {
				raised = nil // the others wait behind it
			}
		}
		cancel()
		select {
		case <-ctx.Done():
			return
		case x := <-raised:
			untold = []command.Attribute{x}
		case <-tick.C:
			if n := a.d.paths.dropped(); n > droppedRecords {
				a.observe(anomaly.DroppedRecords, a.d.name, n-droppedRecords)
				droppedRecords = n
			}
			for kind, n := range a.d.net.drops() {
				a.observe(kind.rule, kind.where, n-min(n, counted[kind])) // a socket that is opened anew counts from 0
				counted[kind] = n
			}
		}
	}
}

// dropKind is what was dropped, and where.
type dropKind struct {
	rule  anomaly.Rule
	where string
}

// drops counts what the sockets have turned away since they were opened. Packets with a key that is not known do not count: each restart makes some.
func (n *network) drops() map[dropKind]uint64 {
	connections := n.stream.Stats().RefusedSource
	n.mu.Lock()
	defer n.mu.Unlock()
	out := map[dropKind]uint64{{anomaly.UnknownSources, fmt.Sprintf("port %d/tcp", n.layout.stream)}: connections}
	for link, s := range n.sockets {
		if c := n.hub.LinkCounters(link); int(link) < len(n.layout.links) {
			out[dropKind{anomaly.UnknownSources, s.at.String() + "/udp"}] = c[datagram.DropSource]
			out[dropKind{anomaly.BadSignatures, n.layout.links[link]}] = c[datagram.DropForged] + c[datagram.DropShort] + c[datagram.DropLong] + c[datagram.DropVersion]
		}
	}
	return out
}
