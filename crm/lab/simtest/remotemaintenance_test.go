package simtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// maintainRemote puts a remote node or guest in maintenance, or ends that.
func (w *world) maintainRemote(name string, on bool) {
	w.operator.leaveAlone("maintenance of "+name, on, func(*command.State) *cib.Change {
		n := &cib.Node{ID: name, Name: name, Type: "remote", Attributes: withPair(nil, name, "maintenance", on)}
		return &cib.Change{Kind: cib.KindNode, ID: name, Object: &cib.Object{Node: n}}
	})
}

// setRole sets the target role of a resource.
func (w *world) setRole(id, role string) {
	w.operator.do("target role of "+id, func(s *command.State) *command.Entry {
		obj, _ := cib.FindObject(&s.Document.Config, cib.KindResource, id)
		obj = obj.Clone()
		obj.Resource.Meta = append(slices.DeleteFunc(obj.Resource.Meta, func(set cib.AttributeSet) bool { return set.ID == id+"-role" }),
			cib.AttributeSet{ID: id + "-role", Pairs: []cib.NVPair{{ID: id + "-role-1", Name: "target-role", Value: role}}})
		return config(s, cib.Change{Kind: cib.KindResource, ID: id, Object: &obj})
	}, nil)
}

// stopInOrder has the daemon of a remote machine end, and stay down.
func (w *world) stopInOrder(m *machine) {
	w.run(w.now + 2*time.Second)
	m.noProcess = true
	m.leaveRemote()
	w.reach(12*time.Second, "its daemon has ended", func() bool { return m.remote.process == nil })
	w.run(w.now + 10*time.Second)
}

// A remote node or guest stops in order and leaves a service running that the cluster is not to touch. Whatever becomes of its connection
// then, the service runs on, and is taken over when the node is back.
func TestRemote_StoppedInMaintenance(t *testing.T) {
	for _, c := range []struct{ node, leftAlone, then string }{
		{"r1", "node", "stop"}, {"r1", "disconnected node", "start"}, {"r1", "node", "no fencing"}, {"r1", "service", "delete"},
		{"r1", "node and cluster", "stop"}, {"r1", "service", "refresh"}, {"g1", "node", "wait"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			cfg := Config{Seed: 1, Nodes: 3, Remotes: true, script: func(w *world) {
				w.run(w.now + 25*time.Second)
				m, service := w.machineByName(c.node), map[string]string{"r1": "far", "g1": "guested"}[c.node]
				boot, stops := m.boot, m.service(service).stops
				leaveAlone := func(on bool) { w.maintainRemote(c.node, on) }
				if c.leftAlone == "service" {
					leaveAlone = func(on bool) { w.operator.unmanage(service, on) }
				}
				leaveAlone(true)
				w.operator.maintainCluster(c.leftAlone == "node and cluster")
				if c.leftAlone == "disconnected node" {
					w.run(w.now + 2*time.Second)
					w.setRole(c.node, "Stopped")
				}
				w.stopInOrder(m)
				w.operator.maintainCluster(false)
				undo := func() {}
				switch c.then {
				case "stop":
					w.setRole(c.node, "Stopped")
					undo = func() { w.setRole(c.node, "Started") }
				case "start":
					w.setRole(c.node, "Started")
				case "delete":
					undo = w.without(c.node, "")
				case "refresh":
					w.operator.refresh()
				case "no fencing":
					w.setFencing(false)
					leaveAlone(false)
					undo = func() { leaveAlone(true); w.run(w.now + 2*time.Second); w.setFencing(true) }
				}
				w.run(w.now + 70*time.Second) // beyond the timeout of the connection's start
				w.holder("db3").service("db3").broken = true
				w.run(w.now + 9*time.Second)
				w.want(w.provided("db3"), "db3 waits for the node")
				undo()
				w.run(w.now + 5*time.Second)
				m.noProcess = false
				m.start()
				w.reach(6*time.Second, "it is back", func() bool { return m.online(w.newestState()) })
				leaveAlone(false)
				w.keepsRunning(c.node, service, 10*time.Second)
				w.want(m.boot == boot && m.service(service).stops == stops && len(w.power.log) == 0, "%s was disturbed; the fencings are %v", service, w.power.log)
			}}
			fail(t, simulate(t, cfg), cfg)
		})
	}
}

// When the maintenance ends while such a node is still stopped, it is fenced, and its service starts again.
func TestRemote_MaintenanceEndsWhileItIsStopped(t *testing.T) {
	for node, service := range map[string]string{"r1": "far", "g1": "guested"} {
		cfg := Config{Seed: 1, Nodes: 3, Remotes: true, script: func(w *world) {
			w.run(w.now + 25*time.Second)
			m := w.machineByName(node)
			boot := m.boot
			w.maintainRemote(node, true)
			w.stopInOrder(m)
			w.maintainRemote(node, false)
			m.trouble()
			w.reach(70*time.Second, "it is fenced", func() bool { return m.boot != boot })
			m.noProcess = false
			w.reach(30*time.Second, service+" works", func() bool { return w.provided(service) })
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}
