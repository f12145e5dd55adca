package simtest

import (
	"testing"
	"time"
)

// scriptedOf runs a cluster of some size through a script for some seeds.
func scriptedOf(t *testing.T, nodes int, script func(w *world)) {
	t.Helper()
	for seed := uint64(1); seed <= 5; seed++ {
		cfg := Config{Seed: seed, Nodes: nodes, script: script}
		fail(t, simulate(t, cfg), cfg)
	}
}

// TestKeysLost: two nodes of which one has lost the keys for the other have new ones within seconds, and nobody is fenced for it.
func TestKeysLost(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		fences := len(w.power.log)
		a, b := w.machines[0], w.machines[1]
		a.proc.session(b.id).Clear()
		w.run(w.now + 4*time.Second)
		w.want(a.proc != nil && a.proc.session(b.id).Ready(), "%s still has no keys for %s", a.name, b.name)
		w.run(w.now + 20*time.Second)
		w.want(len(w.power.log) == fences, "a node was fenced for lost keys")
	})
}

// TestJoin_KeysLost: a node whose first streams come up before its peers are ready for its datagrams joins all the same.
func TestJoin_KeysLost(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		fences := len(w.power.log)
		m := w.machines[2]
		m.kill(true)
		w.run(w.now + 300*time.Millisecond)
		w.net.forget = 2 * links
		m.restart(0)
		w.run(w.now + 30*time.Second)
		w.want(w.net.forget == 0, "no keys were lost")
		w.want(len(w.power.log) == fences, "a node was fenced for lost keys")
	})
}

// TestReturn_KeysLost: the same holds for a node that has left in order and comes back.
func TestReturn_KeysLost(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		fences := len(w.power.log)
		m := w.machines[2]
		p := m.proc
		p.leaving = true
		p.input(func() { p.n.Leave(p.now(), p.wall()) })
		for end := w.now + 20*time.Second; m.proc == p && w.now < end; {
			w.run(w.now + 10*time.Millisecond)
		}
		w.net.forget = 2 * links
		w.run(w.now + 30*time.Second)
		w.want(m.proc != nil && m.proc != p && w.net.forget == 0, "%s is not back, or no keys were lost", m.name)
		for _, o := range w.machines {
			w.want(o == m || o.proc.session(m.id).Ready() && m.proc.session(o.id).Ready(), "%s and %s have no keys for each other", o.name, m.name)
		}
		w.want(len(w.power.log) == fences, "a node was fenced for lost keys")
	})
}
