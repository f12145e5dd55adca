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
	const lasts = 40 * time.Second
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

// A device that takes longer than the leader's usual head start would switch both off. Once it has shown how long it takes, the other one waits for that.
func TestTwoNodes_SlowRace(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 2, kind: fenceStatus, script: func(w *world) {
			w.power.slow = 4 * time.Second
			_, other := w.pair()
			w.terminate(other)
			w.run(w.now + 40*time.Second)
			leader, other := w.pair()
			w.cutFor(20*time.Second, both(leader, other))
			w.run(w.now + 19*time.Second)
			w.want(len(w.power.log) == 2 && w.runsOn(leader), "%s does not run everything; fencings: %v", leader.name, w.power.log)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// That holds for a device that takes as long as many a BMC does, and a little longer than last time.
func TestTwoNodes_VerySlowRace(t *testing.T) {
	for seed, took := range []time.Duration{14 * time.Second, 20 * time.Second, 24 * time.Second} {
		cfg := Config{Seed: uint64(seed + 1), Nodes: 2, kind: fenceStatus, script: func(w *world) {
			w.power.slow = took
			_, other := w.pair()
			w.terminate(other)
			w.run(w.now + took + 40*time.Second)
			leader, other := w.pair()
			w.power.slow = took + took/8
			w.cutFor(3*took, both(leader, other))
			w.run(w.now + 3*took - time.Second)
			w.want(len(w.power.log) == 2 && w.runsOn(leader), "%s does not run everything; fencings: %v", leader.name, w.power.log)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// The same holds for the first fencing by a device that has always answered at once.
func TestTwoNodes_FirstRace(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 2, kind: fenceStatus, watchdogs: seed == 2, script: func(w *world) {
			w.power.slow = time.Duration(2+seed) * time.Second
			leader, other := w.pair()
			w.cutFor(30*time.Second, both(leader, other))
			w.run(w.now + 29*time.Second)
			w.want(len(w.power.log) == 1 && w.runsOn(leader), "%s does not run everything; fencings: %v", leader.name, w.power.log)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// Nobody waits that long for a leader that is off.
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

// A fencing that comes to nothing gives the services no new quorum timeout, and the head start counts from the last message of the log.
func TestTwoNodes_ServicesStopInTime(t *testing.T) {
	for _, cut := range []time.Duration{5 * time.Second, 30 * time.Second} {
		scripted(t, func(w *world) {
			leader, other := w.pair()
			w.power.refuse = true
			leader.setApart(false, true)
			w.run(w.now + 5*time.Second)
			w.cutFor(cut, both(leader, other))
			w.run(w.now + 30*time.Second) // I8 judges
			w.power.refuse = false
			leader.setApart(false, false)
		})
	}
}
