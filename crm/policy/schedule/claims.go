package schedule

import (
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
)

// probeClaimed probes a resource on a node that may run it, where the configuration asks for no probes there
// (docs/policy/state.md 14). Nothing else could tell whether it may start.
func (s *scheduler) probeClaimed() {
	c := s.c
	for _, n := range c.Nodes {
		if n.State == nil || !n.Online || n.Unclean {
			continue
		}
		for i := range n.State.History {
			h := &n.State.History[i]
			if !h.Claimed {
				continue
			}
			r := c.Resource(h.ID)
			if r == nil {
				r = c.Resource(h.ID + ":0") // any instance of an anonymous clone stands for all
			}
			if r == nil || r.Kind != cib.Primitive || r.Removed || hasResult(h) || c.Options.StartupProbes && !n.ProbesDisabled && Discovered(r, n) {
				continue
			}
			p := action.Probe(c, r, n)
			p.Optional, p.TargetRC = false, 7
			starting := r
			if top := r.Top(false); top.Kind == cib.Clone {
				starting = top
			}
			s.order(r, monitor, starting, start, model.Seq)
		}
	}
}

// hasResult reports whether a history has an operation that has ended.
func hasResult(h *cib.ResourceHistory) bool {
	for i := range h.Operations {
		if h.Operations[i].CallID >= 0 {
			return true
		}
	}
	return false
}
