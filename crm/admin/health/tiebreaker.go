package health

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

// Values of api.TieBreakerNode.Reach beside those that nodes report.
const (
	reachUnknown = "unknown"
	reachOffline = "offline"
)

// TieBreaker returns the state of the tie-breaker, by what the members have reported.
func TieBreaker(st *command.State, l *api.Local) *api.TieBreaker {
	if st.TieBreaker == nil {
		return &api.TieBreaker{Kind: string(tiebreak.None)}
	}
	t := &api.TieBreaker{Kind: string(st.TieBreaker.Kind), Where: st.TieBreaker.Where(), Used: l != nil && len(l.Voters) == 2}
	for i := range st.Members {
		m := &st.Members[i]
		if m.Removed {
			continue
		}
		n := api.TieBreakerNode{Node: m.Name, Reach: reachOffline}
		if m.Online {
			n.Reach, n.Problem, _ = strings.Cut(cmp.Or(st.Reported(m.Name, command.TieBreakerAttribute), reachUnknown), ": ")
		}
		t.Nodes = append(t.Nodes, n)
	}
	return t
}

// TieBreaker is the state of the tie-breaker; nil = there is none.
func (o *Outlook) TieBreaker() *api.TieBreaker {
	if o.State == nil || o.State.TieBreaker == nil {
		return nil
	}
	return TieBreaker(o.State, o.Local)
}

// DescribeTieBreaker says in one line which tie-breaker the cluster has, and who reaches it.
func DescribeTieBreaker(t *api.TieBreaker) string {
	var nodes []string
	for _, n := range t.Nodes {
		nodes = append(nodes, n.Node+" "+n.Reach)
	}
	text := fmt.Sprintf("Tie-breaker: %s %s (%s)", t.Kind, t.Where, strings.Join(nodes, ", "))
	if !t.Used {
		text += "; it is used only while the cluster has exactly two voters"
	}
	return text
}

// tieBreaker warns of each member that could not claim the tie-breaker.
func (o *Outlook) tieBreaker() (out []notice) {
	t := o.TieBreaker()
	if t == nil {
		return nil
	}
	for _, n := range t.Nodes {
		x := notice{Level: levelLook, Node: n.Node, Do: "Repair it, then run: crm cluster tie-breaker test"}
		switch n.Reach {
		case command.ReachOK, reachOffline:
			continue
		case command.ReachDegraded:
			x.What = fmt.Sprintf("%s reaches only a part of the tie-breaker: %s", n.Node, n.Problem)
			x.Does = "The tie-breaker still works, until one more disk fails."
		case reachUnknown:
			x.What, x.Do = n.Node+" has not reported yet whether it reaches the tie-breaker", "Wait a moment."
		default:
			x.What = fmt.Sprintf("%s does not reach the tie-breaker: %s", n.Node, n.Problem)
			x.Does = "Services are not affected, but this node could not win the tie-breaker if the other one were lost now."
		}
		if n.Reach == command.ReachNone && o.State.Agreement.Watchdogs {
			x.Does = "Services are not affected, but this node would reset itself if it lost the other one now."
		}
		if !t.Used {
			x.Severity, x.Does = api.Info, "The tie-breaker is used only while the cluster has exactly two voters."
		}
		out = append(out, x)
	}
	return out
}

// sharedDisks warns of each member that cannot read a disk by which it is fenced.
func (o *Outlook) sharedDisks() (out []notice) {
	if o.State == nil {
		return nil
	}
	for i := range o.State.Members {
		m := &o.State.Members[i]
		if text := o.State.Reported(m.Name, command.SharedDiskAttribute); text != "" && m.Online && !m.Removed {
			out = append(out, notice{Level: levelLook, Node: m.Name, What: fmt.Sprintf("A shared disk fails on %s: %s", m.Name, text),
				Does: "Services continue. Without enough shared disks a lost node cannot be fenced by them, and a node that also loses its quorum resets itself.",
				Do:   "Repair the disk or the path to it."})
		}
	}
	return out
}
