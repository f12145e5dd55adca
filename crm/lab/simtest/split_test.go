package simtest

import (
	"flag"
	"slices"
	"testing"
	"time"
)

var splitsFlag = flag.Uint64("splits", 12, "TestTwoNodes_Splits: so many random splits")

// TestTwoNodes_Splits cuts two healthy nodes from each other at a random moment, in both directions or in one, link by link, and sometimes one of them
// dies, too. There are never two winners (I1, I6), and never none while one lives that was not switched off.
func TestTwoNodes_Splits(t *testing.T) {
	for seed := range *splitsFlag {
		cfg := Config{Seed: *fromFlag + seed, Nodes: 2, watchdogs: seed%4 == 0, script: (*world).randomSplit}
		fail(t, simulate(t, cfg), cfg)
	}
}

func (w *world) randomSplit() {
	const lasts = shortTurn + 25*time.Second
	w.shortenTurns()
	w.run(w.now + w.between(0, time.Second))
	w.power.slow = w.between(0, time.Second)
	paths := both(w.machines[0], w.machines[1])
	if deaf := w.any(); w.chance(30) {
		paths = slices.DeleteFunc(paths, func(k pathKey) bool { return k.to != deaf.id })
	}
	for _, k := range paths {
		w.after(w.between(0, 300*time.Millisecond), func() { w.cutFor(lasts, []pathKey{k}) })
	}
	if dies := w.any(); w.chance(25) {
		w.after(w.between(0, time.Second), func() { w.dark(dies) })
		defer w.lit(dies)
	}
	w.run(w.now + lasts - time.Second)
	w.want(slices.ContainsFunc(w.machines, w.runsOn), "nobody runs everything; fencings: %v", w.power.log)
}

// Nobody waits a turn for a leader that is off.
func TestTwoNodes_NoRaceWithTheDead(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 2, kind: fenceStatus, script: func(w *world) {
		leader, _ := w.pair()
		w.dark(leader)
		defer w.lit(leader)
		w.run(w.now + 6*time.Second)
		w.want(len(w.power.log) == 1, "fencings: %v", w.power.log)
	}}
	fail(t, simulate(t, cfg), cfg)
}
