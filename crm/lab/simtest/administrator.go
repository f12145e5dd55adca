package simtest

import (
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/raftlog/simdisk"
)

// This file has the commands of an administrator that take services out of the cluster's hands, or erase what it knows. They come at
// random and in the middle of faults. None of them may make a service run twice.

// unmanagedObjects are the objects of the configuration that the administrator takes out of the cluster's hands one at a time.
var unmanagedObjects = []string{"db1", "db3", "vm", "site", "p-clone"}

// handsOff counts the reasons for which the cluster leaves services alone, and knows when the last one ended.
type handsOff struct {
	reasons map[string]bool
	ended   time.Duration
}

// leftAlone reports whether the cluster may be leaving services alone, or catching up after it did. It cannot keep their
// order then. That nothing runs twice is checked all the same.
func (w *world) leftAlone() bool {
	h := &w.operator.handsOff
	return len(h.reasons) > 0 || h.ended > 0 && w.now < h.ended+stopLimit+slowStops
}

// leavesAlone reports whether the configuration that a process knows may have it leave a service running. An unmanaged resource can
// hold up the stop of others. A service that migrates may be active on two nodes, and the maintenance of either makes it unmanaged.
func (p *process) leavesAlone(service string) bool {
	is := func(sets []cib.AttributeSet, name, value string) bool {
		v, _ := cib.Value(sets, name)
		return v == value
	}
	c := &p.n.State().Document.Config
	maintained := func(n cib.Node) bool {
		return (n.Name == p.m.name || service == "vm") && is(n.Attributes, "maintenance", "true")
	}
	unmanaged := func(r *cib.Resource) bool { return is(r.Meta, "is-managed", "false") }
	return is(c.Properties, "maintenance-mode", "true") || slices.ContainsFunc(c.Nodes, maintained) || slices.ContainsFunc(c.Resources, unmanaged)
}

// leaveAlone switches one reason on or off. change makes the change of the configuration from the newest state; nil = none is needed.
func (o *operator) leaveAlone(reason string, on bool, change func(s *command.State) *cib.Change) {
	h := &o.handsOff
	if !on && !h.reasons[reason] {
		return
	}
	o.w.tell("operator: %s: %v", reason, on)
	if h.reasons == nil {
		h.reasons = map[string]bool{}
	}
	h.reasons[reason] = true
	end := func() {
		if !on {
			delete(h.reasons, reason)
			h.ended = o.w.now
		}
	}
	o.do(reason, func(s *command.State) *command.Entry {
		if c := change(s); c != nil {
			return config(s, *c)
		}
		end()
		return nil
	}, func(*process, node.Reply) { end() })
}

// withPair returns the sets with one in which name has the value.
func withPair(sets []cib.AttributeSet, owner, name string, value bool) []cib.AttributeSet {
	id := owner + "-" + name
	sets = slices.DeleteFunc(slices.Clone(sets), func(set cib.AttributeSet) bool { return set.ID == id })
	return append(sets, cib.AttributeSet{ID: id, Pairs: []cib.NVPair{{ID: id + "-value", Name: name, Value: strconv.FormatBool(value)}}})
}

// maintainNode puts a node into maintenance or takes it out.
func (o *operator) maintainNode(name string, on bool) {
	o.leaveAlone("maintenance of "+name, on, func(s *command.State) *cib.Change {
		obj, ok := cib.FindObject(&s.Document.Config, cib.KindNode, name)
		if !ok {
			return nil
		}
		obj = obj.Clone()
		obj.Node.Attributes = withPair(obj.Node.Attributes, name, "maintenance", on)
		return &cib.Change{Kind: cib.KindNode, ID: name, Object: &obj}
	})
}

// maintainCluster sets the property maintenance-mode.
func (o *operator) maintainCluster(on bool) {
	o.leaveAlone("maintenance of the cluster", on, func(*command.State) *cib.Change {
		set := withPair(nil, "cluster", "maintenance-mode", on)[0]
		return &cib.Change{Kind: cib.KindProperties, ID: set.ID, Object: &cib.Object{Set: &set}}
	})
}

// unmanage sets the meta attribute is-managed of a resource.
func (o *operator) unmanage(id string, on bool) {
	o.leaveAlone("unmanaged "+id, on, func(s *command.State) *cib.Change {
		obj, ok := cib.FindObject(&s.Document.Config, cib.KindResource, id)
		if !ok {
			return nil
		}
		obj = obj.Clone()
		obj.Resource.Meta = withPair(obj.Resource.Meta, id, "is-managed", !on)
		return &cib.Change{Kind: cib.KindResource, ID: id, Object: &obj}
	})
}

// manageAll gives everything back to the cluster, under the names of the definition.
func (o *operator) manageAll() {
	for _, m := range o.w.machines {
		o.maintainNode(m.name, false)
	}
	for _, id := range unmanagedObjects {
		o.unmanage(id, false)
	}
	o.maintainCluster(false)
	o.targetRole(true)
	if o.renamed {
		o.rename(renamedSolo, "solo")
	}
}

// forAWhile switches something on, and off again later. In half of the cases a node stops in order meanwhile.
func (w *world) forAWhile(m *machine, set func(on bool)) {
	set(true)
	if w.chance(50) {
		w.operator.later(w.between(0, 3*time.Second), func() {
			if !w.healed {
				w.leave(m)
			}
		})
	}
	w.operator.later(w.between(2*time.Second, 15*time.Second), func() { set(false) })
}

func (w *world) nodeMaintenance() {
	m := w.any()
	w.forAWhile(m, func(on bool) { w.operator.maintainNode(m.name, on) })
}

func (w *world) clusterMaintenance() { w.forAWhile(w.any(), w.operator.maintainCluster) }

func (w *world) unmanageResource() {
	id := unmanagedObjects[w.rng.IntN(len(unmanagedObjects))]
	w.forAWhile(w.any(), func(on bool) { w.operator.unmanage(id, on) })
}

// refreshSome erases the history of all resources or of one, on all nodes or on one.
func (w *world) refreshSome() {
	f := command.Forget{}
	if w.chance(50) {
		f.Node = w.any().name
	}
	if w.chance(50) {
		f.Resource = append([]string{"cp"}, exclusives...)[w.rng.IntN(len(exclusives)+1)]
	}
	w.tell("operator: refresh %+v", f)
	w.operator.do("refresh", func(*command.State) *command.Entry {
		w.operator.cleaned = w.now
		return &command.Entry{Kind: command.KindForget, Forget: &f}
	}, func(*process, node.Reply) { w.operator.cleaned = w.now })
}

// newestState is what the administrator sees: the newest state of any process; nil = no process has one.
func (w *world) newestState() (s *command.State) {
	for _, m := range w.machines {
		if p := m.proc; p != nil && p.n.State().ClusterID != "" && (s == nil || p.index > s.Index) {
			s = p.n.State()
		}
	}
	return s
}

// removeLost tries to get rid of a node that is offline, without knowing whether it still runs anything: the administrator erases
// its history and removes it. Where the cluster agrees, the machine is installed anew and joins again.
func (w *world) removeLost() {
	s := w.newestState()
	if s == nil || len(w.machines) < 3 || slices.ContainsFunc(w.machines, func(m *machine) bool { return m.replacing || m.diskLost }) {
		return
	}
	at := slices.IndexFunc(w.machines, func(m *machine) bool {
		member := s.Member(m.name)
		return member != nil && !member.Online && member.Incarnation != 0
	})
	if at < 0 {
		return
	}
	m := w.machines[at]
	w.tell("operator: refresh and removal of %s", m.name)
	w.operator.do("refresh of "+m.name, func(*command.State) *command.Entry {
		w.operator.cleaned = w.now
		return &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Node: m.name}}
	}, func(*process, node.Reply) {
		w.operator.cleaned = w.now
		w.remove(m)
	})
}

// remove asks for the removal of a node, and replaces the machine if it is granted.
func (w *world) remove(m *machine) {
	if m.replacing || m.diskLost {
		return
	}
	m.replacing = true
	old := m.raft
	w.operator.do("removal of "+m.name, func(*command.State) *command.Entry {
		return &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: m.name}}
	}, func(p *process, _ node.Reply) {
		if member := p.n.State().Member(m.name); member != nil && member.RaftID == uint64(old) {
			w.hit("removal refused")
			m.replacing = false
			return
		}
		w.hit("node removed")
		w.nothingActive(m, "removed")
		m.powerOff("it is installed anew")
		m.disk, m.raft, m.shown, m.diskLost = simdisk.New(), 0, 0, true
		w.join(m, nil)
	})
}

// renamedSolo is the other name of the resource solo. Both stand for the same service.
const renamedSolo = "solo-renamed"

// serviceOf names the service that a resource manages.
func serviceOf(resource string) string {
	if resource == renamedSolo {
		return "solo"
	}
	return resource
}

// renameSolo gives the resource solo its other name for a while, whether it runs or not.
func (w *world) renameSolo() {
	w.operator.renamed = true
	w.operator.rename("solo", renamedSolo)
	w.operator.later(w.between(time.Second, 15*time.Second), func() { w.operator.rename(renamedSolo, "solo") })
}

// rename replaces a resource by one that differs in its id alone, as "crm apply" does with an edited definition.
func (o *operator) rename(from, to string) {
	o.w.tell("operator: %s is called %s", from, to)
	o.do("rename", func(s *command.State) *command.Entry {
		doc := s.Document.Clone()
		at := slices.IndexFunc(doc.Config.Resources, func(r *cib.Resource) bool { return r.ID == from })
		if at < 0 {
			return nil
		}
		doc.Config.Resources[at].ID = to
		doc.Config.Constraints = slices.DeleteFunc(doc.Config.Constraints, func(c cib.Constraint) bool { return c.Resource == from })
		return apply(s, doc)
	}, nil)
}

// restore takes a copy of the constraints and of the parameters now, and applies it later over whatever has changed meanwhile.
func (w *world) restore() {
	now := w.newestState()
	if now == nil {
		return
	}
	saved := now.Document.Clone()
	w.operator.later(w.between(2*time.Second, 15*time.Second), func() {
		w.tell("operator: restores an earlier definition")
		w.operator.do("restore", func(s *command.State) *command.Entry {
			doc := s.Document.Clone()
			params := map[string][]cib.AttributeSet{}
			cib.EachResource(&saved.Config, func(r, _ *cib.Resource) { params[serviceOf(r.ID)] = r.Params })
			cib.EachResource(&doc.Config, func(r, _ *cib.Resource) { r.Params = params[serviceOf(r.ID)] })
			return apply(s, doc)
		}, nil)
	})
}

// apply is the entry that leads to a configuration; nil = it is the present one.
func apply(s *command.State, doc *cib.Document) *command.Entry {
	c := &command.Config{Changes: cib.Diff(s.Document, doc), Based: map[string]uint64{}}
	if len(c.Changes) == 0 {
		return nil
	}
	for i := range c.Changes {
		c.Based[c.Changes[i].Key()] = s.Objects.Of(c.Changes[i].Key())
	}
	return &command.Entry{Kind: command.KindConfig, Config: c}
}
