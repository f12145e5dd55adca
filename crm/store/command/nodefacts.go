package command

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/crm/cib"
)

// nodes applies membership facts. A process that joins starts with an empty history, so that everything is
// probed: what runs is adopted, not restarted. Its attributes stay unless the machine itself was restarted.
func (n memberPart) nodes(facts []NodeFact, timeMS int64, out *Outcome) error {
	seconds := strconv.FormatInt(timeMS/1000, 10)
	for _, f := range facts {
		if n.Member(f.Name) == nil {
			return fmt.Errorf("no node is called %q", f.Name)
		}
	}
	n.Members = slices.Clone(n.Members)
	ed := cib.NewEditor(n.Document)
	for _, f := range facts {
		m := n.Member(f.Name)
		i := ed.Node(f.Name, NodeStateID(m.NodeID))
		st := ed.State(i)
		if f.Incarnation != 0 && f.Incarnation != m.Incarnation && (f.Change == NodeLost || f.Change == NodeLeft) {
			continue // of an earlier process: the fact came late
		}
		switch f.Change {
		case NodeJoined:
			if m.Online && m.Incarnation == f.Incarnation || f.Incarnation != 0 && f.Incarnation == m.Fenced {
				continue
			}
			// Only a process of its own is known to have lost what the cluster knew of it.
			if m.Incarnation != f.Incarnation {
				if m.Online && m.Incarnation != 0 {
					n.lostAgain(m, timeMS)
				}
				orphans := n.orders().orphansOf(f.Name)
				n.history().sent(ed, i, "")
				if m.Boot == f.Boot && f.Boot != "" {
					n.fencings().resumeFencing(f.Name, f.Incarnation)
				}
				// The answer to a fencing that was asked for before says nothing of this process: it may have begun
				// after the power was off.
				n.fencings().giveUpFencing(func(p *Pending) bool { return p.Target == f.Name }, f.Name+" joined again before an answer came", timeMS, out)
				earlier := func(p *Pending) bool { return p.Node == f.Name && p.Incarnation != f.Incarnation }
				n.fencings().giveUpFencing(earlier, f.Name+" was restarted before it answered", timeMS, out)
				n.orders().dropPending(earlier, out)
				if m.Boot != f.Boot {
					ed.Forget(i)
					n.dropAttributes(f.Name)
				} else {
					st.History, st.HasHistory = nil, false
					n.Orphans = append(n.Orphans, orphans...)
				}
				n.remotes().relayLost(f.Name, m.Boot == f.Boot, out)
				n.claims().claimsOfNewProcess(f.Name, m.Boot != f.Boot && m.Boot != "" && f.Boot != "")
				ed.DeleteTransient(i, "shutdown")
				st = ed.State(i)
			}
			if m.Boot != "" && m.Boot != f.Boot && n.delaysStarts() { // not when it joins for the first time: services may run there
				ed.SetTransient(i, cib.BootedAttribute, seconds)
			}
			m.Online, m.Incarnation, m.Boot = true, f.Incarnation, f.Boot
			st.InCCM, st.CRMD, st.Join, st.Expected = seconds, seconds, "member", "member"
			n.quarantine(ed, i, m, timeMS)
		case NodeLost:
			if !m.Online {
				continue
			}
			m.Online = false
			n.lostAgain(m, timeMS)
			n.remotes().relayLost(f.Name, true, out)
			st.InCCM, st.CRMD = "0", "0"
			if n.Feature >= Level2 && !n.looked(st) {
				// It was to leave, but nobody knows what still runs there: who leaves with nothing active counts as off.
				ed.DeleteTransient(i, "shutdown")
			}
			// What was handed to it has no result any more; whether it happened is for fencing to settle. A fencing is
			// for another node to carry out.
			n.fencings().giveUpFencing(func(p *Pending) bool { return p.Node == f.Name }, f.Name+" was lost before it answered", timeMS, out)
		case NodeLeaving:
			ed.SetTransient(i, "shutdown", seconds)
		case NodeLeft:
			m.Online, m.Incarnation = false, 0
			n.remotes().relayLost(f.Name, false, out)
			if mutant.LeaveClearsClaims {
				n.claims().dropClaimsOf(f.Name)
			}
			n.history().sent(ed, i, "")
			n.fencings().giveUpFencing(func(p *Pending) bool { return p.Node == f.Name }, f.Name+" left before it answered", timeMS, out)
			n.orders().dropPending(func(p *Pending) bool { return p.Node == f.Name }, out)
			ed.Forget(i)
			n.dropAttributes(f.Name)
			st = ed.State(i)
			st.InCCM, st.CRMD, st.Join, st.Expected = "0", "0", "down", "down"
		default:
			return fmt.Errorf("unknown event %d of node %s", f.Change, f.Name)
		}
		out.DecisionNeeded = true
	}
	n.Document = ed.Document()
	out.MembersChanged = true
	return nil
}

// delaysStarts reports whether nodes that have booted get nothing to run for a while.
func (n memberPart) delaysStarts() bool {
	delay, err := cib.ParseInterval(n.Property("node-start-delay"))
	return n.Feature >= Level2 && err == nil && delay > 0
}

// looked reports whether what runs on a node is known: a new process is asked for everything first.
func (n memberPart) looked(st *cib.NodeState) bool {
	return len(st.History) > 0 && !slices.ContainsFunc(n.Pending, func(p Pending) bool { return p.Node == st.Name && p.Task == cib.OpMonitor && p.IntervalMS == 0 })
}
