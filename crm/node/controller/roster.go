package controller

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// roster keeps the members of the replicated state in step with what the membership layer sees.
// At most one entry with facts about nodes is under way at a time.
type roster struct {
	*situation
	asked bool // says that such an entry is under way
	// reported and reportedView are the last state and view that did not differ.
	reported     *command.State
	reportedView []NodeView
	left         []string        // names the nodes whose shutdown the transition has reached
	stopping     map[leaver]bool // has the processes that the log has asked to leave; they may not have applied that yet
	shutdowns    map[leaver]shutdown
}

// ask returns the entry for facts, or nil if there are none or another entry is under way.
func (r *roster) ask(facts []command.NodeFact) *command.Entry {
	if len(facts) == 0 || r.asked {
		return nil
	}
	r.asked = true
	return &command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: facts}}
}

// report returns the entry that records where the view differs from the state, or nil.
func (r *roster) report() *command.Entry {
	if r.asked || r.reported == r.state && slices.Equal(r.reportedView, r.view) {
		return nil
	}
	var facts []command.NodeFact
	for i := range r.view {
		v := &r.view[i]
		m := r.state.Member(v.Name)
		if m == nil {
			continue
		}
		switch {
		case v.Left && m.Incarnation != 0 && arriving(r.state, v.Name):
			// It said goodbye without the cluster, and has not stopped what came to it just then. So it counts as lost until it is fenced.
			if m.Online {
				facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLost, Incarnation: m.Incarnation})
			}
		case v.Left && m.Incarnation != 0 && (v.Incarnation == 0 || v.Incarnation == m.Incarnation):
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLeft, Incarnation: m.Incarnation})
		case v.Left:
		case v.Reachable && m.Incarnation == 0 && (v.Leaving || r.stopping[leaver{v.Name, v.Incarnation}]):
			// It has left and is about to end.
		case v.Incarnation != 0 && v.Incarnation == m.Fenced:
			// What is heard are its last words.
		case v.Reachable && v.Incarnation != 0 && (!m.Online || m.Incarnation != v.Incarnation):
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeJoined, Incarnation: v.Incarnation, Boot: v.Boot})
		case v.Reachable && v.Leaving && !r.isLeaving(v.Name):
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLeaving})
		case v.Lost && m.Online:
			facts = append(facts, command.NodeFact{Name: v.Name, Change: command.NodeLost, Incarnation: m.Incarnation})
		}
	}
	if len(facts) == 0 {
		r.reported, r.reportedView = r.state, r.view
	}
	return r.ask(facts)
}

// release returns the entry by which nodes that have nothing left to stop may go, or nil.
func (r *roster) release() *command.Entry {
	var facts []command.NodeFact
	for _, name := range r.left {
		if name == r.cfg.Node && r.othersLeave() {
			continue // their leave brings the next decision
		}
		if m := r.state.Member(name); m != nil && m.Incarnation != 0 {
			facts = append(facts, command.NodeFact{Name: name, Change: command.NodeLeft, Incarnation: m.Incarnation})
		}
	}
	r.left = nil
	return r.ask(facts)
}

// unseen lists the members that have never been online nor declared down.
func (r *roster) unseen() (names []string) {
	for _, m := range r.state.Members {
		if m.Removed || m.Online {
			continue
		}
		if st := r.state.Document.Status.Node(m.Name); st == nil || st.InCCM == "" {
			names = append(names, m.Name)
		}
	}
	return names
}

// countsSelf reports whether the state knows that the leader's own node is there.
func (r *roster) countsSelf() bool {
	m := r.state.Member(r.cfg.Node)
	return m != nil && (m.Online || r.hasLeftInOrder(m))
}

// awaitsUnseen returns until when the first decision waits for members that were never seen, or 0 if it does not.
func (r *roster) awaitsUnseen() time.Duration {
	if at := r.started + r.limits.deadtime; at > r.now && len(r.unseen()) > 0 {
		return at
	}
	return 0
}

// waitsForMembers is the deferral of the first decision.
func (r *roster) waitsForMembers(wall time.Time) []Deferral {
	names := r.unseen()
	if len(names) == 0 {
		return nil // this node itself is about to be counted in
	}
	return []Deferral{{Reason: WaitsForMembers, Text: "never seen since the cluster was started: " + strings.Join(names, ", "),
		Ends: "they join, or the time is over (property dc-deadtime)", Until: r.wallAt(r.started+r.limits.deadtime, wall)}}
}

func (r *roster) isLeaving(name string) bool {
	for i := range r.state.Document.Status.Nodes {
		st := &r.state.Document.Status.Nodes[i]
		if st.Name != name {
			continue
		}
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				if p.Name == "shutdown" && p.Value != "0" {
					return true
				}
			}
		}
	}
	return false
}
