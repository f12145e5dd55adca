package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// holder is the machine on which an exclusive service runs.
func (w *world) holder(service string) *machine { return w.machineByName(w.ledger.holders(service)[0]) }

// withPowerSwitch runs a script on a few seeds, in a cluster whose fence device can be asked for the status.
func withPowerSwitch(t *testing.T, nodes int, script func(w *world)) {
	t.Helper()
	for seed := uint64(1); seed <= 2; seed++ {
		cfg := Config{Seed: seed, Nodes: nodes, kind: fenceStatus, script: script}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A node that stops while the cluster leaves its services alone leaves them running. They start nowhere else, and the node is not
// fenced, until the cluster is to manage them again.
func TestClaims_NodeStopsAndLeavesServices(t *testing.T) {
	ways := map[string]func(w *world, m *machine, on bool){
		"node maintenance":    func(w *world, m *machine, on bool) { w.operator.maintainNode(m.name, on) },
		"cluster maintenance": func(w *world, _ *machine, on bool) { w.operator.maintainCluster(on) },
		"unmanaged":           func(w *world, _ *machine, on bool) { w.operator.unmanage("p-clone", on) },
	}
	for name, leaveAlone := range ways {
		for _, nodes := range []int{2, 3} {
			t.Run(name, func(t *testing.T) {
				withPowerSwitch(t, nodes, func(w *world) {
					m := w.holder(promotedRow)
					leaveAlone(w, m, true)
					w.run(w.now + 2*time.Second)
					m.leavesForGood()
					w.run(w.now + 15*time.Second)
					w.operator.refresh()
					w.run(w.now + 10*time.Second)
					w.want(m.proc == nil, "%s has not stopped", m.name)
					w.want(len(w.power.log) == 0, "a node was fenced during maintenance")
					leaveAlone(w, m, false)
					w.run(w.now + 20*time.Second)
					w.want(len(w.power.log) > 0, "%s was not fenced, although it runs managed services", m.name)
					w.want(w.unserved() == "", "%s", w.unserved())
				})
			})
		}
	}
}

// Without fencing nothing can stop what a node has left running. It stays blocked until an administrator confirms that it is off.
func TestClaims_WithoutFencing(t *testing.T) {
	withPowerSwitch(t, 3, func(w *world) {
		m := w.holder("solo")
		fencing := func(value string) {
			w.operator.do("fencing", func(s *command.State) *command.Entry {
				doc := s.Document.Clone()
				doc.Config.Properties[slices.IndexFunc(doc.Config.Properties, func(set cib.AttributeSet) bool { return set.ID == "options" })].Pairs[0].Value = value
				return apply(s, doc)
			}, nil)
		}
		fencing("false")
		w.operator.maintainNode(m.name, true)
		w.run(w.now + 2*time.Second)
		m.leavesForGood()
		w.run(w.now + 10*time.Second)
		w.operator.maintainNode(m.name, false)
		w.run(w.now + 10*time.Second)
		m.powerOff("the administrator switches it off")
		w.ledger.fenced(m)
		w.operator.do("clearstate", func(*command.State) *command.Entry {
			return &command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: m.name}}
		}, nil)
		w.run(w.now + 10*time.Second)
		w.want(w.unserved() == "", "%s", w.unserved())
		fencing("true")
	})
}

// A service that was left running keeps its successor under a new name from starting.
func TestClaims_RenamedWhileLeftRunning(t *testing.T) {
	withPowerSwitch(t, 3, func(w *world) {
		m := w.holder("solo")
		w.operator.maintainNode(m.name, true)
		w.run(w.now + 2*time.Second)
		m.leavesForGood()
		w.run(w.now + 10*time.Second)
		w.renameSolo()
		w.run(w.now + 20*time.Second)
	})
}

// A service that is renamed during maintenance is found under its new name, and stopped under its old one afterwards. It is started
// again at once, without waiting for a monitor to fail.
func TestClaims_RenamedDuringMaintenance(t *testing.T) {
	withPowerSwitch(t, 3, func(w *world) {
		w.operator.maintainCluster(true)
		w.run(w.now + 2*time.Second)
		w.operator.renamed = true
		w.operator.rename("solo", renamedSolo)
		w.run(w.now + 2*time.Second)
		w.operator.maintainCluster(false)
		w.run(w.now + 10*time.Second)
		w.want(w.unserved() == "", "%s", w.unserved())
		for _, st := range w.newestState().Document.Status.Nodes {
			_, failed := cib.Value(st.Attributes, "fail-count-"+renamedSolo+"#monitor_2000")
			w.want(!failed, "a monitor had to find out on %s that the service was stopped", st.Name)
		}
	})
}

// A refresh does not let a node be removed that cannot be fenced.
func TestClaims_RemovalAfterRefresh(t *testing.T) {
	withPowerSwitch(t, 3, func(w *world) {
		m := w.holder("solo")
		w.power.refuse = true
		m.proc.pause(25 * time.Second)
		w.run(w.now + 8*time.Second)
		w.removeLost()
		w.run(w.now + 10*time.Second)
		w.want(w.hits["removal refused"] == 1, "the removal was not refused")
	})
}

// A start, a promotion or a live migration whose runner dies is completed by another program. It has to be stopped before the service
// runs elsewhere, although the probe finds nothing.
func TestClaims_InterruptedStart(t *testing.T) {
	for _, service := range []string{"solo", "vm", promotedRow} {
		t.Run(service, func(t *testing.T) {
			withPowerSwitch(t, 5, func(w *world) {
				w.slowest = maxSlow
				if service == promotedRow {
					w.operator.standby(w.holder(service).name, true)
				} else {
					w.operator.ban(service, w.holder(service).name, true)
				}
				var m *machine
				for end := w.now + time.Minute; m == nil && w.now < end && w.run(w.now+10*time.Millisecond); {
					for _, x := range w.machines {
						if x.busyWith(service, "start", "migrate_to") || service == promotedRow && x.busyWith("cp", "promote") {
							m = x
						}
					}
				}
				if w.want(m != nil, "%s does not move", service); m == nil {
					return
				}
				w.slowest, w.slowUntil = 0, w.now
				m.killRunner()
				w.operator.standby(m.name, true)
				w.run(w.now + 30*time.Second)
			})
		})
	}
}

// A node without quorum probes for services that may have arrived. That must not make an earlier live migration look unfinished, which
// would have the service restarted again and again.
func TestClaims_ProbesWithoutQuorumKeepMigrationsFinished(t *testing.T) {
	withPowerSwitch(t, 3, func(w *world) {
		for range 2 {
			w.operator.ban("vm", w.holder("vm").name, true)
			w.run(w.now + 5*time.Second)
		}
		w.power.refuse = true
		w.cutFor(15*time.Second, w.allPaths())
		w.run(w.now + 30*time.Second)
		w.power.refuse = false
		w.run(w.now + 20*time.Second)
		w.untouched = true
		w.run(w.now + 15*time.Second)
		w.untouched = false
	})
}

// The target of a live migration is cut off before it hears of the migration. It finds the service by itself and stops it.
func TestClaims_TargetIsCutOff(t *testing.T) {
	withPowerSwitch(t, 5, func(w *world) {
		source := w.holder("vm")
		w.migrates, w.power.refuse = 9*time.Second, true
		w.operator.ban("vm", source.name, true)
		var target string
		for end := w.now + 10*time.Second; target == "" && w.now < end && w.run(w.now+time.Millisecond); {
			for _, id := range source.runOrder {
				target += source.runs[id].req.Meta["migrate_target"]
			}
		}
		w.migrates = 0
		if w.want(target != "", "vm does not migrate"); target == "" {
			return
		}
		w.cutFor(30*time.Second, w.machineByName(target).paths(true, true))
		w.run(w.now + 29*time.Second)
		w.want(!slices.Contains(w.ledger.holders("vm"), target), "vm still runs on %s, which has no quorum", target)
	})
}
