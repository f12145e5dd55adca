package simtest

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// terminate has an administrator ask for the fencing of a machine.
func (w *world) terminate(m *machine) {
	w.operator.do("fencing of "+m.name, func(*command.State) *command.Entry {
		return &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: m.name, Name: "terminate", Value: "true"}}}
	}, nil)
}

// A device whose cable leads to another plug says "off" also when it is asked. While the node is heard, nothing of it starts elsewhere (I1).
func TestWrongPlug(t *testing.T) {
	for name, fault := range map[string]func(w *world, m *machine){
		"asked for":  (*world).terminate,
		"no streams": func(_ *world, m *machine) { m.setApart(true, false) },
		"disk hangs": func(_ *world, m *machine) { m.hangs = true },
	} {
		t.Run(name, func(t *testing.T) {
			for seed := uint64(1); seed <= 3; seed++ {
				cfg := Config{Seed: seed, Nodes: 3, kind: fenceStatus, script: func(w *world) {
					_, m := w.pair()
					w.power.lies, w.power.astray = true, true
					fault(w, m)
					w.run(w.now + 16*time.Second)
					w.want(w.hits["fence device lied"] > 0, "%s was not to be fenced", m.name)
					w.want(w.leader().proc.n.State().Member(m.name).Incarnation != 0, "%s counts as off", m.name)
					w.power.lies = false
					w.run(w.now + 15*time.Second)
				}}
				fail(t, simulate(t, cfg), cfg)
			}
		})
	}
}
