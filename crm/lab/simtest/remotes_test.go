package simtest

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// TestRemotes runs seeds with remote nodes, a guest and a bundle under all faults.
func TestRemotes(t *testing.T) {
	for seed := uint64(1); seed <= 6; seed++ {
		cfg := usual(seed)
		cfg.Remotes, cfg.Nodes = true, 2+int(seed%3)
		fail(t, simulate(t, cfg), cfg)
	}
}

// withRemotes plays a script on three members and on two, with "far" on r1 and "guested" on g1.
func withRemotes(t *testing.T, script func(w *world)) {
	t.Helper()
	for seed := uint64(1); seed <= 2; seed++ {
		cfg := Config{Seed: seed, Nodes: 4 - int(seed), Remotes: true, Verbose: *debugFlag, script: func(w *world) {
			w.run(w.now + 25*time.Second) // until no node counts as booting
			if w.holder("far").name != "r1" || w.holder("guested").name != "g1" {
				w.violate("script", "far is on %s and guested on %s", w.holder("far").name, w.holder("guested").name)
				return
			}
			script(w)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// keepsRunning runs for a time in which a service on a remote machine must neither stop nor start, and no such machine may be fenced.
func (w *world) keepsRunning(name, service string, d time.Duration) {
	m := w.machineByName(name)
	boot, stops, began, fences := m.boot, m.service(service).stops, w.ledger.row(service).began, len(w.power.log)
	w.run(w.now + d)
	fenced := slices.ContainsFunc(w.power.log[fences:], func(f fencing) bool { return f.target == name })
	if fenced || m.boot != boot || m.service(service).stops != stops || w.ledger.row(service).began != began || !m.online(w.newestState()) {
		w.tellStatus()
		w.violate("script", "%s on %s was disturbed: fenced %v, online %v", service, name, fenced, m.online(w.newestState()))
	}
}

// prefer has a resource want a node.
func (w *world) prefer(resource, node string) {
	w.operator.do("preference", func(s *command.State) *command.Entry {
		k := &cib.Constraint{Kind: cib.Location, ID: "prefer-" + resource, Resource: resource, Node: node, Score: "INFINITY"}
		return config(s, cib.Change{Kind: cib.KindConstraint, ID: k.ID, Object: &cib.Object{Constraint: k}})
	}, nil)
}

// movesWithin wants a service to run on another machine in time.
func (w *world) movesWithin(service string, from *machine, limit time.Duration) {
	w.run(w.now + limit)
	if holders := w.ledger.holders(service); len(holders) != 1 || holders[0] == from.name {
		w.tellStatus()
		w.violate("script", "%s is on %v, %v after the fault of %s", service, holders, limit, from.name)
	}
}

// connectionFaults cost a remote node its connection for a moment, and no more.
var connectionFaults = map[string]func(w *world, m *machine){
	"it is moved": func(w *world, m *machine) { w.operator.ban("r1", w.relayOf(m).name, true) },
	"its member alone does not reach it": func(w *world, m *machine) {
		w.cutRemote(m, 30*time.Second, w.relayOf(m))
	},
	"the target of a move does not reach it": func(w *world, m *machine) {
		relay := w.relayOf(m)
		w.cutRemote(m, 30*time.Second, w.machines[(relay.index+1)%len(w.machines)])
		w.prefer("r1", w.machines[(relay.index+1)%len(w.machines)].name)
	},
	"its member loses power": func(w *world, m *machine) { w.powerLossOf(w.relayOf(m)) },
	"its member stops":       func(w *world, m *machine) { w.leave(w.relayOf(m)) },
	"the daemon of its member is killed": func(w *world, m *machine) {
		relay := w.relayOf(m)
		relay.kill(true)
		relay.restart(100 * time.Millisecond)
	},
	"the new daemon of its member does not reach it": func(w *world, m *machine) {
		relay := w.relayOf(m)
		relay.kill(true)
		w.cutRemote(m, 20*time.Second, relay)
		relay.restart(100 * time.Millisecond)
	},
	"its own daemon is killed": func(_ *world, m *machine) { m.killRemote(); m.restart(100 * time.Millisecond) },
	"all is refreshed": func(w *world, _ *machine) {
		w.operator.once("refresh", &command.Entry{Kind: command.KindForget, Forget: &command.Forget{}})
		w.operator.cleaned = w.now
	},
}

func TestRemote_ServicesOutliveTheirConnection(t *testing.T) {
	for name, fault := range connectionFaults {
		t.Run(name, func(t *testing.T) {
			withRemotes(t, func(w *world) {
				fault(w, w.machineByName("r1"))
				w.keepsRunning("r1", "far", 25*time.Second)
			})
		})
	}
}

func TestRemote_IsFencedAndComesBack(t *testing.T) {
	for name, fault := range map[string]func(w *world, m *machine){
		"frozen":        func(_ *world, m *machine) { m.pauseRemote(time.Hour) },
		"cut":           func(w *world, m *machine) { w.cutRemote(m, 8*time.Second, w.machines...) },
		"without power": func(_ *world, m *machine) { m.powerOff("it loses power") },
	} {
		t.Run(name, func(t *testing.T) {
			withRemotes(t, func(w *world) {
				w.thinking = time.Millisecond
				m := w.machineByName("r1")
				fault(w, m)
				w.movesWithin("far", m, 4500*time.Millisecond)
				w.run(w.now + 35*time.Second)
				if len(w.power.log) != 1 || !m.online(w.newestState()) || w.holder("far") != m {
					w.tellStatus()
					w.violate("script", "fencings: %v; far is on %s", w.power.log, w.holder("far").name)
				}
			})
		})
	}
}

func TestRemote_StopsInOrder(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		m.noProcess = true
		m.leaveRemote()
		w.movesWithin("far", m, 12*time.Second)
		// Its connection is being tried again, and no service waits for that.
		w.holder("db3").service("db3").broken = true
		w.run(w.now + 9*time.Second)
		if m.remote.process != nil || !w.provided("db3") {
			w.tellStatus()
			w.violate("script", "r1 has ended: %v, db3 works: %v", m.remote.process == nil, w.provided("db3"))
		}
		w.run(w.now + 90*time.Second) // until it has failed on all members
		if len(w.power.log) > 0 {
			w.violate("script", "fencings: %v", w.power.log)
		}
		m.noProcess = false
		m.start()
	})
}

func TestGuest_IsUndisturbed(t *testing.T) {
	t.Run("by its live migration", func(t *testing.T) {
		withRemotes(t, func(w *world) {
			w.migrates = 15 * time.Second // and it stands still meanwhile
			host := w.holder(guestLauncher)
			w.operator.ban(guestLauncher, host.name, true)
			w.keepsRunning("g1", "guested", 30*time.Second)
			if w.migrates = 0; w.holder(guestLauncher) == host {
				w.violate("script", "the guest has not moved")
			}
		})
	})
	for name, service := range map[string]string{"g1": "guested", "box-0": "boxed"} {
		t.Run("by a new daemon on the host of "+name, func(t *testing.T) {
			withRemotes(t, func(w *world) {
				host := w.machineByName(name).remote.host
				host.kill(true)
				host.restart(100 * time.Millisecond)
				w.keepsRunning(name, service, 20*time.Second)
			})
		})
	}
}

func TestGuest_IsFencedByItsStop(t *testing.T) {
	for name, service := range map[string]string{"g1": "guested", "box-0": "boxed"} {
		withRemotes(t, func(w *world) {
			m := w.machineByName(name)
			boot := m.boot
			m.pauseRemote(time.Hour)
			w.run(w.now + 25*time.Second)
			if m.boot != boot+1 || len(w.power.log) > 0 || !w.provided(service) {
				w.tellStatus()
				w.violate("script", "%s has booted %d times, fencings: %v, services: %s", name, m.boot-boot, w.power.log,
					strings.Join(slices.Sorted(maps.Keys(m.services)), " "))
			}
		})
	}
}

// Members that have failed at a wrong address notice that it was corrected, also one that is trying it at that moment.
func TestRemote_AddressIsCorrected(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		original, _ := cib.FindObject(&w.newestState().Document.Config, cib.KindResource, "r1")
		mistyped := original.Clone()
		mistyped.Resource.Params = []cib.AttributeSet{{ID: "r1-a", Pairs: []cib.NVPair{{ID: "r1-1", Name: "server", Value: "nowhere"}}}}
		define := func(o *cib.Object) {
			w.operator.do("address", func(s *command.State) *command.Entry {
				return config(s, cib.Change{Kind: cib.KindResource, ID: "r1", Object: o})
			}, nil)
		}
		m.noProcess = true
		m.leaveRemote()
		w.movesWithin("far", m, 12*time.Second)
		define(&mistyped)
		w.reach(time.Minute, "a member has failed", func() bool { return len(w.newestState().Remote("r1").Unreached) > 0 })
		w.run(w.now + 5*time.Second)
		m.noProcess = false
		m.start()
		define(&original)
		w.run(w.now + 45*time.Second)
		known := w.newestState().Remote("r1")
		w.want(known.Node.Online && len(known.Unreached) == 0, "r1 is online: %v, and not reached by %v", known.Node.Online, known.Unreached)
	})
}

func TestRemote_WhoAskedForItsFencing(t *testing.T) {
	withRemotes(t, func(w *world) {
		w.machineByName("r1").trouble()
		w.operator.once("fencing", &command.Entry{Kind: command.KindAttributes,
			Attributes: []command.Attribute{{Node: "r1", Name: "terminate", Value: "true"}}})
		w.reach(15*time.Second, "the history names who asked", func() bool {
			return slices.ContainsFunc(w.newestState().Fencing, func(f command.FencingRecord) bool { return f.Target == "r1" && f.Actor == "uid:0" })
		})
	})
}

// A guest that hangs while it boots is booted anew on the next host. A live migration would take it along as it is.
func TestGuest_ThatDoesNotComeUp(t *testing.T) {
	withRemotes(t, func(w *world) {
		m, j := w.machineByName("g1"), w.watch(nil)
		host := m.remote.host
		m.noProcess = true
		m.killRemote()
		w.checks.provided["guested"] = 0 // it cannot work meanwhile
		w.reach(45*time.Second, "the guest has moved", func() bool { return m.remote.host != host })
		w.want(len(j.of("migrate_to", guestLauncher, "")) == 0, "it was migrated live")
		m.noProcess = false
		m.start()
	})
}

// The daemon of a remote node or guest is stopped and started in maintenance, as for an upgrade.
func TestRemote_RestartsInMaintenance(t *testing.T) {
	for name, service := range map[string]string{"r1": "far", "g1": "guested"} {
		withRemotes(t, func(w *world) {
			m := w.machineByName(name)
			boot, stops := m.boot, m.service(service).stops
			w.operator.maintainCluster(true)
			w.run(w.now + 2*time.Second)
			m.noProcess = true
			m.leaveRemote()
			w.reach(2*time.Second, "its daemon has ended", func() bool { return m.remote.process == nil })
			w.run(w.now + 20*time.Second)
			m.noProcess = false
			m.start()
			w.run(w.now + 5*time.Second)
			w.operator.maintainCluster(false)
			w.keepsRunning(name, service, 15*time.Second)
			w.want(m.boot == boot && m.service(service).stops == stops, "%s was disturbed", service)
		})
	}
}

// A decision that finds a live migration to a remote node between its two steps completes it.
func TestRemote_HalfAMigration(t *testing.T) {
	withRemotes(t, func(w *world) {
		w.prefer("vm", "n1")
		w.run(w.now + 10*time.Second)
		j := w.watch(nil)
		w.prefer("vm", "r1")
		w.reach(10*time.Second, "vm is being received", func() bool { return len(j.of("migrate_from", "vm", "r1")) > 0 })
		between := *w.newestState()
		between.Pending = nil
		d, err := policy.Decide(policy.Input{Document: command.PolicyDocument(&between, "n1"), Now: epoch.Add(w.now), Quorate: true})
		w.want(err == nil && strings.Contains(actions(d.Graph), "vm_migrate_from_0@r1"), "the decision has %s (%v)", actions(d.Graph), err)
	})
}

// setOption stores a set of properties or of resource defaults with one value.
func (w *world) setOption(kind, name string, value bool) {
	w.operator.do(name, func(s *command.State) *command.Entry {
		set := withPair(nil, kind, name, value)[0]
		return config(s, cib.Change{Kind: kind, ID: set.ID, Object: &cib.Object{Set: &set}})
	}, nil)
}

// A node whose connection is managed in spite of the defaults waits for its resources to move.
func TestRemote_StopsWhereDefaultsAreUnmanaged(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		for _, r := range w.newestState().Document.Config.Resources {
			w.operator.do("managed "+r.ID, func(s *command.State) *command.Entry {
				obj, _ := cib.FindObject(&s.Document.Config, cib.KindResource, r.ID)
				obj = obj.Clone()
				obj.Resource.Meta = withPair(obj.Resource.Meta, r.ID, "is-managed", true)
				return config(s, cib.Change{Kind: cib.KindResource, ID: r.ID, Object: &obj})
			}, nil)
		}
		w.run(w.now + 5*time.Second)
		w.setOption(cib.KindResourceDefaults, "is-managed", false)
		w.run(w.now + 2*time.Second)
		m.noProcess = true
		m.leaveRemote()
		w.movesWithin("far", m, 12*time.Second)
		w.want(len(w.power.log) == 0, "fencings: %v", w.power.log)
		w.setOption(cib.KindResourceDefaults, "is-managed", true)
		m.noProcess = false
		m.start()
	})
}

// A node that has never had an operation is not fenced for stopping.
func TestRemote_StopsWithoutAnyOperation(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		w.operator.do("standby", func(s *command.State) *command.Entry {
			n := &cib.Node{ID: "r1", Name: "r1", Type: "remote", Attributes: withPair(nil, "r1", "standby", true)}
			return config(s, cib.Change{Kind: cib.KindNode, ID: "r1", Object: &cib.Object{Node: n}})
		}, nil)
		w.setOption(cib.KindProperties, "enable-startup-probes", false)
		w.movesWithin("far", m, 12*time.Second)
		for range 2 { // the second process gets no operation
			m.noProcess = true
			m.leaveRemote()
			w.reach(12*time.Second, "its daemon has ended", func() bool { return m.remote.process == nil })
			w.want(!w.newestState().Remote("r1").Node.Online, "it has ended while the cluster counts on it")
			w.run(w.now + 5*time.Second)
			m.noProcess = false
			m.start()
			w.reach(30*time.Second, "it is back", func() bool { return m.online(w.newestState()) })
			w.run(w.now + 2*time.Second)
		}
		w.want(len(w.power.log) == 0, "fencings: %v", w.power.log)
		w.setOption(cib.KindProperties, "enable-startup-probes", true)
		w.operator.standby("r1", false)
	})
}

// The leader of two, which holds the connection, loses its cable. If it won the race, it would fence the remote node as well.
func TestRemote_LeaderOfTwoIsCutOff(t *testing.T) {
	withRemotes(t, func(w *world) {
		if len(w.machines) != 2 {
			return
		}
		m, leader := w.machineByName("r1"), w.leader()
		w.prefer("r1", leader.name)
		w.reach(15*time.Second, "the leader holds the connection", func() bool { return w.relayOf(m) == leader })
		w.run(w.now + 5*time.Second)
		w.cutAll(40*time.Second, false, leader)
		w.cutRemote(m, 40*time.Second, leader)
		w.keepsRunning("r1", "far", 35*time.Second)
	})
}

// What runs in the guests and containers of a member that has stopped in maintenance is left alone, and stays known through a refresh.
func TestGuest_HostStopsInMaintenance(t *testing.T) {
	for name, service := range map[string]string{"g1": "guested", "box-0": "boxed"} {
		withRemotes(t, func(w *world) {
			host := w.machineByName(name).remote.host
			w.operator.maintainNode(host.name, true)
			w.run(w.now + 2*time.Second)
			host.noProcess = true
			w.leave(host)
			for range 2 {
				w.run(w.now + 10*time.Second)
				c, err := policy.State(policy.Input{Document: command.PolicyDocument(w.newestState(), w.leader().name), Now: epoch.Add(w.now), Quorate: true})
				w.want(err == nil && slices.ContainsFunc(c.NodeByName(name).Running, func(r *model.Resource) bool { return r.ConfigID == service && !r.Managed }),
					"%s is not known to run on %s, or is managed (%v)", service, name, err)
				w.operator.refresh()
			}
			host.noProcess = false
			host.start()
			w.run(w.now + 10*time.Second)
			w.operator.maintainNode(host.name, false)
			w.keepsRunning(name, service, 15*time.Second)
		})
	}
}

// A mistyped address of a node that runs resources is refused, since the node would be fenced for it.
func TestRemote_AddressOfABusyNode(t *testing.T) {
	withRemotes(t, func(w *world) {
		s, p := w.newestState(), w.leader().proc
		obj, _ := cib.FindObject(&s.Document.Config, cib.KindResource, "r1")
		obj = obj.Clone()
		obj.Resource.Params = []cib.AttributeSet{{ID: "r1-a", Pairs: []cib.NVPair{{ID: "r1-1", Name: "server", Value: "nowhere"}}}}
		e := config(s, cib.Change{Kind: cib.KindResource, ID: "r1", Object: &obj})
		_, err := p.n.Propose(p.now(), p.wall(), e)
		w.want(err != nil && strings.Contains(err.Error(), "would be fenced"), "the answer is %v", err)
		e.Config.Force = true
		w.want(s.CheckReaddressing(e) == nil, "it is refused in spite of force")
	})
}

// The member that holds the connection is fenced while the node stops its resources. Another one sees that through.
func TestRemote_StopsWhileItsMemberIsFenced(t *testing.T) {
	withRemotes(t, func(w *world) {
		m := w.machineByName("r1")
		w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
			if s.what() == "stop" && s.node == "r1" {
				*took = 2 * time.Second
			}
		})
		m.noProcess = true
		m.leaveRemote()
		w.run(w.now + 500*time.Millisecond)
		w.operator.once("fencing", &command.Entry{Kind: command.KindAttributes,
			Attributes: []command.Attribute{{Node: w.relayOf(m).name, Name: "terminate", Value: "true"}}})
		w.reach(40*time.Second, "its daemon has ended", func() bool { return m.remote.process == nil })
		w.want(!slices.ContainsFunc(w.power.log, func(f fencing) bool { return f.target == "r1" }), "the fencings are %v", w.power.log)
		m.noProcess = false
		m.start()
	})
}

// A live migration to a guest that is started by the same decision waits until the guest is connected.
func TestGuest_IsConnectedBeforeAMigrationToIt(t *testing.T) {
	withRemotes(t, func(w *world) {
		w.dropConstraint("vm-members")
		restore := w.without(guestLauncher, "")
		w.run(w.now + 15*time.Second)
		w.prefer("vm", "g1")
		w.run(w.now + 2*time.Second)
		j := w.watch(nil)
		restore()
		w.run(w.now + 20*time.Second)
		w.want(len(j.of("start", guestLauncher, "")) == 1 && len(j.of("migrate_from", "vm", "g1")) == 1, "the guest was restarted, or vm has not migrated")
	})
}

// A live migration to a remote node has both of its steps, also while a failed start of the connection is cleaned up on another member.
// The seed has a node come back from its fencing at that moment.
func TestRemote_MigrationWhileItsConnectionIsRecovered(t *testing.T) {
	cfg := usual(3192)
	cfg.Remotes, cfg.Keep = true, []int{12, 14, 15, 16, 17, 18}
	cfg.Only = []string{"remote deleted", "remote cut", "relay cut", "isolate", "partition", "remote leave", "leave", "connection moves", "remote service fails",
		"start fails", "remote runner dies", "runner dies", "crash leader", "ban", "standby", "definition changes", "cleanup", "slow agents"}
	fail(t, simulate(t, cfg), cfg)
}

// The target of a live migration is fenced and has booted again before the source sends the resource, which therefore arrives.
func TestMigration_ArrivesAfterAFencing(t *testing.T) {
	for _, target := range []string{"r2", "n2"} {
		withRemotes(t, func(w *world) {
			m := w.machineByName(target)
			if len(w.machines) == 2 && m.remote == nil {
				return // the survivor of two would have to fence first
			}
			w.prefer("vm", "n1")
			w.run(w.now + 10*time.Second)
			j := w.watch(nil)
			w.migrates = 15 * time.Second
			w.prefer("vm", target)
			w.reach(10*time.Second, "the migration has begun", func() bool { return len(j.of("migrate_to", "vm", "")) > 0 })
			w.migrates, m.noProcess = 0, true
			m.powerOff("it loses power")
			w.reach(10*time.Second, "it is fenced", func() bool { return len(w.power.log) > 0 })
			m.powerOn()
			w.movesWithin("vm", m, 35*time.Second)
			m.noProcess = false
			m.start()
		})
	}
}

// The daemon of a remote node starts anew while a promotion goes on there. No instance is told that it has ended before it has.
func TestRemote_NewDaemonDuringAPromotion(t *testing.T) {
	cfg := usual(5223)
	cfg.Remotes, cfg.Keep = true, []int{0, 1}
	fail(t, simulate(t, cfg), cfg)
}
