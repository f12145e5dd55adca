package simtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// turn is that of two voters whose device has the default timeout and has to be asked whether it knows a node.
const turn = 147 * time.Second

// twoWith runs a script in clusters of two, for some seeds.
func twoWith(t *testing.T, cfg Config, script func(w *world)) {
	t.Helper()
	cfg.Nodes, cfg.script = 2, script
	for cfg.Seed = 1; cfg.Seed <= 3; cfg.Seed++ {
		fail(t, simulate(t, cfg), cfg)
	}
}

// setDevice has the operator give the fence device a parameter, and waits for it.
func (w *world) setDevice(name, value string) {
	w.operator.do(name, func(s *command.State) *command.Entry { return deviceChange(s, name, value) }, nil)
	w.run(w.now + 5*time.Second)
}

func deviceChange(s *command.State, name, value string) *command.Entry {
	obj, _ := cib.FindObject(&s.Document.Config, cib.KindResource, "power")
	obj = obj.Clone()
	set := &obj.Resource.Params[0]
	set.Pairs = slices.DeleteFunc(set.Pairs, func(p cib.NVPair) bool { return p.Name == name })
	set.Pairs = append(set.Pairs, cib.NVPair{ID: "power-" + name, Name: name, Value: value})
	return config(s, cib.Change{Kind: cib.KindResource, ID: "power", Object: &obj})
}

// split cuts the two machines apart, and wants that exactly one is switched off meanwhile. It returns the other, which runs everything.
func (w *world) split(lasts time.Duration) *machine {
	before := len(w.power.log)
	w.cutFor(lasts, both(w.machines[0], w.machines[1]))
	w.run(w.now + lasts - time.Second)
	at := slices.IndexFunc(w.machines, w.runsOn)
	w.want(at >= 0 && len(w.power.log) == before+1, "nobody runs everything, or not one machine was fenced: %v", w.power.log[before:])
	return w.machines[max(at, 0)]
}

// A device that takes nearly its whole timeout switches off one node only, at its first fencing and after a quick one.
func TestTwoNodes_SlowDevice(t *testing.T) {
	for _, kind := range []fenceKind{fenceStatus, fenceNoReboot} {
		twoWith(t, Config{kind: kind}, func(w *world) {
			if w.cfg.Seed == 2 {
				_, other := w.pair()
				w.terminate(other)
				w.run(w.now + 40*time.Second)
			}
			w.power.slow = 55 * time.Second
			leader, _ := w.pair()
			w.want(w.split(80*time.Second) == leader, "the leader has not won")
			w.power.slow = 0
		})
	}
}

// Delays and priorities say who wins, and do not make the other one wait less.
func TestTwoNodes_DelaysChooseTheWinner(t *testing.T) {
	t.Run("delay", func(t *testing.T) {
		twoWith(t, Config{kind: fenceStatus}, func(w *world) {
			_, other := w.pair()
			w.setDevice("pcmk_delay_base", other.name+":6s")
			w.power.slow = 8 * time.Second
			w.want(w.split(40*time.Second) == other, "%s has not won", other.name)
		})
	})
	t.Run("priority", func(t *testing.T) {
		twoWith(t, Config{kind: fenceStatus}, func(w *world) {
			leader, other := w.pair()
			w.operator.ban("solo", leader.name, true)
			w.run(w.now + 10*time.Second)
			w.setMeta("solo", "priority", "10")
			w.setProperty("priority-fencing-delay", "5s")
			w.power.slow = 8 * time.Second
			w.cutFor(40*time.Second, both(leader, other))
			w.run(w.now + 39*time.Second)
			w.want(len(w.power.log) == 1 && w.runsOn(other), "%s has not won: %v", other.name, w.power.log)
			w.operator.ban("solo", leader.name, false)
		})
	})
}

// A switch restarts, and takes the link and the way to the fence device with it. The device comes back first.
func TestTwoNodes_DeviceSharesTheNetwork(t *testing.T) {
	for i, down := range []time.Duration{2, 3, 12, 40} {
		cfg := Config{Seed: uint64(i + 1), Nodes: 2, kind: []fenceKind{fenceStatus, fenceNoReboot}[i%2], script: func(w *world) {
			w.setProperty("fencing-timeout", "12s")
			w.power.slow, w.power.unreachable = 10*time.Second, w.now+down*time.Second
			w.split(down*time.Second + 120*time.Second)
			w.power.slow = 0
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A node that hangs with its power on is fenced when its turn is over, and the services of the other one run on meanwhile.
func TestTwoNodes_FirstHangs(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 2, kind: fenceStatus, script: func(w *world) {
		first, second := w.pair()
		ran := w.held(second)
		first.proc.pause(2 * turn)
		w.run(w.now + turn)
		w.want(len(w.power.log) == 0 && slices.Equal(w.held(second), ran), "fencings %v; %s runs %v, and ran %v", w.power.log, second.name, w.held(second), ran)
		w.run(w.now + 5*time.Second)
		w.want(len(w.power.log) == 1 && w.leader() == second, "%s does not lead; fencings: %v", second.name, w.power.log)
	}}
	fail(t, simulate(t, cfg), cfg)
}

// In maintenance the policy fences nobody, so neither does one of two nodes.
func TestTwoNodes_Maintenance(t *testing.T) {
	twoWith(t, Config{kind: fenceStatus}, func(w *world) {
		a, b := w.pair()
		ran := w.held(a)
		w.setProperty("maintenance-mode", "true")
		w.cutFor(turn+20*time.Second, both(a, b))
		w.run(w.now + turn + 30*time.Second)
		w.want(w.hits["switch asked"] == 0 && slices.Equal(w.held(a), ran), "%d fencings; %s runs %v, and ran %v", w.hits["switch asked"], a.name, w.held(a), ran)
		w.setProperty("maintenance-mode", "false")
	})
}

// The process that fences is killed after the "off" of a reboot. The next one switches the machine on.
func TestFencing_KilledBeforeOn(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		cfg := Config{Seed: 1, Nodes: nodes, kind: fenceStatus, script: func(w *world) {
			_, target := w.pair()
			w.terminate(target)
			recorded := func() bool { l := w.leader(); return l != nil && len(l.proc.n.State().Fencing) > 0 }
			for end := w.now + 20*time.Second; !recorded() && w.now < end && w.run(w.now+time.Millisecond); {
			}
			if w.want(recorded() && w.hits["switched on again"] == 0, "not fenced, or switched on already"); w.err != nil {
				return
			}
			fencer := w.machineByName(w.power.log[0].by)
			fencer.kill(true)
			fencer.restart(100 * time.Millisecond)
			w.run(w.now + 5*time.Second)
			w.want(w.hits["switched on again"] == 1, "%s was switched on %d times", target.name, w.hits["switched on again"])
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// lastSurvivor leaves the first machine as the only voter, and takes its power. The others are on again.
func (w *world) lastSurvivor() (last *machine, others []*machine) {
	last, others = w.machines[0], slices.Clone(w.machines[1:])
	for _, m := range others {
		m.leavesForGood()
		w.run(w.now + 20*time.Second)
		w.dark(m)
	}
	w.want(len(last.proc.n.Members().Voters) == 1 && w.runsOn(last), "%s does not run everything alone", last.name)
	w.dark(last)
	return last, others
}

// The last survivor dies, the cluster is recovered without it, and it boots before its link is up. It starts nothing.
func TestBoot_EndsTheAuthorityOfASoleVoter(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		splitBrain(t, Config{Seed: seed, Nodes: 2 + int(seed%2), kind: fenceStatus}, func(w *world) {
			last, others := w.lastSurvivor()
			for _, m := range others {
				m.noProcess = false
				w.lit(m)
			}
			w.run(w.now + 10*time.Second)
			w.want(slices.ContainsFunc(others, func(m *machine) bool { return w.recoverOn(m, last) == nil }), "not recovered") // on the one that knows most
			w.run(w.now + 20*time.Second)
			w.machines = append(w.machines, last)
			for _, m := range others {
				w.cutFor(time.Minute, both(last, m))
			}
			w.lit(last)
			w.run(w.now + 50*time.Second)
			w.want(last.proc != nil && !last.proc.n.Quorate() && len(w.held(last)) == 0, "%s has quorum, or runs %v", last.name, w.held(last))
			w.want(len(w.ledger.holders("db1")) == 1, "db1 runs on %v", w.ledger.holders("db1"))
		})
	}
}

// It continues when it hears the others, when an administrator confirms, or, if it may start alone, when it has fenced them.
func TestBoot_SoleVoterContinues(t *testing.T) {
	for _, how := range []string{"hears", "confirmed", "starts alone"} {
		for _, nodes := range []int{2, 3} {
			cfg := Config{Seed: 2, Nodes: nodes, kind: fenceStatus, script: func(w *world) {
				w.setProperty("wait-for-all", fmt.Sprint(how != "starts alone"))
				last, others := w.lastSurvivor()
				w.lit(last)
				w.run(w.now + 15*time.Second)
				w.want(len(w.held(last)) == 0, "%s runs %v", last.name, w.held(last))
				var names []string
				for _, m := range others {
					names, m.noProcess = append(names, m.name), false
					if how == "hears" {
						w.lit(m)
					}
				}
				if p := last.proc; how == "confirmed" {
					p.input(func() {
						remove, err := p.n.Recover(p.now(), p.wall(), names, "uid:0")
						w.want(err == nil && !remove, "Recover() = %v, %v", remove, err)
					})
				}
				w.run(w.now + 40*time.Second)
				w.want(!slices.ContainsFunc(exclusives, func(name string) bool { return len(w.ledger.holders(name)) == 0 }), "not everything runs")
				w.want((len(w.power.log) == len(others)) == (how == "starts alone"), "fencings: %v", w.power.log)
				for _, m := range others {
					w.lit(m)
				}
			}}
			t.Run(fmt.Sprint(how, nodes), func(t *testing.T) { fail(t, simulate(t, cfg), cfg) })
		}
	}
}

// One of two voters that may start alone fences the other one first.
func TestBoot_OneOfTwoStartsAlone(t *testing.T) {
	twoWith(t, Config{kind: fenceStatus}, func(w *world) {
		w.setProperty("wait-for-all", "false")
		a, b := w.pair()
		w.dark(a)
		w.dark(b)
		w.lit(b)
		w.run(w.now + 45*time.Second)
		w.want(len(w.power.log) == 1 && w.runsOn(b), "%s does not run everything; fencings: %v", b.name, w.power.log)
		w.lit(a)
	})
}

// The fence device is configured wrongly, and the other node is lost. The survivor takes a correction of the device and
// nothing else, fences by it, and then stores it.
func TestTwoNodes_DeviceIsCorrected(t *testing.T) {
	twoWith(t, Config{kind: fenceStatus}, func(w *world) {
		w.setDevice("works", "no")
		stays, dies := w.pair()
		if w.cfg.Seed == 2 {
			stays, dies = dies, stays
		}
		w.dark(dies)
		defer w.lit(dies)
		w.run(w.now + 30*time.Second)
		p, stored := stays.proc, false
		w.want(len(w.power.log) == 0 && !p.n.Corrects(config(p.n.State(), cib.Change{Kind: cib.KindResource, ID: "db1"})), "fenced, or another change is taken")
		p.input(func() {
			id, err := p.n.Correct(p.now(), p.wall(), deviceChange(p.n.State(), "works", "yes"))
			w.want(err == nil, "Correct() = %v", err)
			p.wait(id, func(r node.Reply) { stored = r.Err == nil && r.Outcome.Err == nil && p.n.Quorate() })
		})
		w.run(w.now + 20*time.Second)
		w.want(stored && w.runsOn(stays), "stored: %v; %s runs %v", stored, stays.name, w.held(stays))
	})
}

// The first node does not reach the device until the turn of the second has come. It does not fence then.
func TestTwoNodes_FirstIsLate(t *testing.T) {
	twoWith(t, Config{kind: fenceNoReboot}, func(w *world) {
		w.setProperty("fencing-timeout", "12s")
		first, second := w.pair()
		w.power.slow, w.power.refusesTo = 10*time.Second, first
		w.after(42*time.Second, func() { w.power.refusesTo = nil })
		w.want(w.split(80*time.Second) == second, "%s has not won", second.name)
		w.power.slow = 0
	})
}

// The daemon is killed during the "off" of its own fencing, and is back too late to resume. It switches the other one on.
func TestTwoNodes_DownBeforeOn(t *testing.T) {
	twoWith(t, Config{kind: fenceStatus}, func(w *world) {
		first, second := w.pair()
		w.power.slow = 2 * time.Second
		second.proc.pause(time.Minute)
		for end := w.now + 10*time.Second; w.hits["switch asked"] == 0 && w.now < end && w.run(w.now+10*time.Millisecond); {
		}
		first.kill(true)
		first.restart(12 * time.Second)
		w.run(w.now + 15*time.Second)
		w.want(w.hits["switched on again"] == 1, "%s was switched on %d times", second.name, w.hits["switched on again"])
		w.power.slow = 0
	})
}

// A cut heals while a slow device is switching the second node off, and returns. That node does not fence, even if it is preferred by then.
func TestTwoNodes_CutHealsAndReturns(t *testing.T) {
	twoWith(t, Config{kind: fenceStatus}, func(w *world) {
		first, second := w.pair()
		w.power.slow = 30 * time.Second
		w.cutFor(6*time.Second, both(first, second))
		w.run(w.now + 12*time.Second)
		w.setDevice("pcmk_delay_base", second.name+":6s")
		w.cutFor(time.Minute, both(first, second))
		w.run(w.now + 50*time.Second)
		w.want(!slices.ContainsFunc(w.power.log, func(f fencing) bool { return f.target == first.name }), "fencings: %v", w.power.log)
		w.power.slow = 0
	})
}
