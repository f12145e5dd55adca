package simtest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
)

// runnerDies kills the runner of a machine, if possible one that is starting something. The node process ends with it, and no result
// of its operations is left.
func (w *world) runnerDies() {
	m := w.any()
	if w.chance(60) {
		// A start that follows soon makes it likely that one is under way.
		w.serviceFails()
		w.banResource()
		w.after(w.between(300*time.Millisecond, 2500*time.Millisecond), func() {
			if at := slices.IndexFunc(w.machines, (*machine).starting); at >= 0 && !w.healed {
				w.machines[at].killRunner()
			}
		})
		return
	}
	m.killRunner()
}

// starting reports whether a start, a promotion or a live migration is under way on the machine.
func (m *machine) starting() bool {
	return slices.ContainsFunc(m.runOrder, func(id string) bool {
		r := m.runs[id]
		return r != nil && r.result == nil && r.outlives != nil
	})
}

// killRunner ends the runner and the agents that it runs. What they have asked of another program, such as a container engine or a
// hypervisor, is completed by that program later unless a stop calls it off. Until then no monitor sees it.
func (m *machine) killRunner() {
	w := m.w
	fences := func(id string) bool { return m.runs[id] != nil && m.runs[id].req.Agent.Class == agents.ClassFence }
	if m.proc == nil && m.remote == nil || !m.on || m.frozen || slices.ContainsFunc(m.runOrder, fences) { // the runner keeps fencings in files of its own
		return
	}
	w.tell("%s: the runner dies", m.name)
	for _, id := range m.runOrder {
		r := m.runs[id]
		if r == nil {
			continue
		}
		r.gone = true
		if r.result == nil && r.outlives != nil {
			w.hit("start outlives its agent")
			r.outlives()
		}
	}
	m.runs, m.runOrder = map[string]*run{}, nil
	w.operator.cleaned = w.now
	w.crashOf(m)
}

// completeLater has another program finish a start or a promotion, unless the service is stopped first.
func (m *machine) completeLater(s *service, unseen *bool, end func()) {
	*unseen = true
	boot, stops := m.boot, s.stops
	m.w.after(m.w.between(0, 8*time.Second), func() {
		if m.on && m.boot == boot && s.stops == stops && *unseen {
			m.w.tell("%s: another program completes what was begun with %s", m.name, s.name)
			*unseen = false
			end()
		}
	})
}
