package web

import (
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// tieBreaker gives the metrics of the tie-breaker, if there is one.
func tieBreaker(out samples, l *api.Local, st *command.State) {
	if st.TieBreaker == nil {
		return
	}
	t := health.TieBreaker(st, l)
	out.add("quorate_tie_breaker_used", "Whether the tie-breaker counts, which it does with exactly two voters.", number(t.Used), "kind", t.Kind)
	for _, n := range t.Nodes {
		degraded := n.Reach == command.ReachDegraded
		out.add("quorate_tie_breaker_reachable", "Whether the node is online and could claim the tie-breaker.", number(n.Reach == command.ReachOK || degraded), "node", n.Node)
		out.add("quorate_tie_breaker_degraded", "Whether a minority of the tie-breaker's disks fails on the node.", number(degraded), "node", n.Node)
	}
}
