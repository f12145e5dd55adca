package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/unpack"
	"github.com/quorate/quorate/crm/store/command"
)

// shutdowns holds, for each process that is leaving, when the leader asks for its fencing (shutdown-escalation). The time is monotonic,
// and a new leader counts from the start: no clock that jumps can cut a shutdown short.
type shutdowns map[leaver]shutdown

type leaver struct {
	node        string
	incarnation uint64
}

type shutdown struct {
	since time.Duration // when the leader saw it first
	again time.Duration // not before: a proposal may have been lost
	asked bool          // the state has the request; an administrator who takes it back has the last word
}

// escalateRetry is the pause after a request for fencing was proposed.
const escalateRetry = 5 * time.Second

func (s shutdown) due(limit time.Duration) time.Duration { return max(s.since+limit, s.again) }

// escalate asks for the fencing of nodes that take too long to stop. Ending the daemon instead would leave its services running
// unwatched. The caller sees to it that no fact about nodes is under way, so the request cannot reach a node that has just left.
func (l *Leader) escalate(wall time.Time) {
	before := l.shutdowns
	l.shutdowns = nil
	if l.limits.shutdown == 0 {
		return
	}
	for i := range l.view {
		v := &l.view[i]
		if !v.Reachable || !v.Leaving || !l.isLeaving(v.Name) {
			continue
		}
		who := leaver{v.Name, v.Incarnation}
		s, known := before[who]
		if !known {
			s.since = l.now
		}
		s.asked = s.asked || fencingAsked(l.state.Document.Status.Node(v.Name))
		if !s.asked && l.now >= s.due(l.limits.shutdown) {
			s.again = l.now + escalateRetry
			l.propose(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: v.Name, Name: "terminate", Value: "true"}}}, wall)
		}
		if l.shutdowns == nil {
			l.shutdowns = shutdowns{}
		}
		l.shutdowns[who] = s
	}
}

// next is the first time after now at which escalate has something to do; 0 = none.
func (all shutdowns) next(now, limit time.Duration) (first time.Duration) {
	for _, s := range all {
		if at := s.due(limit); !s.asked && at > now && (first == 0 || at < first) {
			first = at
		}
	}
	return first
}

// noteStopping remembers the processes that an entry asks to leave.
func (l *Leader) noteStopping(o *command.Outcome) {
	if o.Kind != command.KindNodes || o.Entry == nil {
		return
	}
	for _, f := range o.Entry.Nodes.Facts {
		if f.Change == command.NodeLeaving && f.Incarnation != 0 {
			if l.stopping == nil {
				l.stopping = map[leaver]bool{}
			}
			l.stopping[leaver{f.Name, f.Incarnation}] = true
		}
	}
}

// stopsWithAll reports whether a node leaves because the whole cluster is being stopped.
func (l *Leader) stopsWithAll(name string) bool {
	m := l.state.Member(name)
	return m != nil && l.stopping[leaver{name, m.Incarnation}]
}

// hasLeftInOrder reports whether a member was released and is still there. As the leader it goes on deciding, for those that stop with it.
func (l *Leader) hasLeftInOrder(m *command.Member) bool {
	return m.Incarnation == 0 && slices.ContainsFunc(l.view, func(v NodeView) bool { return v.Name == m.Name && v.Leaving })
}

func fencingAsked(st *cib.NodeState) bool {
	value, _ := cib.Value(st.Attributes, "terminate")
	return unpack.Terminates(value)
}

// fenceLeaving lets a request for fencing win over a shutdown. The policy waits for a node that shuts down whatever is asked
// (docs/policy/state.md 3), so one that hangs in a stop could not be fenced.
func fenceLeaving(doc *cib.Document) *cib.Document {
	for i := range doc.Status.Nodes {
		st := &doc.Status.Nodes[i]
		if _, leaves := cib.Value(st.Attributes, "shutdown"); leaves && fencingAsked(st) && cib.IsTrue(cib.EffectiveProperty(doc, "fencing-enabled")) {
			ed := cib.NewEditor(doc)
			ed.DeleteTransient(ed.Node(st.Name, st.ID), "shutdown")
			doc = ed.Document()
		}
	}
	return doc
}

// othersLeave reports whether another node is leaving and is not let go by the present decision. The leader goes after
// those: a node whose leave nobody records cannot disarm its watchdog while it has services that are to run on.
func (l *Leader) othersLeave() bool {
	return slices.ContainsFunc(l.view, func(v NodeView) bool {
		m := l.state.Member(v.Name)
		return v.Name != l.cfg.Node && v.Reachable && v.Leaving && m != nil && m.Online && !slices.Contains(l.left, v.Name)
	})
}
