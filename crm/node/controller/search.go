package controller

import (
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// searchPause is for how long no probe has begun or ended when the others are not waited for any more: one that hangs must not keep an
// administrator's changes from happening.
const searchPause = 2 * time.Second

// search are the probes that are under way or begin now. When the process of a node has started anew, its resources are found one after the
// other. What relies on one that is not found yet would be stopped for nothing, and the node would look empty, so that others would be moved to it.
type search struct {
	ts       *transitions
	p        *transition.Progress
	begun    bool
	all      []command.Pending
	families map[string][]command.Pending // the same by the family of their resource
	sick     map[string]bool              // families with a resource that has failed
}

// holds lists the probes that a takes something away without waiting for, and until when if the wait ends by itself.
func (s *search) holds(a *transition.Action) (on []command.Pending, until time.Duration) {
	if task := leadsTo(a); a.Resource == nil || task != "stop" && task != "demote" && task != "migrate_to" {
		return nil, 0
	}
	if !s.begun {
		s.begin()
	}
	if len(s.all) == 0 {
		return nil, 0
	}
	family, name := s.ts.family(a.Resource.ID), familyName(a.Resource.ID)
	for _, q := range s.families[family] {
		if familyName(q.Resource) != name {
			on = append(on, q)
		}
	}
	if a.Task == "notify" {
		return on, 0 // it may be about a lost node, whose recovery waits for nothing that is not related
	}
	if until = s.ts.searchedAt + searchPause; len(on) == 0 && s.ts.now < until && !s.failed(family) {
		return s.all, until
	}
	return on, 0
}

// begin finds the probes of the transition and of the present one, if that is another. Those that wait for something do not count: it may be the
// very stop that is asked about.
func (s *search) begin() {
	s.begun, s.families = true, map[string][]command.Pending{}
	s.add(s.p)
	if s.p != s.ts.present.progress {
		s.add(s.ts.present.progress)
	}
}

func (s *search) add(p *transition.Progress) {
	for a := range p.Open() {
		if !probe(a) {
			continue
		}
		if s.ts.online(a.Node) { // the node answers, or is fenced
			// Enough to name it: there may be thousands, and they are listed in each walk.
			family, q := s.ts.family(a.Resource.ID), command.Pending{Task: a.Task, Key: a.Key, Node: a.Node, Resource: a.Resource.ID}
			s.families[family] = append(s.families[family], q)
			s.all = append(s.all, q)
		}
	}
}

// failed reports whether a resource of the family has failed: its recovery waits for nothing that is not related.
func (s *search) failed(family string) bool {
	if s.sick == nil {
		s.sick = map[string]bool{}
		for i := range s.ts.state.Document.Status.Nodes {
			list := s.ts.state.Document.Status.Nodes[i].History
			for h := range list {
				for k := range list[h].Operations {
					if op := &list[h].Operations[k]; failure(op) && !strings.HasSuffix(op.ID, "_last_failure_0") { // that one is a former failure
						s.sick[s.ts.family(list[h].ID)] = true
					}
				}
			}
		}
	}
	return s.sick[family]
}

// failure reports whether an operation says that its resource is not well.
func failure(op *cib.HistoryOp) bool {
	if op.Status < 0 || op.Status == command.StatusCancelled {
		return false
	}
	switch op.RC {
	case 0, 8, 190, 191: // active, as promoted, degraded
		return op.Status != command.StatusDone
	case 7: // a probe that has found nothing
		return op.Interval > 0
	}
	return true
}

// probe reports whether an action asks whether a resource is active where nobody knows.
func probe(a *transition.Action) bool {
	return a.Task == "monitor" && a.Resource != nil && !recurring(a)
}
