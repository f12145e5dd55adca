package controller

import (
	"github.com/quorate/quorate/agents/executor"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// A node is handed what it can run soon and not all that it will have to do: each result, decision and list of pending
// actions costs every node time for what is pending. It gets up to maxWindow together, and the next ones when no more than
// refillWindow are left: those that run and as many behind them, so that nothing new could begin earlier. A large cluster shares
// command.MaxPending; nobody gets less than minWindow.
const (
	maxWindow    = 128
	minWindow    = 16
	refillWindow = 2 * executor.DefaultParallel
)

// dispatchWindow counts the pending actions of each node that run as soon as it can. Those with a delay (start-delay) keep nobody busy.
type dispatchWindow struct {
	all   int // that were counted, delayed ones included
	nodes map[string]int
	held  map[string]bool // nodes for which an action was held
	limit int
}

// apply goes on with the outcomes that led to s.
func (h *dispatchWindow) apply(s *command.State, outcomes []command.Outcome) {
	for i := range outcomes {
		o := &outcomes[i]
		for j := range o.Dispatched {
			h.add(&o.Dispatched[j], 1)
		}
		for j := range o.Finished {
			h.add(&o.Finished[j].Pending, -1)
		}
	}
	if h.nodes == nil || h.all != len(s.Pending) {
		h.all, h.nodes = 0, map[string]int{}
		for i := range s.Pending {
			h.add(&s.Pending[i], 1)
		}
	}
	online := 0
	for i := range s.Members {
		if s.Members[i].Online {
			online++
		}
	}
	for _, r := range s.Remotes {
		if r.Node.Online {
			online++
		}
	}
	h.limit = max(minWindow, min(maxWindow, command.MaxPending/2/max(online, 1)))
}

func (h *dispatchWindow) add(p *command.Pending, n int) {
	h.all += n
	if _, delayed := p.Attributes["CRM_meta_start_delay"]; !delayed && h.nodes != nil {
		h.nodes[p.Node] += n
	}
}

// room is how many more actions a node may be handed now.
func (h *dispatchWindow) room(node string) int {
	if n := h.nodes[node]; n <= min(refillWindow, h.limit/2) {
		return h.limit - n
	}
	return 0
}

// hold notes that an action for the node waits until there is room.
func (h *dispatchWindow) hold(node string) {
	if h.held == nil {
		h.held = map[string]bool{}
	}
	h.held[node] = true
}

// release offers again what was held for nodes that may have more.
func (h *dispatchWindow) release(p *transition.Progress) {
	more := false
	for node := range h.held {
		more = more || h.room(node) > 0
	}
	if more {
		p.Release(func(a *transition.Action) bool { return h.room(a.Node) > 0 })
	}
}
