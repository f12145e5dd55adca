package controller

import (
	"hash/fnv"
	"maps"
	"strings"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// A new decision is made while operations of the former ones run. For each family of related resources (see relations) one of
// them counts:
//
//   - If the new decision wants just what is still to be done, the transition under way stands: it goes on as if nothing had
//     happened, with its operations in order, its notifications and its migrations. The new graph leaves that family alone.
//   - A live migration that has begun is brought to its end in any case: to break it off would mean to stop the service.
//   - Otherwise the new decision counts, and takes over the operations under way that it wants, too. Where it has others in mind, it waits:
//     nothing begins with a resource of which an operation runs that it does not know as its own, nor anything that may rely on what
//     such an operation changes.
//   - Instances that are notified of what the others do are never taken over in the middle: what was begun ends, with the notifications
//     that follow, and then it is decided anew.

// stands finds the families for which the transitions under way go on, and ends the others. finished are the results that came since the
// question was asked.
func (ts *transitions) stands(graph *transition.Graph, finished []command.Finished) (stale bool) {
	former := ts.inTransition
	ts.inTransition, ts.arriving = map[string]bool{}, map[string]bool{}
	arrived := ts.arrived(finished)
	for name := range arrived {
		ts.inTransition[name], ts.arriving[name] = true, true
	}
	wishes := map[string]*wish{}
	for _, t := range ts.tails {
		ts.stillToDo(t, former, arrived, wishes)
	}
	if len(wishes) > 0 {
		ts.compare(graph, wishes, finished)
	}
	for _, t := range ts.tails {
		t.progress.Abort()
		if t.kept == nil {
			t.kept = map[string]bool{}
		}
		var migrating map[string]bool
		if len(t.kept) > 0 {
			migrating = ts.migrating(t)
		}
		for name := range t.kept {
			switch w := wishes[ts.family(name)]; {
			case w != nil && w.same():
				ts.inTransition[name] = true
			case migrating[name]:
				ts.inTransition[name], ts.arriving[name] = true, true
			default:
				delete(t.kept, name)
			}
		}
		t.onlyKept()
	}
	return len(arrived) > 0
}

// onlyKept lets the transition begin nothing any more but for the resources for which it goes on.
func (t *run) onlyKept() {
	t.progress.Keep(func(a *transition.Action) bool { return a.Resource != nil && t.kept[familyName(a.Resource.ID)] })
}

// arrived are the resources of which an operation of a live migration has ended since the question was asked. The answer found them between two
// nodes, and may stop them on both: what is left of the migration is done, and where they belong is decided anew.
func (ts *transitions) arrived(finished []command.Finished) map[string]bool {
	ended, names := map[string]bool{}, map[string]bool{}
	for i := range finished {
		if f := &finished[i]; f.Expected && (f.Task == "stop" || f.Task == "migrate_from") {
			ended[familyName(f.Resource)] = true
		}
	}
	if len(ended) == 0 {
		return names
	}
	for _, t := range ts.tails {
		for name := range ts.migrating(t) {
			if ended[name] {
				names[name] = true
			}
		}
	}
	return names
}

// migrating finds the resources that are on their way between two nodes that are there.
func (ts *transitions) migrating(t *run) map[string]bool {
	names, broken := map[string]bool{}, map[string]bool{}
	for a, state := range t.progress.All() {
		if a.Resource == nil || a.Task != "migrate_to" && a.Task != "migrate_from" {
			continue
		}
		switch name := familyName(a.Resource.ID); {
		case !ts.online(a.Node) || state == transition.Ended:
			broken[name] = true
		case state == transition.Running, a.Task == "migrate_to" && state == transition.Confirmed:
			names[name] = true
		}
	}
	maps.DeleteFunc(names, func(name string, _ bool) bool { return broken[name] })
	return names
}

// wish compares what is still to be done for a family with what a new decision wants.
type wish struct {
	old, new uint64         // sums of the hashes of the actions that have not begun
	running  map[uint64]int // those under way, or ended since the question, that the new decision has not been found to want
	other    bool           // it cannot be the same
}

func (w *wish) same() bool { return !w.other && w.old == w.new && len(w.running) == 0 }

// stillToDo finds the resources that a transition has begun something with and not finished it, and what is left to be done for their
// families. former are those of which older transitions than the last one had to take care; see arrived.
func (ts *transitions) stillToDo(t *run, former, arrived map[string]bool, wishes map[string]*wish) {
	if t.progress.Untouched() {
		t.kept = nil
		return
	}
	begun, open, left := map[string]bool{}, map[string]bool{}, map[string]uint64{}
	names := map[string]bool{}
	sent, awaited := map[string]bool{}, map[string]bool{} // both hold between the steps of a live migration
	for a, state := range t.progress.All() {
		if a.Kind == transition.PseudoEvent || a.Resource == nil || number(a, "CRM_meta_interval") > 0 || a.Task == "cancel" {
			continue
		}
		name := familyName(a.Resource.ID)
		if t.kept != nil && !t.kept[name] || t.kept == nil && former[name] {
			continue
		}
		names[name] = true
		family := ts.family(name)
		begun[family] = begun[family] || arrived[name] || state == transition.Running || state == transition.Confirmed && a.Task == "notify"
		sent[name] = sent[name] || a.Task == "migrate_to" && state == transition.Confirmed
		awaited[name] = awaited[name] || (a.Task == "migrate_from" || a.Task == "stop") && state == transition.Waiting
		begun[family] = begun[family] || sent[name] && awaited[name]
		open[family] = open[family] || state == transition.Running || state == transition.Waiting
		if state == transition.Waiting && a.Task != "notify" {
			left[family] += hashOf(a.Task, name, a.Node, a)
		}
	}
	t.kept = nil
	for name := range names {
		family := ts.family(name)
		if !begun[family] || !open[family] {
			continue
		}
		if t.kept == nil {
			t.kept = map[string]bool{}
		}
		t.kept[name] = true
		if wishes[family] == nil {
			wishes[family] = &wish{running: map[uint64]int{}}
			wishes[family].old = left[family]
		}
	}
}

// compare finds what the new graph wants for the families.
func (ts *transitions) compare(graph *transition.Graph, wishes map[string]*wish, finished []command.Finished) {
	run := func(p *command.Pending) *wish {
		if p.Resource == "" || p.Task == "notify" || p.Task == "cancel" || p.IntervalMS > 0 {
			return nil
		}
		return wishes[ts.family(p.Resource)]
	}
	for i := range ts.state.Pending {
		if w := run(&ts.state.Pending[i]); w != nil {
			w.running[hashOfPending(&ts.state.Pending[i])]++
		}
	}
	for i := range finished {
		if w := run(&finished[i].Pending); w != nil {
			w.running[hashOfPending(&finished[i].Pending)]++
			w.other = w.other || !finished[i].Expected
		}
	}
	for i := range graph.Synapses {
		a := &graph.Synapses[i].Action
		if a.Kind == transition.PseudoEvent || a.Resource == nil || a.Task == "notify" || a.Task == "cancel" || number(a, "CRM_meta_interval") > 0 {
			continue // notifications and monitors follow from the others
		}
		w := wishes[ts.family(a.Resource.ID)]
		if w == nil {
			continue
		}
		if h := hashOf(a.Task, a.Resource.ID, a.Node, nil); w.running[h] > 0 {
			if w.running[h]--; w.running[h] == 0 {
				delete(w.running, h)
			}
			continue
		}
		w.new += hashOf(a.Task, a.Resource.ID, a.Node, a)
		w.other = w.other || a.Router != "" // what the connection to that node needs is not in the family
	}
}

func hashOfPending(p *command.Pending) uint64 {
	return hashOf(p.Task, p.Resource, p.Node, nil)
}

// hashOf is a hash of what is to be done where, and with the parameters of a when that is not nil.
func hashOf(task, resource, node string, a *transition.Action) uint64 {
	h := fnv.New64a()
	put := func(text string) { h.Write([]byte(text)); h.Write([]byte{0}) }
	put(task)
	put(familyName(resource))
	put(node)
	if a != nil {
		for _, list := range [...][]transition.Attr{a.Attributes, a.Parameters} {
			for _, x := range list {
				if !strings.HasPrefix(x.Name, "CRM_meta_") {
					put(x.Name)
					put(x.Value)
				}
			}
		}
	}
	// These hashes are added up. Those of FNV differ by the same few amounts where texts differ near their end, so that two
	// actions on n1 could have the sum of the same two on n2. The last step of SplitMix64 spreads each difference.
	x := h.Sum64()
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// notified reports whether other instances are notified of the operation.
func notified(p *command.Pending) bool {
	_, ok := p.Attributes["CRM_meta_notify_all_uname"]
	return ok
}
