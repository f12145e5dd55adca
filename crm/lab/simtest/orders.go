package simtest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// This file has the orders of an administrator to resources and nodes. Like the commands of administrator.go they come at random and
// in the middle of faults.

// stoppedResource is the one that the administrator stops and starts. Nothing depends on it.
const stoppedResource = "db2"

// stopResource stops a resource for a while.
func (w *world) stopResource() {
	w.operator.targetRole(false)
	w.operator.later(w.between(0, 10*time.Second), func() { w.operator.targetRole(true) })
}

// targetRole starts or stops stoppedResource.
func (o *operator) targetRole(started bool) {
	if started && !o.stopped {
		return
	}
	o.stopped = true
	o.w.tell("operator: %s is to run: %v", stoppedResource, started)
	o.do("target role", func(s *command.State) *command.Entry {
		const id = stoppedResource + "-role"
		role := "Stopped"
		if started {
			role = "Started"
		}
		obj, _ := cib.FindObject(&s.Document.Config, cib.KindResource, stoppedResource)
		obj = obj.Clone()
		obj.Resource.Meta = []cib.AttributeSet{{ID: id, Pairs: []cib.NVPair{{ID: id + "-value", Name: "target-role", Value: role}}}}
		return config(s, cib.Change{Kind: cib.KindResource, ID: stoppedResource, Object: &obj})
	}, func(*process, node.Reply) { o.stopped = !started })
}

// failResource has a resource count as failed on the node where it runs.
func (w *world) failResource() {
	f := command.Fail{Resource: exclusives[w.rng.IntN(len(exclusives))]}
	holders := w.ledger.holders(f.Resource)
	if len(holders) == 0 {
		return
	}
	f.Node = holders[0]
	w.tell("operator: %s has failed on %s", f.Resource, f.Node)
	w.operator.once("failure", &command.Entry{Kind: command.KindFail, Fail: &f})
}

// fenceByHand asks for the fencing of a node.
func (w *world) fenceByHand() {
	m := w.any()
	w.tell("operator: fences %s", m.name)
	w.operator.once("fencing", &command.Entry{Kind: command.KindAttributes,
		Attributes: []command.Attribute{{Node: m.name, Name: "terminate", Value: "true"}}})
}

// once proposes an entry without repeating it when the answer is lost.
func (o *operator) once(name string, e *command.Entry) {
	o.do(name, func(*command.State) (next *command.Entry) {
		next, e = e, nil
		return next
	}, nil)
}

// confirmOff switches a node off, confirms that it is off, and switches it on again when the cluster has answered.
func (w *world) confirmOff() {
	m := w.any()
	if m.noPower || m.replacing || m.diskLost || len(w.machines) == 2 { // one of two takes that word by crm cluster recover
		return
	}
	w.tell("operator: switches %s off, and confirms it", m.name)
	m.powerOff("the administrator switches it off")
	m.noPower = true
	w.ledger.fenced(m)
	w.operator.later(w.between(0, 3*time.Second), func() {
		w.operator.once("word for "+m.name, &command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: m.name}})
	})
	w.operator.later(15*time.Second, func() {
		w.operator.cancel("word for " + m.name)
		m.noPower = false
		m.powerOn()
	})
}

// cancel gives up the request of that name.
func (o *operator) cancel(name string) {
	if at := slices.IndexFunc(o.pending, func(j *job) bool { return j.name == name }); at >= 0 {
		o.finish(o.pending[at])
	}
}

// stopCluster stops all nodes that are online. Each is started again some seconds after it has left.
func (w *world) stopCluster() {
	w.tell("operator: stops the cluster")
	asked := false
	w.operator.do("stop of the cluster", func(s *command.State) *command.Entry {
		if asked {
			return nil
		}
		asked = true
		return command.StopAll(s)
	}, nil)
}

// noteLeaving finds out that a process leaves because the log has asked it to.
func (p *process) noteLeaving(s *command.State) {
	if member := s.Member(p.m.name); member != nil && member.Incarnation == uint64(p.inc) {
		_, asked := cib.Value(s.Document.Status.Node(p.m.name).Attributes, "shutdown")
		p.leaving = p.leaving || asked
	}
}

// renameNodeJob names the requests of renameNode.
const renameNodeJob = "rename of a node"

// renameNode tries to rename a node whose daemon does not run, without knowing whether it still runs a service. Where the cluster
// agrees, the node gets its own name back before its daemon is started.
func (w *world) renameNode() {
	o, m := &w.operator, w.any()
	if w.chance(50) {
		w.leave(m)
	}
	o.later(w.between(time.Second, 4*time.Second), func() {
		if m.proc != nil || m.replacing || m.diskLost || o.aliased != nil || len(w.machines) == 2 {
			return
		}
		for _, other := range w.machines {
			if other != m && (other.proc == nil || !other.proc.n.Fresh()) {
				return // the node would be missed for as long as the others cannot answer
			}
		}
		alias := m.name + "-renamed"
		rename := func(from, to string) *command.Entry {
			return &command.Entry{Kind: command.KindMemberRename, MemberRename: &command.MemberRename{Name: from, To: to, Force: true}}
		}
		w.tell("operator: renames %s", m.name)
		o.aliased = m
		o.do(renameNodeJob, func(*command.State) *command.Entry { return rename(m.name, alias) }, func(p *process, _ node.Reply) {
			if p.n.State().Member(alias) != nil {
				w.hit("node renamed")
				w.nothingActive(m, "renamed")
			}
			o.do(renameNodeJob, func(*command.State) *command.Entry { return rename(alias, m.name) }, func(*process, node.Reply) {
				o.aliased = nil
				m.restart(100 * time.Millisecond)
			})
		})
	})
}

// nothingActive checks that the cluster has not lost sight of a service by what it has done to a node.
func (w *world) nothingActive(m *machine, done string) {
	for _, name := range sortedServices(m) {
		if m.services[name].active {
			w.violate("I2", "%s was %s while %s is active on it", m.name, done, name)
		}
	}
}
