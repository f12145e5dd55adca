package simtest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/admin/ops"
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

// editedSolo defines the service solo under its other name, with one more parameter.
func editedSolo() string {
	return strings.Replace(primitive(renamedSolo), "<operations>", `<instance_attributes id="p">`+
		`<nvpair id="p1" name="where" value="solo"/><nvpair id="p2" name="debug" value="true"/></instance_attributes><operations>`, 1)
}

// A service that was left running keeps its successor under a new name from starting, also if that has other parameters.
func TestClaims_RenamedWhileLeftRunning(t *testing.T) {
	for _, steps := range []string{"rename", "rename and edit", "delete and add", "edit and add", "into a clone"} {
		t.Run(steps, func(t *testing.T) {
			withPowerSwitch(t, 3, func(w *world) {
				m := w.holder("solo")
				w.operator.maintainNode(m.name, true)
				w.run(w.now + 2*time.Second)
				m.leavesForGood()
				w.run(w.now + 10*time.Second)
				w.operator.renamed = true
				switch steps {
				case "rename":
					w.operator.rename("solo", renamedSolo)
				case "rename and edit":
					w.define(editedSolo(), "solo")
				case "edit and add":
					w.define(primitive("solo"))
					w.run(w.now + 2*time.Second)
					w.define(editedSolo())
					defer w.define(editedSolo(), "solo")
				case "into a clone":
					w.define(`<clone id="one"><meta_attributes id="m"><nvpair id="m1" name="clone-max" value="1"/></meta_attributes>`+editedSolo()+`</clone>`, "solo")
					defer w.define(editedSolo(), "one")
				default:
					w.define("", "solo")
					w.run(w.now + 2*time.Second)
					w.define(editedSolo())
				}
				w.run(w.now + 20*time.Second)
				w.want(w.newestState().Claim(renamedSolo, m.name).Holds(), "the new name has no claim on %s", m.name)
				w.want(len(w.power.log) == 0, "a node was fenced during maintenance")
			})
		})
	}
}

// Below feature level 4 nothing can record what a node in maintenance leaves running, so it is let go only when the maintenance ends.
func TestClaims_NoLeaveBelowTheirLevel(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		cfg := Config{Seed: 1, Nodes: nodes, kind: fenceStatus, level: command.Level3, script: func(w *world) {
			m := w.holder("solo")
			w.want(w.newestState().Feature == command.Level3, "the cluster has level %d", w.newestState().Feature)
			w.operator.maintainNode(m.name, true)
			w.run(w.now + 2*time.Second)
			m.leavesForGood()
			w.run(w.now + 20*time.Second)
			w.want(m.proc != nil, "%s has left", m.name)
			w.operator.maintainNode(m.name, false)
			w.run(w.now + 20*time.Second)
			w.want(m.proc == nil && w.unserved() == "" && len(w.power.log) == 0, "no orderly leave: %s %v", w.unserved(), w.power.log)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A service that is renamed while the cluster leaves it alone goes on running, also when its daemon is restarted later.
func TestClaims_RenamedDuringMaintenance(t *testing.T) {
	for name, leaveAlone := range map[string]func(w *world, on bool){
		"cluster": func(w *world, on bool) { w.operator.maintainCluster(on) },
		"node":    func(w *world, on bool) { w.operator.maintainNode(w.ledger.row("solo").last, on) },
		"unmanaged": func(w *world, on bool) {
			w.operator.unmanage(map[bool]string{true: "solo", false: renamedSolo}[on], on)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withPowerSwitch(t, 3, func(w *world) {
				m, operations := w.holder("solo"), w.watch(nil)
				w.operator.pin("solo")
				leaveAlone(w, true)
				w.run(w.now + 2*time.Second)
				w.operator.renamed = true
				w.operator.rename("solo", renamedSolo)
				w.run(w.now + 3*time.Second)
				w.operator.handsOff.reasons["unmanaged "+renamedSolo] = name == "unmanaged"
				leaveAlone(w, false)
				w.run(w.now + 5*time.Second)
				clear(w.operator.handsOff.reasons)
				m.kill(true)
				m.restart(50 * time.Millisecond)
				w.run(w.now + 10*time.Second)
				w.want(len(operations.of("stop", "solo", "")) == 0 && w.unserved() == "", "the service was stopped: %s", w.unserved())
				w.want(w.newestState().Claim(renamedSolo, m.name).Holds(), "the new name has no claim on %s", m.name)
			})
		})
	}
}

// pin keeps a primitive from being moved for the sake of balance.
func (o *operator) pin(id string) {
	o.do("pin", func(s *command.State) *command.Entry {
		obj, _ := cib.FindObject(&s.Document.Config, cib.KindResource, id)
		obj = obj.Clone()
		obj.Resource.Meta = append(obj.Resource.Meta, cib.AttributeSet{ID: "pin", Pairs: []cib.NVPair{{ID: "pin-1", Name: "resource-stickiness", Value: "100"}}})
		return config(s, cib.Change{Kind: cib.KindResource, ID: id, Object: &obj})
	}, nil)
}

// A service that gets another name and other parameters is active under both names. If it is to move, its two stops do not overlap.
func TestClaims_RenamedDuringMaintenanceAndMoved(t *testing.T) {
	withPowerSwitch(t, 3, func(w *world) {
		m := w.holder("solo")
		w.operator.maintainCluster(true)
		w.run(w.now + 2*time.Second)
		w.operator.renamed = true
		w.define(editedSolo(), "solo")
		w.run(w.now + 2*time.Second)
		w.operator.standby(m.name, true)
		w.run(w.now + 2*time.Second)
		var ends time.Duration
		w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
			if s.what() == "stop" && s.req.Resource == "solo" {
				w.want(w.now >= ends, "two stops of the service run on %s at the same time", s.node)
				ends = w.now + *took
			}
		})
		w.operator.maintainCluster(false)
		w.run(w.now + 10*time.Second)
		w.want(w.unserved() == "" && w.holder("solo") != m, "solo has not moved: %s", w.unserved())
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

// Whoever ends the maintenance of a node that has stopped is told beforehand that this gets it fenced.
func TestClaims_EndOfMaintenanceWarns(t *testing.T) {
	withPowerSwitch(t, 3, func(w *world) {
		m := w.holder("solo")
		managed := w.newestState().Document
		w.operator.maintainNode(m.name, true)
		w.run(w.now + 2*time.Second)
		m.leavesForGood()
		w.run(w.now + 10*time.Second)
		view := admin.NewView(w.newestState(), nil, w.leader().name)
		warnings := strings.Join(health.Weakening(view, view.With(managed), epoch.Add(w.now)), "\n")
		w.want(strings.Contains(warnings, m.name+" is fenced"), "warnings: %q", warnings)
	})
}

// The stop of the whole cluster is refused where a managed resource would wait for an unmanaged one for ever.
func TestStopAll_RefusedWhereItWouldHang(t *testing.T) {
	withPowerSwitch(t, 2, func(w *world) {
		check := func() error {
			return ops.CheckStopAll(t.Context(), admin.NewView(w.newestState(), nil, w.leader().name))
		}
		w.want(check() == nil, "at rest: %v", check())
		unmanaged := `<meta_attributes id="m"><nvpair id="m1" name="is-managed" value="false"/></meta_attributes><operations>`
		w.define(`<group id="c-g">` + primitive("c-1") + primitive("c-2") + `</group>`)
		w.finish()
		w.define(`<group id="c-g">` + primitive("c-1") + strings.Replace(primitive("c-2"), "<operations>", unmanaged, 1) + `</group>`)
		w.finish()
		w.want(check() != nil && strings.Contains(check().Error(), "c-1 cannot stop"), "with an unmanaged member: %v", check())
		w.operator.maintainCluster(true)
		w.run(w.now + 2*time.Second)
		w.want(check() == nil, "in maintenance: %v", check())
		w.define("", "c-g")
	})
}

// The random faults can tell: below feature level 4, where a cluster decides by its history alone as the releases do, each of these
// sets has a service run twice.
func TestMutation_WithoutClaims(t *testing.T) {
	for _, faults := range [][]string{{"cluster maintenance"}, {"unmanage"}, {"runner dies", "slow agents", "ban", "standby"}} {
		found := false
		for seed := uint64(1); seed <= 30 && !found; seed++ {
			cfg := usual(seed)
			cfg.Only, cfg.level = faults, command.Level3
			var v *Violation
			found = errors.As(simulate(t, cfg).Err, &v) && (v.Invariant == "I1" || v.Invariant == "I12")
		}
		if !found {
			t.Errorf("no seed with the faults %q has a service run twice", faults)
		}
	}
}
