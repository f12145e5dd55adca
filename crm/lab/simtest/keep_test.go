package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// setMeta has the operator give a primitive one meta-attribute, and waits for it.
func (w *world) setMeta(resource, name, value string) {
	w.operator.do(name+" of "+resource, func(s *command.State) *command.Entry {
		obj, _ := cib.FindObject(&s.Document.Config, cib.KindResource, resource)
		obj = obj.Clone()
		id := resource + "-" + name
		obj.Resource.Meta = slices.DeleteFunc(obj.Resource.Meta, func(set cib.AttributeSet) bool { return set.ID == id })
		obj.Resource.Meta = append(obj.Resource.Meta, cib.AttributeSet{ID: id, Pairs: []cib.NVPair{{ID: id + "-v", Name: name, Value: value}}})
		return config(s, cib.Change{Kind: cib.KindResource, ID: resource, Object: &obj})
	}, nil)
	w.run(w.now + 3*time.Second)
}

// setProperty does the same for a property of the cluster.
func (w *world) setProperty(name, value string) {
	w.operator.do(name, func(s *command.State) *command.Entry {
		obj, _ := cib.FindObject(&s.Document.Config, cib.KindProperties, "options")
		obj = obj.Clone()
		obj.Set.Pairs = slices.DeleteFunc(obj.Set.Pairs, func(p cib.NVPair) bool { return p.Name == name })
		obj.Set.Pairs = append(obj.Set.Pairs, cib.NVPair{ID: "o-" + name, Name: name, Value: value})
		return config(s, cib.Change{Kind: cib.KindProperties, ID: "options", Object: &obj})
	}, nil)
	w.run(w.now + 3*time.Second)
}

// held lists the exclusive resources that are active on a machine.
func (w *world) held(m *machine) []string {
	return slices.DeleteFunc(slices.Clone(exclusives), func(name string) bool { return !slices.Contains(w.ledger.holders(name), m.name) })
}

// askToLeave tells the node process of a machine to stop.
func (m *machine) askToLeave() {
	p := m.proc
	p.leaving = true
	p.input(func() { p.n.Leave(p.now(), p.wall()) })
}

// withoutPower runs a cluster of two in which the machine that does not hold db1 loses its power, and the switch with it.
func withoutPower(t *testing.T, cfg Config, before func(w *world), after func(w *world, stays, dies *machine, ran []string)) {
	t.Helper()
	cfg.Nodes, cfg.defaultPolicy = 2, true
	cfg.script = func(w *world) {
		if before != nil {
			before(w)
		}
		stays := w.holder("db1")
		dies := w.machines[1-stays.index]
		ran := w.held(stays)
		w.power.refuse = true
		w.dark(dies)
		w.run(w.now + 30*time.Second)
		after(w, stays, dies, ran)
	}
	for cfg.Seed = 1; cfg.Seed <= 2; cfg.Seed++ {
		fail(t, simulate(t, cfg), cfg)
	}
}

// The survivor of two keeps what it runs while it cannot fence, and starts nothing. It stops nothing either when its
// process is restarted meanwhile, when the switch works again, or when the other one comes back.
func TestTwoNodes_KeepsServices(t *testing.T) {
	for name, then := range map[string]func(w *world, stays, dies *machine){
		"switch is back": func(w *world, _, _ *machine) { w.power.refuse = false },
		"peer is back":   func(w *world, _, dies *machine) { w.lit(dies) },
		"process restarts": func(_ *world, stays, _ *machine) {
			stays.kill(true)
			stays.restart(100 * time.Millisecond)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withoutPower(t, Config{kind: fenceStatus}, nil, func(w *world, stays, dies *machine, ran []string) {
				w.want(slices.Equal(w.held(stays), ran), "%s runs %v, and ran %v", stays.name, w.held(stays), ran)
				began := w.ledger.row("db1").began
				then(w, stays, dies)
				for end := w.now + 30*time.Second; w.now < end && w.leader() == nil && w.run(w.now+100*time.Millisecond); {
				}
				w.want(slices.Contains(w.held(stays), "db1") && w.ledger.row("db1").began == began, "db1 was stopped")
			})
		})
	}
}

// What requires quorum alone stops as without quorum anywhere, after what depends on it. The rest runs on.
func TestTwoNodes_KeepsOnlyWhatRequiresFencing(t *testing.T) {
	withoutPower(t, Config{kind: fenceStatus}, func(w *world) {
		w.setMeta("db1", "requires", "quorum")
		w.operator.ban("solo", w.machines[1-w.holder("db1").index].name, true)
		w.run(w.now + 10*time.Second)
	}, func(w *world, stays, _ *machine, ran []string) {
		want := slices.DeleteFunc(ran, func(name string) bool { return name == "db1" || name == "db2" })
		w.want(len(want) > 0 && slices.Equal(w.held(stays), want), "%s runs %v, want %v", stays.name, w.held(stays), want)
	})
}

// It keeps them whatever no-quorum-policy says, and however the other one would end it.
func TestTwoNodes_KeepsServicesWithEachSetting(t *testing.T) {
	all := func(w *world, stays, _ *machine, ran []string) {
		w.want(slices.Equal(w.held(stays), ran), "%s runs %v, and ran %v", stays.name, w.held(stays), ran)
	}
	for name, value := range map[string]string{"no-quorum-policy": "stop", "fencing-enabled": "false"} {
		t.Run(name, func(t *testing.T) {
			withoutPower(t, Config{kind: fenceStatus}, func(w *world) { w.setProperty(name, value) }, all)
		})
	}
	t.Run("watchdogs", func(t *testing.T) { withoutPower(t, Config{kind: fenceStatus, watchdogs: true}, nil, all) })
	t.Run("shared disk", func(t *testing.T) { withoutPower(t, Config{kind: fenceDisk}, nil, all) })
}

func TestTwoNodes_KeepsNothing(t *testing.T) {
	nothing := func(w *world, stays, _ *machine, _ []string) {
		w.want(len(w.held(stays)) == 0, "%s runs %v", stays.name, w.held(stays))
	}
	t.Run("told to stop", func(t *testing.T) {
		withoutPower(t, Config{kind: fenceStatus}, nil, func(w *world, stays, dies *machine, ran []string) {
			stays.askToLeave()
			w.run(w.now + 15*time.Second)
			w.want(w.hits["node left"] == 1, "%s has not left", stays.name)
			nothing(w, stays, dies, ran)
		})
	})
}
