package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// Times between attempts to fence a target. The first serves a device that was busy for a moment; the second, after
// fencing-max-attempts, keeps a cluster that nobody looks after from giving up for good, at little cost.
const (
	fencingPause     = time.Second
	fencingLongPause = 30 * time.Second
)

// fencingRetries says when targets may be fenced again of which a fencing has failed. A new leader, and a change of the
// configuration that bears on fencing, begin at once. The zero value is ready.
type fencingRetries struct {
	failed []string                 // since the last tick
	after  map[string]time.Duration // monotonic, by target
	count  map[string]int           // failures in a row, by target
}

// applied takes the results of fencings that an entry has recorded.
func (f *fencingRetries) applied(o *command.Outcome) {
	for i := range o.Finished {
		if p := &o.Finished[i]; o.Kind == command.KindResults && p.Task == "stonith" {
			f.ended(p.Target, p.Expected)
		}
	}
}

// ended takes the end of a fencing.
func (f *fencingRetries) ended(target string, ok bool) {
	delete(f.after, target)
	if ok {
		delete(f.count, target)
		return
	}
	if f.count == nil {
		f.count = map[string]int{}
	}
	f.count[target]++
	f.failed = append(f.failed, target)
}

// configured takes an entry that has changed the configuration to that of doc.
func (f *fencingRetries) configured(e *command.Entry, doc *cib.Document) {
	if len(f.count) == 0 {
		return
	}
	if e == nil || e.Config == nil || slices.ContainsFunc(e.Config.Changes, func(c cib.Change) bool { return bearsOnFencing(&c, doc) }) {
		*f = fencingRetries{}
	}
}

// bearsOnFencing is false for a change of ordinary resources and their constraints: programs may make many of those.
func bearsOnFencing(c *cib.Change, doc *cib.Document) bool {
	var device func(r *cib.Resource) bool
	device = func(r *cib.Resource) bool {
		return r.Class == "stonith" || r.Template != "" || slices.ContainsFunc(r.Members, device)
	}
	switch {
	case c.Object == nil:
		return true
	case c.Object.Resource != nil:
		return device(c.Object.Resource)
	case c.Object.Constraint != nil:
		k := c.Object.Constraint
		return k.Kind == cib.Location && (k.Resource == "" ||
			slices.ContainsFunc(doc.Config.Resources, func(r *cib.Resource) bool { return r.ID == k.Resource && device(r) }))
	}
	return true
}

// tick sets the times of what has failed since the last one, and drops those that are over.
func (f *fencingRetries) tick(now time.Duration, s *command.State) {
	for target, at := range f.after {
		if at <= now {
			delete(f.after, target)
		}
	}
	for _, target := range f.failed {
		if f.after == nil {
			f.after = map[string]time.Duration{}
		}
		pause := fencingPause
		if max(f.count[target], len(s.FencingFailures(target))) >= maxFencingAttempts(s) {
			pause = fencingLongPause
		}
		f.after[target] = now + pause
	}
	f.failed = nil
}

func maxFencingAttempts(s *command.State) int {
	if n, err := cib.ParseScore(s.Property("fencing-max-attempts")); err == nil && n > 0 {
		return int(n)
	}
	return 10
}

// next is the earliest time at which a target may be fenced again; 0 = none waits.
func (f *fencingRetries) next() (at time.Duration) {
	for _, t := range f.after {
		at = earliest(at, t)
	}
	return at
}

// fenceOp is what a fencing of the graph does to its node.
func fenceOp(a *transition.Action) string {
	op, _ := a.Attr("CRM_meta_stonith_action")
	return op
}

// comesBy is until when a node that was lost is waited for before it is fenced; 0 = it is not.
func (s *situation) comesBy(target string) time.Duration {
	m := s.state.Member(target)
	at := slices.IndexFunc(s.view, func(v NodeView) bool { return v.Name == target })
	if m == nil || m.Online || at < 0 || s.view[at].ComesBy <= s.now {
		return 0
	}
	return s.view[at].ComesBy
}

// fencer names the member that is to carry out a fencing; "" = nobody can now.
func (s *situation) fencer(target, op string) string {
	if s.cfg.Fencer == nil {
		return ""
	}
	var online []string
	for _, m := range s.state.Members {
		if m.Online && !m.Removed && !s.witness(m.Name) {
			online = append(online, m.Name)
		}
	}
	return s.cfg.Fencer(s.state, target, op, online)
}

// witness reports whether a member only votes, and runs nothing.
func (s *situation) witness(name string) bool {
	return slices.ContainsFunc(s.state.Document.Config.Nodes, func(n cib.Node) bool { return n.Name == name && n.Witness })
}
