package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/unpack"
	"github.com/quorate/quorate/crm/store/command"
)

type leaver struct {
	node        string
	incarnation uint64
}

// shutdown says when the leader asks for the fencing of a process that is leaving (shutdown-escalation). The time is monotonic,
// and a new leader counts from the start: no clock that jumps can cut a shutdown short.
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
func (r *roster) escalate() (requests []*command.Entry) {
	before := r.shutdowns
	r.shutdowns = nil
	if r.limits.shutdown == 0 {
		return nil
	}
	for i := range r.view {
		v := &r.view[i]
		if !v.Reachable || !v.Leaving || !r.isLeaving(v.Name) {
			continue
		}
		who := leaver{v.Name, v.Incarnation}
		s, known := before[who]
		if !known {
			s.since = r.now
		}
		s.asked = s.asked || fencingAsked(r.state.Document.Status.Node(v.Name))
		if !s.asked && r.now >= s.due(r.limits.shutdown) {
			s.again = r.now + escalateRetry
			requests = append(requests, &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: v.Name, Name: "terminate", Value: "true"}}})
		}
		if r.shutdowns == nil {
			r.shutdowns = map[leaver]shutdown{}
		}
		r.shutdowns[who] = s
	}
	return requests
}

// nextEscalation is the next time at which escalate has something to do; 0 = none.
func (r *roster) nextEscalation() (first time.Duration) {
	for _, s := range r.shutdowns {
		if at := s.due(r.limits.shutdown); !s.asked && at > r.now {
			first = earliest(first, at)
		}
	}
	return first
}

// noteStopping remembers the processes that an entry asks to leave.
func (r *roster) noteStopping(o *command.Outcome) {
	if o.Kind != command.KindNodes || o.Entry == nil {
		return
	}
	for _, f := range o.Entry.Nodes.Facts {
		if f.Change == command.NodeLeaving && f.Incarnation != 0 {
			if r.stopping == nil {
				r.stopping = map[leaver]bool{}
			}
			r.stopping[leaver{f.Name, f.Incarnation}] = true
		}
	}
}

// stopsWithAll reports whether a node leaves because the whole cluster is being stopped.
func (r *roster) stopsWithAll(name string) bool {
	m := r.state.Member(name)
	return m != nil && r.stopping[leaver{name, m.Incarnation}]
}

// hasLeftInOrder reports whether a member was released and is still there. As the leader it goes on deciding, for those that stop with it.
func (r *roster) hasLeftInOrder(m *command.Member) bool {
	return m.Incarnation == 0 && slices.ContainsFunc(r.view, func(v NodeView) bool { return v.Name == m.Name && v.Leaving })
}

func fencingAsked(st *cib.NodeState) bool {
	value, _ := cib.Value(st.Attributes, "terminate")
	return unpack.Terminates(value)
}

// fenceLeaving lets a request for fencing win over a shutdown. The policy waits for a node that shuts down whatever is asked
// (docs/policy/state.md 3), so one that hangs in a stop could not be fenced.
func fenceLeaving(doc *cib.Document, now time.Time) *cib.Document {
	for i := range doc.Status.Nodes {
		st := &doc.Status.Nodes[i]
		if _, leaves := cib.Value(st.Attributes, "shutdown"); leaves && fencingAsked(st) && options.Enabled(doc, now, "fencing-enabled") {
			ed := cib.NewEditor(doc)
			ed.DeleteTransient(ed.Node(st.Name, st.ID), "shutdown")
			doc = ed.Document()
		}
	}
	return doc
}

// othersLeave reports whether another node is leaving and is not let go by the present decision. The leader goes after
// those: a node whose leave nobody records cannot disarm its watchdog while it has services that are to run on.
func (r *roster) othersLeave() bool {
	return slices.ContainsFunc(r.view, func(v NodeView) bool {
		m := r.state.Member(v.Name)
		return v.Name != r.cfg.Node && v.Reachable && v.Leaving && m != nil && m.Online && !slices.Contains(r.left, v.Name)
	})
}
